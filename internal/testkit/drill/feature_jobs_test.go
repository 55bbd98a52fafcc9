package drill_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// awaitLastingCalls waits until a release has made the newest tries of the calls that stay pending: that of
// a step, and that of an undoing.
func (c *cluster) awaitLastingCalls(release drill.Release) {
	c.await("the lasting calls", func() error {
		polls := c.readPolls()
		for _, call := range []string{drill.LastingPoll(), drill.LastingUndo()} {
			if triers := polls[call]; len(triers) == 0 || triers[len(triers)-1] != release {
				return fmt.Errorf("%s was tried by %v, want %s last", call, triers, release)
			}
		}
		return nil
	})
}

// compareJobs checks that the steps and undoings have made exactly their calls, each under one id.
func (c *cluster) compareJobs(got drill.States, events int64) {
	var jobs, naps drill.Crossings
	want := callsOfBookings(events)
	for i := int64(drill.JobEvery); i <= events; i += drill.JobEvery {
		job, nap := got.Jobs[drill.TripOf(i)], got.Naps[drill.TripOf(i)]
		jobs.Add(job.BegunBy, job.EndedBy)
		naps.Add(nap.BegunBy, nap.EndedBy)
		want = append(want, drill.PollOf(i, "order"), drill.PollOf(i, "ship"))
	}
	c.wantCrossings("commands with steps", events/drill.JobEvery, jobs)
	c.wantCrossings("sleeping sagas", events/drill.JobEvery, naps)

	polls := c.readPolls()
	slices.Sort(want)
	if calls := slices.Sorted(maps.Keys(polls)); !slices.Equal(calls, want) {
		c.t.Errorf("the calls of steps:\ngot  %v\nwant %v", calls, want)
	}
	shared := 0
	for _, triers := range polls {
		if len(triers) > 1 {
			shared++
		}
	}
	c.t.Logf("exact: %d calls of steps, each with one id; both releases have tried %d", len(polls), shared)
}

// clockLead is how far the app's time may get ahead of the machine's. A running sleep ends that much sooner.
const clockLead = time.Second

func checkJobsAndNaps(got drill.States, events int64) error {
	for i := int64(drill.JobEvery); i <= events; i += drill.JobEvery {
		job := got.Jobs[drill.TripOf(i)]
		if want := fmt.Sprintf("order %d, claim 1, review", i); job.Log != want {
			return fmt.Errorf("job %d has %q, want %q", i, job.Log, want)
		}

		nap := got.Naps[drill.TripOf(i)]
		if nap.Statuses != "done: done done skipped done" || nap.Slept < drill.NapTime-clockLead {
			return fmt.Errorf("nap %d is %+v, want it done after %v", i, nap, drill.NapTime)
		}
	}
	if want := events / drill.JobEvery; int64(got.Claims) != want {
		return fmt.Errorf("got %d claims, want %d", got.Claims, want)
	}
	return nil
}

// readPolls returns the releases that have tried each call in turn. It ends the test unless each call
// has had one id, which no other has.
func (c *cluster) readPolls() map[string][]drill.Release {
	text, err := os.ReadFile(filepath.Join(c.folder, drill.Polls))
	if !errors.Is(err, os.ErrNotExist) { // the first try makes the file
		must(c.t, err)
	}
	triers := map[string][]drill.Release{}
	idOf, callOf := map[string]string{}, map[string]string{}
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var call, id string
		var release drill.Release
		_, err := fmt.Sscan(line, &call, &release, &id)
		must(c.t, err)
		if first, tried := idOf[call]; tried && first != id {
			c.t.Fatalf("the %s release has changed the id of call %s from %s to %s", release, call, first, id)
		}
		if other, taken := callOf[id]; taken && other != call {
			c.t.Fatalf("the calls %s and %s share the id %s", other, call, id)
		}
		idOf[call] = id
		callOf[id] = call
		triers[call] = slices.Compact(append(triers[call], release))
	}
	return triers
}

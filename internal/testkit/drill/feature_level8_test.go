package drill_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// The features of level 8 take part only if the old release has them.
func (c *cluster) hasLevel8() bool { return c.oldLevel >= 8 }

// awaitLastingPoll waits until a release has made the newest try of the call that stays pending.
func (c *cluster) awaitLastingPoll(release drill.Release) {
	if !c.hasLevel8() {
		return
	}
	c.await("the lasting call", func() error {
		triers := c.readPolls()[drill.LastingPoll()]
		if len(triers) == 0 || triers[len(triers)-1] != release {
			return fmt.Errorf("it was tried by %v, want %s last", triers, release)
		}
		return nil
	})
}

func (c *cluster) awaitLastingPollOfNext() { c.awaitLastingPoll(drill.Next) }

// awaitLevel8Back waits until the old release has ended a job and a nap that the next has begun.
func (c *cluster) awaitLevel8Back() {
	if !c.hasLevel8() {
		return
	}
	c.awaitLastingPoll(drill.Old)
	c.await("the way back of steps and sleeps", func() error {
		states, err := c.process("n0").states()
		if err != nil {
			return err
		}
		if jobs, naps := crossingsOfLevel8(states); jobs.NextToOld == 0 || naps.NextToOld == 0 {
			return fmt.Errorf("old has ended %d jobs and %d naps of next", jobs.NextToOld, naps.NextToOld)
		}
		return nil
	})
}

func crossingsOfLevel8(states drill.States) (jobs, naps drill.Crossings) {
	for _, job := range states.Jobs {
		jobs.Add(job.BegunBy, job.EndedBy)
	}
	for _, nap := range states.Naps {
		naps.Add(nap.BegunBy, nap.EndedBy)
	}
	return jobs, naps
}

// compareLevel8 checks the commands with steps, the ids of their calls, and the sagas that sleep.
func (c *cluster) compareLevel8(events int64) {
	if !c.hasLevel8() {
		return
	}
	var got drill.States
	c.await("the jobs and naps", func() (err error) {
		if got, err = c.process("n0").states(); err != nil {
			return err
		}
		return checkJobsAndNaps(got, events)
	})
	begun := events / drill.JobEvery
	jobs, naps := crossingsOfLevel8(got)
	c.wantCrossings("commands with steps", begun, jobs)
	c.wantCrossings("sleeping sagas", begun, naps)

	polls := c.readPolls()
	if int64(got.Claims) != begun || int64(len(polls)) != 2*begun {
		c.t.Errorf("got %d claims and %d calls, want %d and %d", got.Claims, len(polls), begun, 2*begun)
	}
	shared := 0
	for _, triers := range polls {
		if len(triers) > 1 {
			shared++
		}
	}
	c.t.Logf("exact: %d calls of steps, each with one id; both releases have tried %d, and one in the order %v",
		len(polls), shared, polls[drill.LastingPoll()])
}

// clockLead is how far the app's time may get ahead of the machine's. In v0.6.0 it gains the time for
// which a coordinator stalls just before it reads the clock, and a running sleep ends that much sooner.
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

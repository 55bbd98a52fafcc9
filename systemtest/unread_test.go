//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// resumed opens a resumable producer and seals some events.
func resumed(t *testing.T, in *tallyInstance, name string, events ...event) *sheaf.Resumable[event] {
	t.Helper()
	r, err := in.Resumable(t.Context(), name)
	check(t, err)
	pushSealed(t, r, events...)
	return r
}

// pushSealed seals events behind the sealed ones, and lets the wake-ups run that follow.
func pushSealed(t *testing.T, r *sheaf.Resumable[event], events ...event) {
	t.Helper()
	check(t, r.SendBatch(t.Context(), r.Sealed()+1, events))
	flush(t, r)
	quiet(time.Second)
}

// sealsWithin checks that an event is sealed in time, and that the state then holds exactly the events up to the cut of the only source.
func sealsWithin(t *testing.T, in *tallyInstance, most time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), most)
	defer cancel()
	p := producer(t, in, "healthy")
	send(t, p, event{Key: "healthy"})
	check(t, p.Flush(ctx))
	if got, cut := sum(live(t, in)), in.Cuts()[0].At; got != int64(cut) || cut == 0 {
		t.Errorf("the state has %d events, the cut is at %d", got, cut)
	}
}

func trickle() *script {
	return &script{events: repeated(3000), chunk: 10, every: 10 * time.Millisecond}
}

// TestEpochsGoOnWithoutTheLastReader: the only member that has a source closes or dies in the middle of an epoch. Much later, another goes on with it.
func TestEpochsGoOnWithoutTheLastReader(t *testing.T) {
	t.Parallel()
	for _, dies := range []bool{false, true} {
		virtually(t, func(t *testing.T, c *virtualCluster) {
			c.epoch = 500 * time.Millisecond
			c.net.Disturb(20*time.Millisecond, 0)
			all := c.newcomers("n0", "n1")
			in := all[0]
			attach(t, all[1], "s", trickle())
			quiet(1300 * time.Millisecond)
			if restored := in.Status().Counts.Slices; dies {
				c.net.Crash(addressOf("n1"))
				abort(all[1])
				sealsWithin(t, in, 10*time.Second)
			} else {
				closeAll(t, all[1])
				sealsWithin(t, in, time.Second)
				if got := in.Status().Counts.Slices - restored; got != 8 {
					t.Errorf("%d vnodes were restored, want only the 8 that moved", got)
				}
			}
			if got := in.Status().Unread; !slices.Equal(got, []string{"s"}) {
				t.Errorf("unread: got %q, want s", got)
			}
			ended(t, in, attach(t, in, "s", trickle()))
			sealsWithin(t, in, time.Second)
		})
	}
}

func TestStaticClusterGoesOnWithoutAnInput(t *testing.T) {
	t.Parallel()
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		r := resumed(t, c.all[1], "r", repeated(100)...)
		c.faults[1].Crash()
		check(t, r.SendBatch(t.Context(), 101, repeated(100)))
		quiet(time.Second)
		c.crash(1)
		c.open(1)
		sealsWithin(t, c.all[0], 7*time.Second)
	})
}

// TestEpochsGoOnWhileAReplayFails: the next reader of a source cannot read what the vnodes have from the one before.
func TestEpochsGoOnWhileAReplayFails(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		c.epoch = 500 * time.Millisecond
		all := c.newcomers("n0", "n1")
		var mended atomic.Bool
		failing := trickle()
		failing.fail = func(uint64) error { return map[bool]error{false: errRefused}[mended.Load()] }
		attach(t, all[1], "s", trickle())
		end := attach(t, all[0], "s", failing)
		quiet(1300 * time.Millisecond)
		c.net.Crash(addressOf("n1"))
		abort(all[1])
		sealsWithin(t, all[0], 15*time.Second)
		wantError(t, "the problem", problem(t, all[0], "read source s"), errRefused)
		mended.Store(true)
		ended(t, all[0], end)
		sealsWithin(t, all[0], time.Second)
	})
}

func TestClosedResumableGoesOnElsewhere(t *testing.T) {
	t.Parallel()
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		for i := range uint64(4) {
			in := c.all[i/2]
			r := resumed(t, in, "r")
			if r.Sealed() != 10*i {
				t.Fatalf("opened at %d, want %d", r.Sealed(), 10*i)
			}
			check(t, errors.Join(r.SendBatch(t.Context(), 10*i+1, repeated(10)), r.Close(t.Context()), r.Close(t.Context())))
			wantError(t, "send after Close", r.Send(t.Context(), 99, event{}), sheaf.ErrClosed)
			sealsWithin(t, in, time.Second)
		}
	})
}

package watchers_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/watchers"
)

// owner has entities that all change together. A proof takes a moment.
type owner struct {
	proofs, reads, picks atomic.Int32

	mu      sync.Mutex // guards the fields below
	version uint64
	changed chan struct{}
}

func (o *owner) CatchUpWithin(context.Context, time.Duration) (time.Time, error) {
	o.proofs.Add(1)
	began := time.Now()
	<-time.After(30 * time.Millisecond)
	return began, nil
}

func (*owner) OverBudget() bool { return false }

func (o *owner) Watch(any) (wait func(context.Context), stop func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	changed := o.changed
	return func(ctx context.Context) {
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}, func() {}
}

func (o *owner) change() {
	o.mu.Lock()
	o.version++
	close(o.changed)
	o.changed = make(chan struct{})
	o.mu.Unlock()
	<-time.After(time.Second)
}

// reading returns the aspect that differs after each so many changes.
func (o *owner) reading(each uint64) watchers.Reading {
	return watchers.Reading{
		Whole: func(context.Context) (any, error) {
			o.reads.Add(1)
			o.mu.Lock()
			defer o.mu.Unlock()
			return o.version, nil
		},
		Aspect: fmt.Sprint(each),
		Pick: func(whole any) watchers.State {
			o.picks.Add(1)
			s := watchers.State{Known: true}
			s.Digest.Lo = whole.(uint64) / each
			return s
		},
	}
}

// watch starts a watcher, and returns the number of its states.
func watch(t *testing.T, all *watchers.Watchers, key string, read watchers.Reading) *atomic.Int32 {
	states := new(atomic.Int32)
	go func() {
		_ = all.Watch(t.Context(), key, read, func(any, error) bool { return states.Add(1) > 0 })
	}()
	return states
}

func start(t *testing.T) (*owner, *watchers.Watchers) {
	t.Cleanup(func() { <-time.After(time.Second) }) // for a proof that still runs
	o := &owner{changed: make(chan struct{})}
	return o, watchers.New(o, func() error { return nil }, nil)
}

func TestAspectsShareOneReadAndChangeApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, all := start(t)
		var often, seldom *atomic.Int32
		for range 5 {
			often = watch(t, all, "a", o.reading(1))
			seldom = watch(t, all, "a", o.reading(3))
		}
		<-time.After(time.Second)
		o.reads.Store(0)
		o.picks.Store(0)
		for range 6 {
			o.change()
		}
		got := fmt.Sprint(o.reads.Load(), o.picks.Load(), often.Load(), seldom.Load())
		if want := "6 12 7 3"; got != want {
			t.Errorf("the reads, the picks and the states of each aspect: got %s, want %s", got, want)
		}
	})
}

func TestFeedsShareTheirProofs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, all := start(t)
		for n := range 1000 {
			watch(t, all, fmt.Sprint(n), o.reading(1))
		}
		<-time.After(time.Second)
		if proofs, reads := o.proofs.Swap(0), o.reads.Swap(0); proofs > 4 || reads != 1000 {
			t.Errorf("1,000 feeds began with %d proofs and %d reads, want at most 4, and a read each", proofs, reads)
		}
		<-time.After(time.Minute)
		if proofs, reads := o.proofs.Load(), o.reads.Load(); proofs != 5 || reads != 0 {
			t.Errorf("an idle minute took %d proofs and %d reads, want 5 and none", proofs, reads)
		}
	})
}

package vnode_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/vnode"
)

// ask asks for the state of key 1, and puts it into got: -1 if the vnode cannot answer.
func (w *world) ask(got chan int64, written ...vnode.Written) {
	w.queries.Ask(&vnode.Query[int64, int64]{
		Version: 1, Written: written,
		Run: func(s *vnode.Slice[int64, int64], _ *vnode.View) {
			sum, _ := s.Get(vnode.NewKeyOps[int64]().Hash(1), 1)
			got <- *sum
		},
		Lost: func() { got <- -1 },
	})
}

// A query does not wait for the end of a batch, unless it must see an event of that batch.
func TestQueryPassesEventsThatItNeedNotSee(t *testing.T) {
	const all = 4 * vnode.WarmLen
	w := newWorld(t, nil)
	quick, own := make(chan int64, 1), make(chan int64, 1)
	n := 0
	w.applied = func(add) {
		if n++; n == 10 {
			w.ask(quick)
			w.ask(own, vnode.Written{Origin: "s", At: all})
		}
	}
	events := make([]add, all)
	for i := range events {
		events[i] = add{key: 1, n: 1}
	}
	w.send(events...)
	if got := <-quick; got != vnode.WarmLen {
		t.Errorf("a query saw %d events, want %d", got, vnode.WarmLen)
	}
	if got := <-own; got != all {
		t.Errorf("a query that must see all %d events saw %d", all, got)
	}
}

// A query for events that are still in the vnode's mailbox waits for them there. If they are not there either, the caller asks
// again.
func TestQueryWaitsForItsOwnEvents(t *testing.T) {
	w := newWorld(t, nil)
	w.send(add{key: 1, n: 1})
	<-w.captures
	got, begun, resume := make(chan int64, 1), make(chan struct{}), make(chan struct{})
	w.applied = func(add) {
		begun <- struct{}{}
		<-resume
	}
	w.send(add{key: 1, n: 1})
	<-begun
	w.ask(got, vnode.Written{Origin: "s", At: 3})
	w.send(add{key: 1, n: 1})
	resume <- struct{}{}
	<-begun
	resume <- struct{}{}
	if sum := <-got; sum != 3 {
		t.Errorf("a query saw a sum of %d, want 3", sum)
	}
	w.ask(got, vnode.Written{Origin: "s", At: 4})
	if sum := <-got; sum != -1 {
		t.Errorf("a query for an event that was not sent saw a sum of %d", sum)
	}
}

// Queries without a pause do not keep a vnode from its events.
func TestQueriesLeaveTheVnodeToItsEvents(t *testing.T) {
	w := newWorld(t, nil)
	w.send(add{key: 1, n: 1})
	<-w.captures
	var again func(*vnode.Slice[int64, int64], *vnode.View)
	over := make(chan struct{})
	again = func(*vnode.Slice[int64, int64], *vnode.View) {
		select {
		case <-over:
		default:
			w.queries.Ask(&vnode.Query[int64, int64]{Run: again})
		}
	}
	go func() {
		for range w.late { // makes room
		}
	}()
	defer close(w.late)
	w.queries.Ask(&vnode.Query[int64, int64]{Run: again})
	w.send(add{key: 1, n: 1})
	<-w.captures
	close(over)
	w.stop()
}

func TestVnodeShowsWhatAProgramMaySee(t *testing.T) {
	w := newWorld(t, nil)
	view := *w.view
	view.Seq, view.Assignment.Version = 9, 3
	view.Generations = map[string]uint64{"p": 7}
	view.Cuts = map[string]uint64{"s": 20}
	r := vnode.NewRules(view.Assignment.Members[0], 0, vnode.Activation{N: 2}, &view, sliceOf(1, 4), vnode.Positions{
		"p": {Generation: 7, At: 5},
	})
	for _, c := range []struct {
		what    string
		version uint64
		written vnode.Written
		want    bool
	}{
		{"nothing written", 3, vnode.Written{}, true},
		{"a newer assignment", 4, vnode.Written{}, false},
		{"taken from a resumable producer", 3, vnode.Written{Origin: "s", At: 20}, true},
		{"not taken from a resumable producer", 3, vnode.Written{Origin: "s", At: 21}, false},
		{"taken from a producer", 3, vnode.Written{Origin: "p", Generation: 7, At: 5}, true},
		{"not taken from a producer", 3, vnode.Written{Origin: "p", Generation: 7, At: 6}, false},
		{"a generation that ended", 3, vnode.Written{Origin: "p", Generation: 6, At: 9}, true},
		{"a name that has retired", 3, vnode.Written{Origin: "q", Generation: 6, At: 9}, true},
		{"a generation that the vnode does not know yet", 3, vnode.Written{Origin: "p", Generation: 10, At: 1}, false},
	} {
		if got := r.Shows(c.version, vnode.SliceID{}, []vnode.Written{c.written}); got != c.want {
			t.Errorf("%s: shows %v, want %v", c.what, got, c.want)
		}
	}
	for tip, want := range map[vnode.SliceID]bool{
		sliceOf(1, 4): true,  // the slice with which the activation began
		sliceOf(3, 3): true,  // an older one
		sliceOf(2, 5): true,  // one that it captured itself
		sliceOf(1, 5): false, // one that the activation before it captured last
	} {
		if got := r.Shows(3, tip, nil); got != want {
			t.Errorf("%v is sealed: shows %v, want %v", tip, got, want)
		}
	}
}

func sliceOf(life, epoch uint64) vnode.SliceID {
	return vnode.SliceID{Activation: vnode.Activation{N: life}, Attempt: vnode.Attempt{Number: epoch}}
}

package vnode_test

import (
	"errors"
	"testing"

	"github.com/sheaf-go/sheaf/vnode"
)

// A client may not follow the rules, or have another version of the app. The vnode then refuses an event that it could get without the
// vnodes of the other keys (I5).
func TestVnodeRefusesSeveralKeysOfAPlainProducer(t *testing.T) {
	w := newWorld(t, nil, func(a *sums) {
		a.KeyOf, a.KeysOf = nil, func(keys []int64, e add) []int64 { return append(keys, e.key, 1) }
	})
	var applied []add
	w.applied = func(e add) { applied = append(applied, e) }
	w.root.Send(w.pid, &vnode.View{
		Seq: 2, Term: 1, Sources: w.view.Sources, Readers: w.view.Readers, Assignment: w.view.Assignment, Tips: w.view.Tips,
		Generations: map[string]uint64{"p": 2}, Openers: map[string]vnode.Sender{"p": 7}, Lanes: w.view.Lanes,
	})
	b := &batch{Owner: w.process, Header: vnode.Header{Origin: "p", Generation: 2, Sender: 7, To: 2}}
	b.Append(add{key: 1, n: 5}, 0, 1)
	b.Append(add{key: 2, n: 5}, 0, 2)
	w.root.Send(w.pid, b)
	if err := w.root.PoisonFuture(w.pid).Wait(); err != nil { // it first takes the batch
		t.Fatal(err)
	}
	if len(applied) != 1 || applied[0].key != 1 {
		t.Errorf("the vnode applied %v, want only the event with one key", applied)
	}
	if len(w.rejected) != 1 || w.rejected[0].Position != 2 || !errors.Is(w.rejected[0].Err, vnode.ErrSeveralKeys) {
		t.Errorf("the vnode rejected %v, want event 2 for its several keys", w.rejected)
	}
}

// Keys are listed without an allocation, also if the app returns a slice of its own.
func TestKeyListKeepsItsMemory(t *testing.T) {
	own := []int64{7, 8, 9}
	list := vnode.KeyList[int64, add]{KeysOf: func(keys []int64, e add) []int64 {
		if e.key == 0 {
			return own
		}
		return append(keys, e.key, e.key+1)
	}}
	sum := int64(0)
	if n := testing.AllocsPerRun(100, func() { sum += list.Of(add{key: 0})[0] + list.Of(add{key: 1})[1] }); n != 0 {
		t.Errorf("got %v allocations per event, want none", n)
	}
	if own[0] != 7 || own[1] != 8 {
		t.Errorf("the list has changed a slice of the app to %v", own)
	}
}

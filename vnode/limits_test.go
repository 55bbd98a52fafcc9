package vnode_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/vnode"
)

// No single key is too large here: the vnode rejects the events that no longer fit, and takes those that need no room.
func TestFullVnodeRejectsWhatWouldMakeItGrow(t *testing.T) {
	list := &vnode.Result[int64, int64, []int64]{Name: "keys", Codec: vnode.CBOR[[]int64](), Fold: func(r *[]int64, k int64, _ *int64) { *r = append(*r, k) }}
	for what, change := range map[string]func(*sums){
		"states":          func(app *sums) { app.MaxStates = 100 },
		"partial results": func(app *sums) { app.Results = append(app.Results, list) },
	} {
		var events []add
		for k := range int64(100) {
			events = append(events, add{key: k, n: 1})
		}
		events = append(events, add{key: 0, n: 1})
		w := newWorld(t, nil, change)
		w.send(events...)
		if p := <-w.panics; !errors.Is(p, vnode.ErrTooLarge) {
			t.Errorf("%s: got %v, want a capture that is too large", what, p)
		}
		w.at = 0
		w.sent = 0
		w.root.Send(w.pid, &vnode.Restored[int64, int64]{
			Slice: vnode.NewSlice(vnode.NewKeyOps[int64](), vnode.CBOR[int64]()), Positions: vnode.Positions{}, View: w.view,
			Activation: vnode.Activation{N: 2}, Self: w.view.Assignment.Members[0],
		})
		w.send(events...)
		select {
		case p := <-w.panics:
			t.Fatalf("%s: the replay failed too: %v", what, p)
		case c := <-w.captures:
			if w.stop(); c.Entries < 2 || c.Entries == 100 || c.Entries+len(w.rejected) != 100 {
				t.Errorf("%s: got %d keys and %d rejected events, want some of each, 100 in all", what, c.Entries, len(w.rejected))
			}
		}
		for _, r := range w.rejected {
			if !errors.Is(r.Err, vnode.ErrTooLarge) || !strings.Contains(r.Err.Error(), what) {
				t.Errorf("%s: got %v, want the limit", what, r.Err)
			}
		}
	}
}

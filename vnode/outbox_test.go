package vnode_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/sheaf-go/sheaf/vnode"
)

// Whenever a vnode hears of its seals, restarts, or emits in vain, every message of a sealed turn leaves the app once and in order.
func TestEachMessageLeavesOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var want, got []string
		sealed := vnode.SliceID{}
		attempt, activation, n := uint64(0), vnode.Activation{Incarnation: uuid.New()}, 0
		box, turn := newOutbox("a", "b")
		var mark uint64
		unsealed, marks := []string{}, map[uint64]uint64{}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 5).Draw(t, "step") {
			case 0, 1: // an update emits some messages, and may then return an error
				fails := rapid.IntRange(0, 3).Draw(t, "fails") == 0
				for range rapid.IntRange(0, 3).Draw(t, "messages") {
					n++
					to := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "output")
					m := fmt.Sprint(n, strings.Repeat("x", rapid.SampledFrom([]int{0, 200, 20000}).Draw(t, "size")))
					vnode.Emit(turn, to, vnode.CBOR[string](), m)
					if !fails {
						unsealed = append(unsealed, to+m)
					}
				}
				box.EndTurn(!fails)
			case 2, 3: // an attempt, which is sealed or given up
				attempt++
				mark++
				a := vnode.Attempt{Term: 1, Number: attempt}
				out, slice := box.Capture(&vnode.CaptureOrder{Attempt: a, Mark: mark}), vnode.SliceID{Activation: activation, Attempt: a}
				if rapid.Bool().Draw(t, "sealed") {
					err := vnode.EachMessage(out, slice, sealed, func(output string, m []byte) error {
						var s string
						err := vnode.CBOR[string]().Decode(m, &s)
						got = append(got, output+s)
						return err
					})
					if err != nil {
						t.Fatal(err)
					}
					want, unsealed, sealed = append(want, unsealed...), nil, slice
					marks[attempt] = mark
				}
			case 4: // the vnode hears of the newest seal
				if sealed.Activation == activation {
					box.Sealed(marks[sealed.Attempt.Number])
				}
			case 5: // a new activation applies the unsealed events again
				activation.N++
				box, turn = newOutbox("a", "b")
				mark, unsealed = 0, nil
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %d messages, want %d", len(got), len(want))
		}
	})
}

func newOutbox(outputs ...string) (*vnode.Outbox, *vnode.Turn) {
	o, turn := &vnode.Outbox{}, vnode.NewTurn(0, "origin", 1, false)
	vnode.SetOutbox(turn, o, outputs...)
	return o, turn
}

func TestMessageOfAnUnlistedOutputPanics(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); got != `the app does not list output "c" in App.Outputs` {
			t.Errorf("got %s", got)
		}
	}()
	_, turn := newOutbox("a")
	vnode.Emit(turn, "c", vnode.CBOR[int](), 1)
}

func FuzzOutbox(f *testing.F) {
	f.Add([]byte("\x01\x07\x0a\x06alerts\x02hi"))
	f.Fuzz(func(_ *testing.T, data []byte) {
		_ = vnode.EachMessage(data, vnode.SliceID{}, vnode.SliceID{}, func(string, []byte) error { return nil })
	})
}

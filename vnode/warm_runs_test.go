package vnode

import "testing"

func TestEachEventOfARunGetsThePlaceOfItsKey(t *testing.T) {
	ops := NewKeyOps[int]()
	a := Actor[int, int, int]{slice: NewSlice[int, int](ops, nil)}
	for _, length := range []int{1, 7, warmLen} {
		var run Run[int]
		var got, want [warmLen]keyPlace[int, int]
		for i := range warmLen {
			hash := ops.Hash(i / length)
			run.Append(0, hash, uint64(i+1))
			want[i] = a.slice.PlaceOf(hash)
		}
		if a.warmRuns(run.Items, &got); got != want {
			t.Errorf("runs of %d: got the places %v, want %v", length, got, want)
		}
		if found := inRuns(run.Items); found != (length > 1) {
			t.Errorf("runs of %d: inRuns says %v", length, found)
		}
	}
}

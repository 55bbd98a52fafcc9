package rows_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/rows"
)

// trailed is a vnode whose writes leave a trail.
type trailed struct {
	*vnode
	trail *rows.Trail
}

func (v *trailed) Write(pages []rows.Write, growth int) {
	v.vnode.Write(pages, growth)
	for _, w := range pages {
		v.trail.Add(rows.PageOf(w.Key))
	}
}

func (v *trailed) edit(collection string, do func(*rows.Edit, *rows.Tree)) {
	e := rows.Begin(owner, v.head, v)
	do(e, e.Open(collection, rows.TextKeys))
	v.head = e.Commit()
}

// follower keeps a copy of the map, as one on another member does.
type follower struct {
	next         rows.Request
	picture, had *rows.Picture
	copied       map[string]string

	bytes, afresh, behind int // of all its patches
}

func newFollower() *follower {
	return &follower{next: rows.Request{Collection: name, Since: new(rows.Place)}, copied: map[string]string{}}
}

// patch takes one patch, and reports whether the copy is up to date now.
func (f *follower) patch(t *testing.T, v *trailed) bool {
	t.Helper()
	var head []byte
	if v.head != nil {
		head = *v.head
	}
	sent, _, err := f.next.AnswerSince(owner, head, v.trail.Since(*f.next.Since), v.lookup)
	data := sent.Encode()
	b, decodeErr := rows.DecodeBatch(data)
	if err != nil || decodeErr != nil {
		t.Fatal(err, decodeErr)
	}
	f.bytes += len(data)
	if b.Patch.Afresh {
		f.afresh++
	}
	if b.Patch.Behind {
		f.behind++
	}
	f.picture = f.picture.Patched(&b)
	f.next.Continue(&b)
	if b.IsOpen() {
		return false
	}

	d := f.picture.Since(f.had)
	f.had = f.picture
	for _, row := range d.Set {
		if old, has := f.copied[string(row.Key)]; has && old == string(row.Value) {
			t.Fatalf("row %q is set to the value that it has", row.Key)
		}
		f.copied[string(row.Key)] = string(row.Value)
	}
	for _, key := range d.Removed {
		if _, has := f.copied[string(key)]; !has {
			t.Fatalf("row %q is removed, but the copy lacks it", key)
		}
		delete(f.copied, string(key))
	}
	return true
}

func (f *follower) catchUp(t *testing.T, v *trailed) {
	t.Helper()
	for !f.patch(t, v) {
	}
}

// The map changes between any two patches, also amid the walk.
func TestPatchesKeepAPictureExact(t *testing.T) {
	for seed := range uint64(12) {
		d, model := rand.New(rand.NewPCG(seed, 0)), map[string]string{}
		v, f := &trailed{newVnode(), rows.NewTrail(1)}, newFollower()
		v.small = seed%2 == 0
		key := func() string { return fmt.Sprintf("%04d", d.IntN(3000)) }
		complete, open := 0, 0

		for step := range 150 {
			v.edit("Room.other", func(e *rows.Edit, tree *rows.Tree) { e.Put(tree, []byte(key()), make([]byte, 600)) })
			v.edit(name, func(e *rows.Edit, tree *rows.Tree) {
				switch d.IntN(40) {
				case 0:
					e.Drop(tree)
					clear(model)
				case 1:
					before := key()
					e.Trim(tree, []byte(before))
					maps.DeleteFunc(model, func(k, _ string) bool { return k < before })
				default:
					for range []int{1, 1, 3, 400}[d.IntN(4)] {
						if k := key(); d.IntN(4) == 0 {
							e.Delete(tree, []byte(k))
							delete(model, k)
						} else {
							model[k] = strings.Repeat(fmt.Sprint(d.IntN(3)), d.IntN(2)*400)
							e.Put(tree, []byte(k), []byte(model[k]))
						}
					}
				}
			})
			if d.IntN(15) == 0 { // the entity moves
				v.trail = rows.NewTrail(uint64(2 + step))
			}

			switch {
			case d.IntN(3) == 0: // the follower lags
			case !f.patch(t, v):
				open++
			case !maps.Equal(f.copied, model):
				t.Fatalf("seed %d, step %d: the copy has %d rows, and differs from the map's %d",
					seed, step, len(f.copied), len(model))
			default:
				complete++
			}
		}
		if complete == 0 || open == 0 {
			t.Errorf("seed %d had %d complete patches and %d open ones, want both", seed, complete, open)
		}
	}
}

func fill(v *trailed, n int, value string) {
	v.edit(name, func(e *rows.Edit, tree *rows.Tree) {
		for i := range n {
			e.Put(tree, fmt.Appendf(nil, "%06d", i), []byte(value))
		}
	})
}

func TestPatchHasOnlyThePageThatWasWritten(t *testing.T) {
	for _, size := range []int{2000, 20_000} {
		v, f := &trailed{newVnode(), rows.NewTrail(1)}, newFollower()
		v.small = true
		fill(v, size, "free")
		f.catchUp(t, v)

		f.bytes = 0
		for i := range 10_000 { // more steps than a trail keeps, but of one page
			fill(v, 1, fmt.Sprintf("%04d", i))
		}
		f.catchUp(t, v)
		if f.bytes > 1100 || f.copied["000000"] != "9999" || len(f.copied) != size {
			t.Errorf("%d rows: got %d bytes and the value %q, want one page", size, f.bytes, f.copied["000000"])
		}
	}
}

func TestFollowerThatLagsCatchesUpInPartsOrAfresh(t *testing.T) {
	for pages, wantsAfresh := range map[int]bool{3000: false, 9000: true} {
		v, f := &trailed{newVnode(), rows.NewTrail(1)}, newFollower()
		f.catchUp(t, v)
		f.afresh = 0
		fill(v, pages, strings.Repeat("x", 2000)) // a page for each row
		f.catchUp(t, v)
		if len(f.copied) != pages || (f.afresh > 0) != wantsAfresh || (f.behind > 0) == wantsAfresh {
			t.Errorf("%d pages: got %d rows, after %d patches afresh and %d behind",
				pages, len(f.copied), f.afresh, f.behind)
		}
	}
}

func TestFirstDifferenceAllocatesEachRowOnce(t *testing.T) {
	const size = 20_000
	v := &trailed{newVnode(), rows.NewTrail(1)}
	v.edit(name, func(e *rows.Edit, tree *rows.Tree) {
		for n := range size {
			e.Put(tree, fmt.Append(nil, n), []byte("taken"))
		}
	})
	f := newFollower()
	f.catchUp(t, v)

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	d := f.picture.Since(nil)
	runtime.ReadMemStats(&after)
	got, most := (after.TotalAlloc-before.TotalAlloc)/size, 2*uint64(unsafe.Sizeof(rows.Row{}))
	if len(d.Set) != size || got > most {
		t.Errorf("%d rows took %d bytes each, want %d rows and at most %d bytes", len(d.Set), got, size, most)
	}
}

package notes_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"testing"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/journal/notes"
)

func slice(life, term, number uint64) notes.Slice {
	return notes.Slice{Life: notes.Life{Incarnation: uuid.UUID{1}, N: life}, Attempt: notes.Attempt{Term: term, Number: number}}
}

func fullNote() *notes.Note {
	return &notes.Note{
		Follows: notes.Follows{Vnode: 3, Base: slice(1, 1, 4), Captured: slice(2, 2, 6)}, Version: 9, Delta: []byte("states"), Types: 77,
		Producers: []notes.Position{{Name: "p", Generation: 2, At: 5}}, Sources: []notes.Position{{Name: "log", At: 40}},
		Times: []notes.Time{{Name: "log", At: -1000}},
		Messages: []notes.Run{
			{Captured: notes.Attempt{Term: 2, Number: 5}, Earliest: 10, Bytes: []byte("a")},
			{Captured: notes.Attempt{Term: 2, Number: 6}, Earliest: 30, Bytes: []byte("b")},
			{Earliest: 20, Bytes: []byte("c")},
		},
	}
}

func TestNotesAreReadAsTheyWereWritten(t *testing.T) {
	want := []*notes.Note{fullNote(), {}, fullNote()}
	var stored []byte
	for _, n := range want {
		stored = notes.Append(stored, n)
	}
	read := 0
	err := notes.Each(stored, func(n *notes.Note, _ []byte) error {
		if fmt.Sprint(n) != fmt.Sprint(want[read]) {
			t.Errorf("note %d: got %+v, want %+v", read, n, want[read])
		}
		read++
		return nil
	})
	if err != nil || read != len(want) {
		t.Errorf("got %d notes, %v", read, err)
	}
	one := notes.Append(nil, fullNote())
	for n := 1; n < len(one); n++ {
		if err := notes.Each(one[:n], func(*notes.Note, []byte) error { return nil }); !errors.Is(err, notes.ErrMalformed) {
			t.Errorf("the first %d bytes: got %v", n, err)
		}
	}
}

func FuzzNotesAreReadOrRefused(f *testing.F) {
	f.Add(notes.Append(notes.Append(nil, fullNote()), &notes.Note{}))
	f.Fuzz(func(t *testing.T, stored []byte) {
		var again []byte
		if err := notes.Each(stored, func(n *notes.Note, _ []byte) error { again = notes.Append(again, n); return nil }); err != nil {
			return
		}
		var third []byte
		if err := notes.Each(again, func(n *notes.Note, _ []byte) error { third = notes.Append(third, n); return nil }); err != nil || !bytes.Equal(third, again) {
			t.Errorf("%x is written as %x, and that as %x: %v", stored, again, third, err)
		}
	})
}

func TestNoteFitsTheSlicesThatWereCapturedBeforeIt(t *testing.T) {
	for tip, want := range map[notes.Slice]string{ // the messages that a restore takes, and their earliest time
		slice(1, 1, 4): "abc 10", slice(2, 1, 9): "abc 10", slice(2, 2, 5): "bc 20", slice(2, 2, 6): "c 20",
		slice(2, 2, 7): "", slice(2, 3, 5): "", slice(1, 1, 5): "", slice(3, 2, 6): "", {}: "",
	} {
		n, got := fullNote(), ""
		if n.Fits(tip) {
			var sum notes.Sum
			sum.Add(n, tip, notes.Repairs{})
			got = fmt.Sprintf("%s %d", sum.Messages, sum.Earliest)
		}
		if got != want {
			t.Errorf("on %v: got %q, want %q", tip, got, want)
		}
	}
}

func TestRepairsTakePositionsAndTimesFromEarlierNotes(t *testing.T) {
	for _, c := range []struct {
		repairs        notes.Repairs
		sources, times map[string]int
	}{
		{notes.Repairs{Newest: 9, Forgotten: map[string]uint64{"log": 9}}, map[string]int{"log": 40}, map[string]int{"log": -1000}},
		{notes.Repairs{Newest: 10}, map[string]int{"log": 40}, nil},
		{notes.Repairs{Newest: 10, Forgotten: map[string]uint64{"log": 10}}, nil, nil},
	} {
		var sum notes.Sum
		sum.Add(fullNote(), slice(1, 1, 4), c.repairs)
		if !maps.EqualFunc(sum.Sources, c.sources, func(a uint64, b int) bool { return int(a) == b }) ||
			!maps.EqualFunc(sum.Times, c.times, func(a int64, b int) bool { return int(a) == b }) {
			t.Errorf("after %+v: got %v and %v", c.repairs, sum.Sources, sum.Times)
		}
	}
}

func TestSourceIsClaimedUntilItsCutComes(t *testing.T) {
	var c notes.Claims
	n := fullNote()
	if !c.Take(n) || !c.Hold("log", 39, 9) {
		t.Fatal("a note does not hold its source")
	}
	if c.Learn(map[string]uint64{"log": 39}, notes.Repairs{}); c.Of("log") != 40 {
		t.Errorf("got the claim %d before the cut", c.Of("log"))
	}
	if c.Learn(map[string]uint64{"log": 40}, notes.Repairs{}); c.Hold("log", 40, 9) {
		t.Error("the source is held after its cut")
	}
	if c.Take(n) || !c.Take(&notes.Note{Version: 9}) {
		t.Error("while the source leaves, only notes without events of sources may be taken")
	}
	if n.Version++; !c.Take(n) {
		t.Error("a note of the next version is refused")
	}
	if c.Learn(nil, notes.Repairs{Newest: 12, Forgotten: map[string]uint64{"log": 12}}); c.Of("log") != 0 || c.Take(n) {
		t.Error("a note from before the repair claims a source that was given up")
	}
}

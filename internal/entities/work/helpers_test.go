package work

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

const ownKey = "Box/a"

// box is one entity with its pages.
type box struct {
	rows.PageMap

	t         *testing.T
	shelfSize int
	pending   Pending
	head      *[]byte

	isCrowded bool
	refusals  int // counts the calls of Fits that have failed
}

func newBox(t *testing.T, shelfSize int) *box {
	return &box{PageMap: rows.PageMap{}, t: t, shelfSize: shelfSize}
}

func (b *box) Pages() rows.Pages { return b }

func (b *box) Fits(_, _ int, _ bool) error {
	if !b.isCrowded {
		return nil
	}
	b.refusals++
	return errors.New("the vnode is crowded")
}

func (b *box) work() *Work { return Of(b.pending) }

func (b *box) edit() *rows.Edit { return rows.Begin(ownKey, b.head, b) }

// tryTurn makes some moves, and returns the damage that they have met.
func (b *box) tryTurn(moves func(*Desk)) error {
	b.t.Helper()
	d := Open(ownKey, &b.pending, Storage{Head: &b.head, Pager: b})
	moves(&d)
	d.EndTurn(b.shelfSize, 0)
	must(b.t, d.Check())
	return d.Damage()
}

func (b *box) turn(moves func(*Desk)) {
	b.t.Helper()
	must(b.t, b.tryTurn(moves))
}

// stored returns what a restart would leave of the field.
func (b *box) stored() (copied Pending) {
	b.t.Helper()
	data, err := b.pending.MarshalBinary()
	must(b.t, err)
	must(b.t, copied.UnmarshalBinary(data))
	return copied
}

// list has the rows too, and changes nothing.
func (b *box) list() []pending.Stored {
	b.t.Helper()
	copied, head := b.stored(), b.head
	d := Open(ownKey, &copied, Storage{Head: &head, Pager: b})
	must(b.t, d.Unfold())
	return List(ownKey, copied)
}

// lose removes the pages that have a text, and returns the function that brings them back.
func (b *box) lose(text string) (restore func()) {
	b.t.Helper()
	lost := rows.PageMap{}
	for key, n := range b.PageMap {
		if bytes.Contains(n, []byte(text)) {
			lost[key] = n
			delete(b.PageMap, key)
		}
	}
	if len(lost) == 0 {
		b.t.Fatalf("no page has %q", text)
	}
	return func() {
		maps.Copy(b.PageMap, lost)
	}
}

// bodyOf is large, so that few rows share a page.
func bodyOf(number uint64) []byte { return fmt.Appendf(nil, "%-500s", labelOf(number)) }

func labelOf(number uint64) string { return fmt.Sprintf("<%d>", number) }

func timerOf(number uint64, at int64) Item {
	return NewTimer(number, at, ownKey, "ring", bodyOf(number))
}

func commandOf(sender string, number uint64) Item {
	return NewCommand(sender, ownKey, "add", bodyOf(number), &pending.Head{Number: number, Step: number}, 1)
}

// lineUp adds a command to its line, or begins that.
func lineUp(d *Desk, x Item) {
	if d.HasLine(x.line) {
		d.LineUp(x)
	} else {
		d.Defer(x)
	}
}

func postpone(d *Desk, number uint64, deadline int64) {
	w := pending.Wait{Sender: "@desk", Course: pending.Course{Ticket: number, Since: 1, Deadline: deadline}}
	d.Postpone(commandOf("@desk", number), &Postponement{Wait: w, Now: 1})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[T comparable](t testing.TB, what string, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Fatalf("%s: got %v, want %v", what, got, wanted)
	}
}

func wantList(t testing.TB, what string, got, wanted []pending.Stored) {
	t.Helper()
	isSame := func(a, b pending.Stored) bool { return bytes.Equal(pending.EncodeRow(a), pending.EncodeRow(b)) }
	if !slices.EqualFunc(got, wanted, isSame) {
		t.Fatalf("%s:\n got %s\nwant %s", what, describe(got), describe(wanted))
	}
}

func describe(list []pending.Stored) (text string) {
	for i := range list {
		x := &list[i]
		text += fmt.Sprintf("[%v %d %.6q]", PlaceOf(x), x.At, x.Body)
	}
	return text
}

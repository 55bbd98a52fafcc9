package work

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/sheaf-go/sheaf/internal/rows"
)

// A shelf is a place that can grow. It takes each new item in the state. Once that has twice the shelf's
// size, all but the first items become rows. So the usual entity touches no page, and one more item costs
// the same beside any number of others.
//
//	the state   1 2 3 … 64          907 1001          a summary of the rows
//	the rows               65 66 …       908 … 1000
//
// The first timer is always in the state, so no wake-up waits for a page. Waiters and the commands of lines
// are fetched one by one. tree.go has the rows.

// ShelfSize is the number of items that a shelf keeps in the state, unless a test says otherwise.
const ShelfSize = 64

type shelf struct {
	items []Item
	rows  *summary // nil without any
}

// summary has all that most turns need to know of the rows of a shelf.
type summary struct {
	Amount     // with their heads
	first  Due // of the first row, except in [Behind], whose rows are sorted by their lines

	// calmUntil has, for each [Punctual] rule, a time before which no row of [Timers] is punctual. It is not stored,
	// since another release may have other rules.
	calmUntil [rules]int64

	// These are set only in [Behind].

	timers int
	inputs inputs
}

func (x *Item) amount() Amount { return Amount{1, len(x.body) + len(x.head)} }

// add counts a row with a sign.
func (s *summary) add(x *Item, sign int) {
	s.Amount.add(x.amount(), sign)
	if x.place != Behind {
		return
	}
	s.inputs.add(x, sign)
	if x.timer != 0 {
		s.timers += sign
	}
}

func shelves() [3]Place { return [...]Place{Timers, Resting, Behind} }

func (p Place) isShelf() bool { return p == Timers || p == Resting || p == Behind }

func (w *Work) shelfOf(p Place) *shelf {
	switch p {
	case Timers:
		return &w.timers
	case Resting:
		return &w.resting
	default:
		return &w.behind
	}
}

func (s *shelf) rowCount() int {
	if s.rows == nil {
		return 0
	}
	return s.rows.Count
}

func (s *shelf) firstRow(p Place) Ref {
	if s.rows == nil {
		return Ref{}
	}
	return Ref{p, s.rows.first}
}

// Rows counts the items of a place that are rows of its shelf.
func (w *Work) Rows(p Place) int {
	if !p.isShelf() {
		return 0
	}
	return w.shelfOf(p).rowCount()
}

func (w *Work) hasShelfRows() bool { return w.Len() > w.InState() }

// tendShelves is the part of [Desk.EndTurn] for the shelves.
func (d *Desk) tendShelves(size int, due int64) {
	if s := &d.timers; s.rows != nil && (len(s.items) == 0 || s.rows.first.isBefore(s.items[0].due)) {
		d.fetchRows(Timers, func(_ *Item, fetched int) bool { return fetched < max(size, 1) })
	}
	if size == 0 || d.InState() < 2*size {
		return
	}
	for _, p := range shelves() {
		all, stay := d.In(p), size
		if p == Timers { // a hold may have fetched the due ones, and would do so again
			stay = max(stay, len(dueBy(all, due)))
		}
		if len(all) >= stay+size {
			d.spill(p, all[stay].due)
		}
	}
}

// mayBeRow reports whether nothing has to find the item in the state.
func (x *Item) mayBeRow() bool { return !x.HasFault() && !x.IsDetained() && x.Run() == "" }

// spill turns the items of a shelf into rows, from one on. Those for which the vnode has no room stay where they are.
func (d *Desk) spill(p Place, from Due) {
	s := d.shelfOf(p)
	before := lastOf(math.MaxInt64)
	goes := func(x *Item) bool { return !x.due.isBefore(from) && x.due.isBefore(before) && x.mayBeRow() }
	pages := d.storage.Pager.Pages()
	isStored := d.write(func(t tree) {
		for i := range s.items {
			x := &s.items[i]
			if !goes(x) {
				continue
			}

			// Each turn tries again, so in a crowded vnode it must give up before the first row.
			if !t.hasRoomFor(x, pages) {
				before = x.due
				return
			}
			t.put(x)
		}
	})
	if !isStored {
		return
	}
	for _, x := range d.takeAll(p, goes) {
		if s.rows == nil {
			s.rows = new(summary)
		}
		if p != Behind && (s.rows.Count == 0 || x.due.isBefore(s.rows.first)) {
			s.rows.first = x.due
		}
		for rule, until := range s.rows.calmUntil {
			s.rows.calmUntil[rule] = min(until, x.due.At)
		}
		s.rows.add(&x, 1)
	}
	if cap(s.items) > 4*ShelfSize+2*len(s.items) {
		s.items = slices.Clone(s.items) // one turn may have added very many
	}
}

// removeRows deletes some rows, and reports whether it could.
func (d *Desk) removeRows(all []Item) bool {
	if len(all) == 0 {
		return true
	}
	var firsts [lastPlace + 1]Due
	isRemoved := d.write(func(t tree) { firsts = d.deleteRows(t, all) })
	for i := 0; i < len(all) && isRemoved; i++ {
		s := d.shelfOf(all[i].place)
		s.rows.add(&all[i], -1)
		s.rows.first = firsts[all[i].place]
		if s.rows.Count == 0 {
			s.rows = nil
		}
	}
	return isRemoved
}

// deleteRows is the part of removeRows in the tree. It returns when the first row of each shelf is due afterwards.
func (w *Work) deleteRows(t tree, all []Item) (firsts [lastPlace + 1]Due) {
	var deleted [lastPlace + 1]int
	var losesFirst [lastPlace + 1]bool
	for i := range all {
		x := &all[i]
		t.delete(x)
		deleted[x.place]++
		if x.Ref() == w.shelfOf(x.place).firstRow(x.place) {
			losesFirst[x.place] = true
		}
	}
	for _, p := range [...]Place{Timers, Resting} {
		firsts[p] = w.shelfOf(p).firstRow(p).Due
		if losesFirst[p] && deleted[p] < w.Rows(p) {
			firsts[p] = t.first(p)
		}
	}
	return firsts
}

// TryEnd panics with [rows.ErrDamaged] if [Desk.EndAll] could not remove some items. A move cannot fail, so
// this precedes the commit of a method that has cancelled them. It drops the edit for which it may ask.
func (w *Work) TryEnd(all []Item, edit func() *rows.Edit) {
	var asRows []Item
	for i := range all {
		if w.At(all[i].Ref()) == nil {
			asRows = append(asRows, all[i])
		}
	}
	if len(asRows) > 0 {
		w.deleteRows(treeIn(edit()), asRows)
	}
}

// fetchAll moves some rows into the state, and reports whether it could.
func (d *Desk) fetchAll(all []Item) bool {
	if !d.removeRows(all) {
		return false
	}
	d.merge(all)
	return true
}

// merge adds items of one shelf to the state, in one pass however many they are.
func (d *Desk) merge(all []Item) {
	switch {
	case len(all) == 1:
		d.insert(all[0])
	case len(all) > 1:
		s := d.shelfOf(all[0].place)
		s.items = append(s.items, all...)
		sortByDue(s.items)
	}
}

// fetch moves one row into the state, and returns it there; nil if it could not.
func (d *Desk) fetch(row Item) *Item {
	d.fetchAll([]Item{row})
	return d.At(row.Ref())
}

// fetchAt returns a timer or a resting command, which it fetches if that is a row; nil if it could not.
func (d *Desk) fetchAt(r Ref) *Item {
	if x := d.At(r); x != nil {
		return x
	}
	var row Item
	if !d.read(func(t tree) { row = t.get(rowKey(&Item{place: r.Place, due: r.Due})) }) {
		return nil
	}
	return d.fetch(row)
}

// DetainTimer is [Item.Detain] for a timer that may be a row.
func (d *Desk) DetainTimer(r Ref) {
	if x := d.fetchAt(r); x != nil {
		x.Detain()
	}
}

// fetchByAlias fetches the row with an alias that matches; nil if there is none.
func (d *Desk) fetchByAlias(name alias, matches func(*Item) bool) *Item {
	var row Item
	var found bool
	if d.hasShelfRows() {
		d.read(func(t tree) { row, found = t.byAlias(name, matches) })
	}
	if !found {
		return nil
	}
	return d.fetch(row)
}

// fetchRows fetches the first rows of a shelf, for as long as a function wants them.
func (d *Desk) fetchRows(p Place, wants func(x *Item, fetched int) bool) {
	if all, isRead := d.firstRows(p, wants); isRead {
		d.fetchAll(all)
	}
}

func (d *Desk) firstRows(p Place, wants func(x *Item, taken int) bool) (all []Item, isRead bool) {
	if d.Rows(p) == 0 {
		return nil, true
	}
	isRead = d.read(func(t tree) {
		for c := t.cursor(spanOf(p)); len(all) < d.Rows(p); {
			if x := c.mustNext(); wants(&x, len(all)) {
				all = append(all, x)
			} else {
				return
			}
		}
	})
	return all, isRead
}

// FetchAll brings the rows of all shelves into the state, for a move that concerns each item. If it cannot read
// all, it changes nothing.
func (d *Desk) FetchAll() {
	var all []Item
	if d.hasShelfRows() && d.write(func(t tree) { all = d.takeRows(t) }) {
		d.replaceRows(all)
	}
}

// TryFetchAll is [Work.TryEnd] for [Desk.FetchAll].
func (w *Work) TryFetchAll(edit func() *rows.Edit) {
	if w.hasShelfRows() {
		w.takeRows(treeIn(edit()))
	}
}

// takeRows returns the rows of all shelves, and drops their tree.
func (w *Work) takeRows(t tree) (all []Item) {
	for _, p := range shelves() {
		c := t.cursor(spanOf(p))
		for range w.Rows(p) {
			all = append(all, c.mustNext())
		}
	}
	t.Drop(t.rows)
	return all
}

// replaceRows puts what takeRows has returned into the state, in place of the summaries.
func (d *Desk) replaceRows(all []Item) {
	for _, p := range shelves() {
		if s := d.shelfOf(p); s.rows != nil {
			d.merge(all[:s.rows.Count])
			all = all[s.rows.Count:]
			s.rows = nil
		}
	}
	d.ResumeLines()
}

// walk calls a function for the timers or the resting commands behind some one, in their order, until that
// returns false. It reads no page before it comes to a row, and ends at one that it cannot read.
func (d *Desk) walk(p Place, after Due, yield func(*Item) bool) {
	s := d.shelfOf(p)
	i, isAt := search(s.items, after)
	if isAt {
		i++
	}
	passUpTo := func(end Due) bool {
		for ; i < len(s.items) && s.items[i].due.isBefore(end); i++ {
			if !yield(&s.items[i]) {
				return false
			}
		}
		return true
	}
	if s.rows != nil && (!passUpTo(s.rows.first) || !d.walkRows(p, after, passUpTo, yield)) {
		return
	}
	passUpTo(lastOf(Never))
}

// walkRows is the part of walk for the rows. It reports whether it has passed the last one.
func (d *Desk) walkRows(p Place, after Due, passUpTo func(Due) bool, yield func(*Item) bool) bool {
	var c cursor
	var row Item
	found := false
	next := func() { row, found = c.next() }
	if !d.read(func(t tree) { c = t.cursor(spanAfter(p, after)) }) {
		return false
	}

	// The function runs outside the guard, which must not take its panics for damage.
	for d.guard(next) {
		if !found {
			return true
		}
		if !passUpTo(row.due) || !yield(&row) {
			break
		}
	}
	return false
}

// read calls a function with the rows of the shelves, which must have some. It reports false after damage.
func (d *Desk) read(use func(tree)) bool {
	return d.guard(func() { use(treeIn(rows.Begin(d.key, *d.storage.Head, d.storage.Pager.Pages()))) })
}

// write is read for a function that changes rows. After damage, nothing has changed.
func (d *Desk) write(change func(tree)) (isWritten bool) {
	d.guard(func() {
		edit := rows.Begin(d.key, *d.storage.Head, d.storage.Pager.Pages())
		t := tree{edit, edit.Open(TreeName, rows.TextKeys)}
		change(t)
		if !edit.Changed() {
			return
		}
		if edit.Find(TreeName) != nil && t.rows.Len == 0 {
			edit.Drop(t.rows)
		}
		*d.storage.Head = edit.Commit()
		d.hasMovedRows = true
		isWritten = true
	})
	return isWritten
}

// guard calls a function that reads rows, and reports whether these were sound.
func (d *Desk) guard(use func()) (isSound bool) {
	defer func() {
		value := recover()
		if damage, _ := value.(error); errors.Is(damage, rows.ErrDamaged) {
			d.damage = fmt.Errorf("read the pending work of %.200q: %w", d.key, damage)
		} else if value != nil {
			panic(value)
		}
	}()
	use()
	return true
}

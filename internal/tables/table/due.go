package table

import (
	"bytes"
	"context"
	"math"
	"slices"
)

// Alarms knows, for one activation of a vnode, which wake-ups of its tables are still to be looked at. The zero Alarms has passed none.
type Alarms struct{ passed map[*Table]*times }

// times holds the soonest wake-up of each block of a table that is not passed, and the soonest of these.
type times struct {
	blocks  []int64
	soonest int64
}

// Soonest returns a time before which the tables have no wake-up that is not passed.
func (a *Alarms) Soonest(s Stack) int64 {
	at := int64(Never)
	for _, t := range s {
		if p := a.passed[t]; p != nil {
			at = min(at, p.soonest)
		} else {
			at = min(at, t.head.Soonest)
		}
	}
	return at
}

// Keep forgets all other tables.
func (a *Alarms) Keep(s Stack) {
	for t := range a.passed {
		if !slices.Contains(s, t) {
			delete(a.passed, t)
		}
	}
}

// span holds the hashes from one to another.
type span struct{ from, through uint64 }

// Sweep is a search for the wake-ups that are due, in the order of the hashes.
type Sweep struct {
	Until int64 // wake-ups up to this time are due
	Most  int   // the search ends soon after it has found so many

	read []readBlock
}

// readBlock is a block that a sweep has read, with the soonest of the wake-ups that it has left.
type readBlock struct {
	table   *Table
	number  int
	soonest int64
}

// stepBlocks is the most blocks that a sweep reads before it looks whether it has enough.
const stepBlocks = 256

// Search calls found for each key whose newest entry has a wake-up that is due and not passed. It changes only the sweep, and may run in another
// goroutine than the methods that read the alarms.
func (a *Alarms) Search(ctx context.Context, s Stack, w *Sweep, found func(*Entry) error) error {
	if err := s.open(ctx); err != nil {
		return err
	}
	w.read = nil
	width, count := a.stepWidth(s, w), 0
	for in := (span{}); ; in.from = in.through + 1 {
		in.through = in.from + min(width, math.MaxUint64-in.from)
		for level := range s {
			due, err := a.dueIn(ctx, s[level], w, in)
			if err == nil {
				err = s[level+1:].unless(ctx, due, func(e *Entry) error { count++; return found(e) })
			}
			if err != nil {
				return err
			}
		}
		if in.through == math.MaxUint64 || count >= w.Most {
			return nil
		}
	}
}

// stepWidth returns a number of hashes in which there are few due blocks, and hardly more entries of these than the sweep wants.
func (a *Alarms) stepWidth(s Stack, w *Sweep) uint64 {
	var blocks, entries int64
	for _, t := range s {
		x := *t.index.Load()
		n := int64(len(a.dueBlocks(t, span{0, math.MaxUint64}, w.Until)))
		blocks, entries = blocks+n, entries+n*t.head.Entries/int64(max(1, x.blocks()))
	}
	return math.MaxUint64 / uint64(1+max(blocks/stepBlocks, min(blocks, entries/int64(max(1, w.Most)))))
}

// dueBlocks returns the blocks that begin in a span, and may have due wake-ups.
func (a *Alarms) dueBlocks(t *Table, in span, until int64) (numbers []int) {
	if a.Soonest(Stack{t}) > until {
		return nil
	}
	x := *t.index.Load()
	for n, last := max(0, x.blockOf(in.from)), x.blockOf(in.through); n <= last; n++ {
		if x.first(n) >= in.from && a.soonestIn(t, n) <= until {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// soonestIn returns a time before which all wake-ups of a block are passed.
func (a *Alarms) soonestIn(t *Table, block int) int64 {
	if p := a.passed[t]; p != nil {
		return p.blocks[block]
	}
	return t.index.Load().soonest(block)
}

// dueIn returns the due entries of the blocks that begin in a span.
func (a *Alarms) dueIn(ctx context.Context, t *Table, w *Sweep, in span) (due []Entry, _ error) {
	numbers := a.dueBlocks(t, in, w.Until)
	err := t.blocks(ctx, *t.index.Load(), numbers, func(i int, entries []byte) error {
		b, passed := readBlock{t, numbers[i], Never}, a.soonestIn(t, numbers[i])
		defer func() { w.read = append(w.read, b) }()
		return each(entries, func(e *Entry) (err error) {
			switch {
			case e.Wake == 0 || e.Wake < passed:
			case e.Wake > w.Until:
				b.soonest = min(b.soonest, e.Wake)
			default:
				due = append(due, Entry{})
				_, err = due[len(due)-1].Read(bytes.Clone(e.Bytes))
			}
			return err
		})
	})
	return due, err
}

// unless calls found for the entries whose keys are in none of the tables.
func (s Stack) unless(ctx context.Context, entries []Entry, found func(*Entry) error) error {
	keys, newer := make([][]byte, len(entries)), make([]bool, len(entries))
	for i := range entries {
		keys[i] = entries[i].Key
	}
	err := s.Find(ctx, keys, func(i int, _ *Entry) error { newer[i] = true; return nil })
	for i := 0; i < len(entries) && err == nil; i++ {
		if !newer[i] {
			err = found(&entries[i])
		}
	}
	return err
}

// Pass records that the wake-ups which a sweep has found are run. Their keys must not leave the memory
// before that, since no later sweep finds them.
func (a *Alarms) Pass(w *Sweep) {
	if a.passed == nil {
		a.passed = map[*Table]*times{}
	}
	for _, b := range w.read {
		if a.passed[b.table] == nil {
			x := *b.table.index.Load()
			p := &times{blocks: make([]int64, x.blocks())}
			for n := range p.blocks {
				p.blocks[n] = x.soonest(n)
			}
			a.passed[b.table] = p
		}
		a.passed[b.table].blocks[b.number] = b.soonest
	}
	for _, p := range a.passed {
		p.soonest = slices.Min(p.blocks)
	}
}

package pending

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"

	"github.com/sheaf-go/sheaf/internal/rows"
)

// BacklogName is that of the collection of a [Backlog]. Those of a program have a dot.
const BacklogName = "queue"

// Backlog is the log in which an entity keeps most of a long queue. Each turn writes
// the whole list of items, but only a few pages of the log, so the cost of a queue is linear.
//
//	the list   holder, 4 commands, stretch, timer, a caller's command, stretch
//	the log                        rows 1 to 700                       rows 701 to 950
//
// A row is a [Stored] in CBOR, and belongs to one [Stretch]. The list alone orders the stretches. The
// methods take the item of one, and return the items that replace it, in their order.
type Backlog struct {
	edit *rows.Edit
	tree *rows.Tree
}

// UseBacklog calls a function with the backlog of the entity that has a key and a head of rows. It
// returns the new head. If the function fails or the rows are damaged, nothing has changed.
func UseBacklog(key string, head *[]byte, pages rows.Pages, use func(Backlog) error) (after *[]byte, err error) {
	defer func() {
		value := recover()
		if damage, _ := value.(error); errors.Is(damage, rows.ErrDamaged) {
			after, err = head, damage
		} else if value != nil {
			panic(value)
		}
	}()
	edit := rows.Begin(key, head, pages)
	b := Backlog{edit, edit.Open(BacklogName, rows.LogKeys)}
	if err := use(b); err != nil || !edit.Changed() {
		return head, err
	}
	if b.tree.Len == 0 {
		edit.Drop(b.tree)
	}
	return edit.Commit(), nil
}

// EncodeRow returns a command as a row.
func EncodeRow(command Stored) []byte {
	value, _ := rowCodec.Append(nil, &command) // numbers, texts and bytes cannot fail
	return value
}

// DecodeRow undoes EncodeRow.
func DecodeRow(value []byte) (command Stored, err error) {
	if err := rowCodec.Decode(value, &command); err != nil {
		return command, fmt.Errorf("decode a queued command: %w: %w", err, rows.ErrDamaged)
	}
	return command, nil
}

// RowsIn returns the commands that one head or page has itself.
func RowsIn(stored []byte) (commands []Stored, err error) {
	_, err = rows.Convert(stored, func(collection string, value []byte) ([]byte, error) {
		if collection != BacklogName {
			return nil, nil
		}
		command, err := DecodeRow(value)
		commands = append(commands, command)
		return nil, err
	})
	return commands, err
}

// Push adds a command that follows an item of any kind. It returns a stretch, which either has joined
// the two, or has only the command. It fails if the vnode has no room.
func (b Backlog) Push(previous, command Stored) (stretch Stored, joined bool, err error) {
	var s Stretch
	first := &command
	if previous.IsStretch() {
		// It must not come to span the rows of another.
		if own := ParseStretch(previous.Body); own.Last == b.tree.Last && own.Open {
			s = own
			first = &previous
			joined = true
		}
	}
	s.Open = true
	s.add(&row{command, b.edit.Append(b.tree, EncodeRow(command))})
	return s.item(first), joined, b.edit.Fits(0, false)
}

// Pop takes at most so many commands out of the beginning of a stretch.
func (b Backlog) Pop(stretch Stored, most int) (items []Stored) {
	s := ParseStretch(stretch.Body)
	for r := range b.rowsOf(stretch) {
		if len(items) == most {
			s.First = r.number
			b.renewMark(&s, &r)
			return append(items, s.item(&r.Stored))
		}
		b.edit.Delete(b.tree, rows.IntKey(r.number))
		s.Count--
		s.Bytes = max(0, s.Bytes-len(r.Body))
		items = append(items, r.Stored)
	}
	return items
}

// renewMark finds the next lead of a stretch, if the row with its present one has left. So no row
// is searched twice.
func (b Backlog) renewMark(s *Stretch, first *row) {
	if s.Watermark == 0 || s.MarkedRow >= s.First {
		return
	}
	s.MarkedRow, s.MarkedSince, s.Watermark = 0, 0, 0
	for r := range b.rowsOf(s.item(&first.Stored)) {
		if s.mark(&r, new(r.wait())); s.Watermark != 0 {
			return
		}
	}
}

// Extract takes the command with a [Head].Number out of a stretch, if that has it.
func (b Backlog) Extract(stretch Stored, number uint64) []Stored {
	all := slices.Collect(b.rowsOf(stretch))
	i := slices.IndexFunc(all, func(r row) bool { return r.head().Number == number })
	if i < 0 {
		return []Stored{stretch}
	}
	b.edit.Delete(b.tree, rows.IntKey(all[i].number))
	return slices.Concat(stretchOf(all[:i]), []Stored{all[i].Stored}, stretchOf(all[i+1:]))
}

// Cut parts the commands of a stretch that are due by a time from the later ones.
func (b Backlog) Cut(stretch Stored, at int64) []Stored {
	all := slices.Collect(b.rowsOf(stretch))
	due := sort.Search(len(all), func(i int) bool { return all[i].At > at })
	return append(stretchOf(all[:due]), stretchOf(all[due:])...)
}

// Divide makes one stretch of the commands whose senders are chosen, and one of the others. Either is
// missing if it would be empty.
func (b Backlog) Divide(stretch Stored, isChosen func(sender string) bool) (chosen, others []Stored) {
	var in, out []row
	for r := range b.rowsOf(stretch) {
		if isChosen(r.wait().Sender) {
			in = append(in, r)
		} else {
			out = append(out, r)
		}
	}

	// No stretch may span rows of another, so the smaller one moves to the end of the log.
	moved := in
	if len(out) < len(in) {
		moved = out
	}
	for i, r := range moved {
		b.edit.Delete(b.tree, rows.IntKey(r.number))
		moved[i].number = b.edit.Append(b.tree, EncodeRow(r.Stored))
	}
	return stretchOf(in), stretchOf(out)
}

// Commands yields those of a stretch, and leaves them there.
func (b Backlog) Commands(stretch Stored) iter.Seq[Stored] {
	return func(yield func(Stored) bool) {
		for r := range b.rowsOf(stretch) {
			if !yield(r.Stored) {
				return
			}
		}
	}
}

// rowsOf yields the commands of a stretch, each with the time at which it is due.
func (b Backlog) rowsOf(stretch Stored) iter.Seq[row] {
	return func(yield func(row) bool) {
		s := ParseStretch(stretch.Body)
		it := b.edit.Iterate(b.tree, s.Span())
		for range s.Count {
			stored, found := it.Next()
			if !found {
				panic(fmt.Errorf("a queued command of %.200q is missing: %w", stretch.To, rows.ErrDamaged))
			}
			command, err := DecodeRow(stored.Value)
			if err != nil {
				panic(err)
			}
			command.At = min(command.At, s.LastAt)
			if !yield(row{command, rows.IntOf(stored.Key)}) {
				return
			}
		}
	}
}

// Span returns the keys of its rows.
func (s Stretch) Span() rows.Span {
	return rows.Span{From: rows.IntKey(s.First), Before: rows.IntKey(s.Last + 1), Bounded: true}
}

package items

import (
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// This file moves queued commands between the list and the [pending.Backlog]. No command runs or ends
// as a row: it first returns to the list, so all other moves know only items.

// ShortQueue is the number of commands that queue without a backlog, and that return from it at once.
const ShortQueue = 4

// Backlog says where the rows of a list are.
type Backlog struct {
	Rows  **[]byte // the field of the state
	Pages rows.Pages
}

func (l *List) use(b Backlog, change func(pending.Backlog) error) (err error) {
	*b.Rows, err = pending.UseBacklog(l.key, *b.Rows, b.Pages, change)
	return err
}

func (x *Item) stretch() pending.Stretch { return pending.ParseStretch(x.stored.Body) }

// makeDueBy lets an item be due by a time, and so all commands of a stretch.
func (x *Item) makeDueBy(at int64) {
	x.stored.At = min(x.stored.At, at)
	if !x.IsStretch() {
		return
	}
	if s := x.stretch(); s.LastAt > at {
		s.LastAt = at
		s.Open = false
		x.stored.Body = s.Encode()
	}
}

// EnqueueAsRow is [List.Enqueue] for a command that nothing has to find, behind a queue that is not short.
// It reports false and changes nothing if the backlog has no room.
func (l *List) EnqueueAsRow(x Item, m Moment, backlog Backlog) bool {
	x.stored.From = pending.InQueue
	x.stored.At = l.endOfQueue(m)
	previous := l.dueBy(x.Due()) - 1
	if l.At(previous).IsHolder() { // its index only follows from the time of its next turn
		previous--
	}
	err := l.use(backlog, func(b pending.Backlog) error {
		stretch, joined, err := b.Push(l.At(previous).stored, x.stored)
		switch {
		case err != nil:
		case joined:
			l.replace(previous, stretch)
		default:
			l.Add(Of(stretch))
		}
		return err
	})
	l.markBusy()
	return err == nil
}

// MayFold reports whether [List.Fold] is likely to move many commands. One item stands for all, or each
// turn would search a list of steps in vain.
func (l *List) MayFold() bool { return l.Len() > 2*ShortQueue && l.At(l.Len()/2).mayBeRow() }

// Fold moves the commands of an overlong list to the backlog, as far as they may be rows. It reports
// false and changes nothing if that has no room.
func (l *List) Fold(backlog Backlog) bool {
	folded := slices.Clone(l.All()[:ShortQueue])
	err := l.use(backlog, func(b pending.Backlog) error {
		for _, x := range l.All()[len(folded):] {
			if !x.mayBeRow() {
				folded = append(folded, x)
				continue
			}
			stretch, joined, err := b.Push(folded[len(folded)-1].stored, x.stored)
			if err != nil {
				return err
			}
			if joined {
				folded = folded[:len(folded)-1]
			}
			folded = append(folded, Of(stretch))
		}
		return nil
	})
	if err == nil {
		l.reset(folded)
	}
	return err == nil
}

// mayBeRow reports whether it is a queued command that nothing has to find in the list.
func (x *Item) mayBeRow() bool {
	if x.Place() != Queued || x.HasFault() {
		return false
	}
	h := x.Head()
	w := pending.ParseWait(h.Wait)
	return h.Step == 0 && w.Claim == "" && !w.Flags.Has(pending.GaveWay)
}

// Unfold returns all commands of the backlog to the list, for a program that is to see them. The rows stay.
func (l *List) Unfold(backlog Backlog) error {
	var all []Item
	err := l.use(backlog, func(b pending.Backlog) error {
		for _, x := range l.All() {
			if !x.IsStretch() {
				all = append(all, x)
				continue
			}
			for command := range b.Commands(x.stored) {
				all = append(all, Of(command))
			}
		}
		return nil
	})
	if err == nil {
		l.reset(all)
		l.sort() // a timer may be due amid a stretch
	}
	return err
}

// Pop returns the next commands to the list, whose first item is their stretch. It fails on damaged rows.
// The other moves leave such rows where they are, so that only this one has to report them.
func (l *List) Pop(backlog Backlog) error {
	return l.use(backlog, func(b pending.Backlog) error {
		l.replace(0, b.Pop(l.At(0).stored, ShortQueue)...)
		return nil
	})
}

// Extract returns the command with a number to the list, if the stretch at an index has it.
func (l *List) Extract(i int, number uint64, backlog Backlog) {
	_ = l.use(backlog, func(b pending.Backlog) error { // see Pop
		l.replace(i, b.Extract(l.At(i).stored, number)...)
		return nil
	})
}

// cutAtTimers cuts each stretch amid which a timer or a schedule is due. The list then has the order in
// which these and the commands would run.
func (l *List) cutAtTimers(backlog Backlog) {
	for i := 0; i < l.Len(); i++ { //nolint:intrange // the list grows
		if !l.At(i).IsStretch() {
			continue
		}
		amid := l.All()[i:max(i, l.dueBy(l.At(i).stretch().LastAt-1))]
		timer := Find(amid, func(x *Item) bool { return x.IsTimer() || x.IsSchedule() })
		if timer == None {
			continue
		}
		_ = l.use(backlog, func(b pending.Backlog) error { // see Pop
			l.replace(i, b.Cut(l.At(i).stored, amid[timer].Due())...)
			return nil
		})
	}
}

// takeFromStretch takes the commands of some senders out of the stretch at an index. It returns them as
// one item, or none.
func (l *List) takeFromStretch(i int, goes func(sender string) bool, backlog Backlog) (taken []Item) {
	_ = l.use(backlog, func(b pending.Backlog) error { // see Pop
		chosen, others := b.Divide(l.At(i).stored, goes)
		l.replace(i, others...)
		for _, stretch := range chosen {
			taken = append(taken, Of(stretch))
		}
		return nil
	})
	return taken
}

// replace puts the parts of the stretch at an index in its place. An item that was added after them, as the
// next run of a schedule, comes before those that are due later than itself.
func (l *List) replace(i int, parts ...pending.Stored) {
	l.Take(i)
	for _, part := range slices.Backward(parts) {
		l.insert(max(i, l.dueBy(part.At-1)), Of(part))
	}
}

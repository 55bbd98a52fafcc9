package entity

import (
	"slices"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file moves queued commands between the list and the [pending.Backlog]. No command runs or ends
// as a row: it first returns to the list, so all other rules know only items.
//
// The list is changed in place, and pages count only if the vnode's turn does. So no turn that comes
// here may end with an error.

// shortQueue is the number of commands that queue without a backlog, and that return from it at once.
const shortQueue = 4

func (p *Pending) isStretch() bool { return pending.IsStretch(p.From, p.Head) }

// asRow returns the fields that a queued command or a stretch has.
func (p *Pending) asRow() pending.Stored {
	return pending.Stored{At: p.At, Name: p.Name, Body: p.Body, To: p.To, Since: p.Since, From: p.From, Head: p.Head}
}

// fromRow undoes asRow.
func fromRow(x pending.Stored) Pending {
	return Pending{At: x.At, Name: x.Name, Body: x.Body, To: x.To, Since: x.Since, From: x.From, Head: x.Head}
}

// makeDueBy lets an item be due by a time, and so all commands of a stretch.
func (p *Pending) makeDueBy(at int64) {
	p.At = min(p.At, at)
	if !p.isStretch() {
		return
	}
	if s := pending.ParseStretch(p.Body); s.LastAt > at {
		s.LastAt = at
		s.Open = false
		p.Body = s.Encode()
	}
}

func (v holding) useBacklog(use func(pending.Backlog) error) (err error) {
	v.state.Rows, err = pending.UseBacklog(v.key, v.state.Rows, v.host.Pages(), use)
	return err
}

func (v holding) mayHaveBacklog() bool {
	hasPages := len(v.key) <= maxOwnerKey && !v.host.Settings().OwnCodec
	return hasPages && v.hasLevel9("long queues")
}

// pushToBacklog reports whether it has queued a command as a row. If it cannot, as in a crowded vnode,
// the command belongs in the list, whose bound soon holds its input back.
func (v holding) pushToBacklog(p *Pending) bool {
	q := &v.items
	if q.queue().count < shortQueue || !v.mayHaveBacklog() {
		return false
	}
	previous := q.dueBy(p.At) - 1
	if q.at(previous).isHolder() { // its place is only the time of its next turn
		previous--
	}
	err := v.useBacklog(func(b pending.Backlog) error {
		stretch, joined, err := b.Push(q.at(previous).asRow(), p.asRow())
		switch {
		case err != nil:
		case joined:
			q.replace(previous, stretch)
		default:
			q.add(fromRow(stretch))
		}
		return err
	})
	return err == nil
}

// foldQueue moves the commands of an overlong list to the backlog, as far as they may be rows. A list
// gets that long if sheaf.Import was given the states of a scan, and each turn would write all of it.
// It reports whether it has moved any.
func (v holding) foldQueue() bool {
	q := &v.items
	isOverlong := q.queue().inList.reaches(maxQueue, maxQueueBytes) && q.len() > 2*shortQueue

	// One item stands for all, or each turn would search a list of steps in vain.
	if !isOverlong || !q.at(q.len()/2).mayBeRow() || !v.mayHaveBacklog() {
		return false
	}
	folded := slices.Clone(q.all()[:shortQueue])
	err := v.useBacklog(func(b pending.Backlog) error {
		for _, p := range q.all()[len(folded):] {
			if !p.mayBeRow() {
				folded = append(folded, p)
				continue
			}
			stretch, joined, err := b.Push(folded[len(folded)-1].asRow(), p.asRow())
			if err != nil {
				return err
			}
			if joined {
				folded = folded[:len(folded)-1]
			}
			folded = append(folded, fromRow(stretch))
		}
		return nil
	})
	if err == nil { // otherwise the vnode has no room, and nothing has changed
		q.reset(folded)
	}
	return err == nil
}

// mayBeRow reports whether it is a queued command that nothing has to find in the list.
func (p *Pending) mayBeRow() bool {
	if !p.isQueued() || p.isStretch() || p.isPasser() || p.Fault != "" {
		return false
	}
	h := p.head()
	w := pending.ParseWait(h.Wait)
	return h.Step == 0 && w.Claim == "" && !w.Flags.Has(pending.GaveWay)
}

// popBacklog returns the next commands to the list, whose first item is their stretch. It ends the turn.
func (v holding) popBacklog() {
	stretch := v.items.at(0).asRow()
	err := v.useBacklog(func(b pending.Backlog) error {
		v.items.replace(0, b.Pop(stretch, shortQueue)...)
		return nil
	})
	v.conclude(true)
	if err != nil { // nothing may overtake the damaged rows, but the other entities go on
		v.tell(notice{Name: stretch.Name, From: stretch.From, Since: stretch.Since, Waits: pending.ReasonOf(err)})
		v.turn.WakeAt(time.UnixMilli(v.due()).Add(longestPause))
	}
}

// extractFromBacklog returns the command with an id to the list, and reports its index or [nothing].
func (v holding) extractFromBacklog(id string) int {
	number, err := strconv.ParseUint(id, 10, 64)
	if err != nil {
		return nothing // it is a call
	}
	for i := range v.items.len() {
		p := v.items.at(i)
		if !p.isStretch() {
			continue
		}
		_ = v.useBacklog(func(b pending.Backlog) error { // popBacklog reports damage
			v.items.replace(i, b.Extract(p.asRow(), number)...)
			return nil
		})
		if found := v.indexOfItem(id); found != nothing {
			return found
		}
	}
	return nothing
}

// cutAtTimers cuts each stretch amid which a timer or a schedule is due. The list then has the order in
// which these and the commands would run.
func (v holding) cutAtTimers() {
	q := &v.items
	for i := 0; i < q.len(); i++ { //nolint:intrange // the list grows
		if !q.at(i).isStretch() {
			continue
		}
		stretch := q.at(i).asRow()
		amid := q.all()[i:max(i, q.dueBy(pending.ParseStretch(stretch.Body).LastAt-1))]
		timer := slices.IndexFunc(amid, func(p Pending) bool { return p.isTimer() || p.isSchedule() })
		if timer == nothing {
			continue
		}
		_ = v.useBacklog(func(b pending.Backlog) error { // popBacklog reports damage
			q.replace(i, b.Cut(stretch, amid[timer].At)...)
			return nil
		})
	}
}

// takeFromStretch takes the commands of some senders out of the stretch at an index. It returns them as
// one item, or none.
func (v holding) takeFromStretch(i int, goes func(sender string) bool) (taken []Pending) {
	_ = v.useBacklog(func(b pending.Backlog) error { // popBacklog reports damage
		chosen, others := b.Divide(v.items.at(i).asRow(), goes)
		v.items.replace(i, others...)
		for _, x := range chosen {
			taken = append(taken, fromRow(x))
		}
		return nil
	})
	return taken
}

// replace puts the parts of the stretch at an index in its place. An item that was added after them, as the
// next run of a schedule, comes before those that are due later than itself.
func (q *itemList) replace(i int, parts ...pending.Stored) {
	q.take(i)
	for _, x := range slices.Backward(parts) {
		q.insert(max(i, q.dueBy(x.At-1)), fromRow(x))
	}
}

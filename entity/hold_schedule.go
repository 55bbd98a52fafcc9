package entity

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/calendar"
	"github.com/sheaf-go/sheaf/internal/entities/items"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// The run of a schedule may have steps. The schedule then goes on to its next time at once, and the
// run becomes a holder like any other command. No further run begins during a hold.

// suspendRun follows the first run of the command of a schedule.
func (v holding) suspendRun(p *plan, s *suspension) {
	c := p.command(v.key)
	c.Repeat = p.item.Line() // so the calls of its last turn belong to the run
	holder := v.keepAs(c, "")
	holder.EditHead(func(h *pending.Head) { h.Delayed = true }) // for the history
	holder.EditWait(func(w *pending.Wait) { w.Due, w.Missed, w.Zone = p.Due, p.Missed, p.DueSpec().Zone })
	p.advance()
	v.storePlan(p, nil)
	v.suspend(holder, s)
}

// dueIn returns what [Turn.Due] says to a holder; nil if that is not the run of a schedule.
func dueIn(w *pending.Wait) *inside.Due {
	if w.Due == 0 {
		return nil
	}
	due := &inside.Due{At: time.UnixMilli(w.Due).UTC(), Missed: int(w.Missed)}
	if rule, fault := calendar.Compile(pending.Spec{Every: time.Hour, Zone: w.Zone}); fault == nil {
		due.At = rule.Time(w.Due)
	}
	return due
}

// skipOverlapped follows the end of a holder. If that was the run of a schedule with the rule [Skip],
// the times that have come meanwhile are skipped.
func (v holding) skipOverlapped(holder *items.Item) {
	q := &v.items
	if holder.Run() == "" {
		return
	}
	i := items.IndexOfSchedule(q.All(), holder.Run())
	if i == nothing {
		return
	}
	p := plan{item: staged{*q.At(i), q.At(i).Head()}, now: v.due()}
	p.Recurrence = p.item.head.Recurrence()
	rule, fault := calendar.Compile(p.DueSpec())
	if fault != nil || Overlap(p.Overlap) != Skip || p.Due > p.now {
		return
	}
	p.rule = rule
	p.skipMissed(true)
	next := p.next()
	q.Replan(i, next.encoded())
}

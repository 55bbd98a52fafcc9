package entity

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// UntilDate is [Turn.Until] with a deadline in place of a limit. Use it for every deadline that is in the
// state, or in the command:
//
//	err := t.UntilDate(invoice.Paid, invoice.Due)
//
// It returns [ErrTimeout] once the date has come, and at once if that is past or zero. Each change of the
// state may move the date, in either direction.
//
// The passing of time does not move it. If the method calls [Turn.Now] before UntilDate, the date is the one
// that it computes at the time of its first wait. So t.Now().Add(time.Hour), or the next midnight, ends when
// you would expect. That does not hold for time.Now.
func (t *Turn) UntilDate(ready bool, date time.Time) error {
	// A time beyond the range of a duration, such as the zero time, counts as the nearest one within it.
	now := t.turn.Now()
	left := max(date.Sub(now), time.UnixMilli(earliestDate).Sub(now))
	end := waiters.End{Limit: left, Date: now.Add(left).Add(time.Millisecond - 1).UnixMilli()}
	end.ByClock = t.looked.Load()
	end.IsPast = left <= 0 && !t.host.Settings().Follows // or else its signal may still be unread
	return t.waitUntil("UntilDate", ready, end)
}

// earliestDate is the first time that means nothing else in the list of an entity.
const earliestDate = atOnce + 1

// moveDate gives a command that rests the date that its review has found; 0 if it waits for none.
func (p *Pending) moveDate(r *waiters.Review, date int64) {
	if date != 0 && date != p.course().Deadline {
		p.editWait(func(w *pending.Wait) { w.Course.Deadline = date })
		r.Expect(date)
	}
}

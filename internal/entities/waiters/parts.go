package waiters

import (
	"cmp"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// MaxStreak is the most parts in a row without a step or a wait. It ends an endless loop, which would
// keep all other commands from its entity.
const MaxStreak = 100_000

// Streak returns that of the part after one that has stored steps or not. Those of an aborted command
// do not count, so that a loop which ignores the abort ends too.
func Streak(w *pending.Wait, hasSteps bool) uint64 {
	if hasSteps && !w.Flags.Has(pending.Aborted) {
		return 0
	}
	return w.Course.Streak + 1
}

// Follow makes next the part after the last one, whose Until has had a verdict.
func Follow(next, last *pending.Wait, until Verdict, streak uint64) {
	c := &last.Course
	next.Course = pending.Course{
		Marks: pending.Fresh, Parts: c.Parts + 1, Streak: streak, First: c.First, Question: c.Question,
	}
	next.Yields = 0
	next.Began = 0

	// An abort lasts, and an interruption does until the method has got its error.
	next.Flags &^= pending.Owed | pending.Aborted
	next.Interruption = nil
	if last.Flags.Has(pending.Aborted) || last.Flags.Has(pending.Owed) && until != Interrupted {
		Interrupt(next, last.Interruption, last.Flags.Has(pending.Aborted))
	}
	if c.Missed != nil {
		Interrupt(next, c.Missed, c.Is(pending.MissedAbort))
	}
}

// Interrupt lets the Until or the next steps of a command fail that has no running step. An abort fails
// all later ones too. Of two errors of one sort, the first stays.
func Interrupt(w *pending.Wait, why *errkind.Error, aborts bool) {
	switch {
	case w.Flags.Has(pending.Aborted):
	case aborts:
		w.Interruption = why
		w.Flags = w.Flags&^pending.Owed | pending.Aborted
	case !w.Flags.Has(pending.Owed):
		w.Interruption = why
		w.Flags |= pending.Owed
	}
}

// Miss keeps an interruption for the next part, since the holder's own steps must be spared. That part
// might otherwise wait for days. Nothing tells in advance whether there will be one: any command can be a
// part, and the method has yet to reach its end.
func Miss(c *pending.Course, why *errkind.Error, aborts bool) {
	if aborts && !c.Is(pending.MissedAbort) {
		c.Marks |= pending.MissedAbort
		c.Missed = why
	}
	c.Missed = cmp.Or(c.Missed, why)
}

// BeginSteps follows a run that has started steps, with the verdict and the error of its Until.
func BeginSteps(w *pending.Wait, until Verdict, err *errkind.Error) {
	w.Course.Marks &^= pending.Fresh
	if until != Unasked {
		w.Course.Marks |= pending.Decided
		w.Course.Err = err
	}
	if until == Interrupted {
		w.Flags &^= pending.Owed // the steps may compensate
	}
}

// Retry returns the course of a part that a saga tries again. Its Until waits anew, unless the try
// follows the steps of the last one.
func Retry(last pending.Course, follows bool) pending.Course {
	if follows {
		return last
	}
	return pending.Course{Parts: last.Parts, First: last.First}
}

// NeedsCleaning reports whether a command that has failed leaves the commits of earlier parts behind.
func NeedsCleaning(c pending.Course) bool {
	return c.Parts > 0 && !c.Is(pending.Cleans|pending.Orphaned)
}

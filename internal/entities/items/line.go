package items

import (
	"cmp"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// The commands of one sender wait in a line, and run in its order. As a rule only the first of a line
// has a time; see [List.checkLines].

// HasLine reports whether a command of a sender waits in its line.
func (l *List) HasLine(sender string) bool {
	for i := l.Len() - 1; i >= 0; i-- {
		if l.At(i).stored.From == sender {
			return true
		}
	}
	return false
}

// LineUp puts a new command last in the line of its sender, which has one.
func (l *List) LineUp(x Item) { l.add(x, afterThat) }

// Defer begins a line with a new command, which is to run in the next wake-up.
func (l *List) Defer(x Item) { l.add(x, atOnce) }

// FallInLine puts the queued command or the timer at an index last in the line of its sender, which has one.
func (l *List) FallInLine(i int, now int64) {
	x := l.Take(i)
	if x.IsTimer() {
		x.stored.From = l.key
		x.stored.Since = now
	} else {
		x.stored.From = x.Wait().Sender
	}
	l.LineUp(x)
}

// AwaitingFix returns the index of the command whose next try comes first among those that wait for a fix, or [None].
// No timer and no schedule runs before such a one.
func (l *List) AwaitingFix() int {
	return l.Find(func(x *Item) bool {
		return x.AwaitsRetry() && !x.IsSchedule() && !x.IsStray() && !x.needsNoFix()
	})
}

func (x *Item) needsNoFix() bool { return pending.FlagsOf(x.Head().Wait).Has(pending.NeedsNoFix) }

// IsLinedTimer reports whether it is a timer that was due, and waits in a line without a fault of its own.
func (x *Item) IsLinedTimer() bool { return x.stored.Timer != 0 && x.IsInLine() && !x.HasFault() }

// Yield makes the timer at an index due right after the next try of the command at another. It is then the first of
// the entity's own line, so later timers keep their order by falling in line.
func (l *List) Yield(i, to int, now int64) {
	at := l.At(to).Due()
	x := l.Take(i)
	if x.IsTimer() {
		x.stored.From = l.key
		x.stored.Since = now
	}
	l.add(x, at)
}

// HastenTimers follows [List.Hasten] for a command to which a timer may have yielded.
func (l *List) HastenTimers() {
	if i := l.Find(func(x *Item) bool { return x.IsLinedTimer() && x.Place() == Next }); i != None {
		l.Hasten(i)
	}
}

// Setback says why a command could not run.
type Setback struct {
	Reason string
	Now    int64

	IsCostly bool   // the try has cost a restart of the vnode
	Runner   uint64 // tells the instance that has run it from others

	NeedsNoFix bool // see [pending.NeedsNoFix]

	// AfterSteps says that the command has been the holder, and is to begin anew. Each such try repeats
	// some steps, so the pause before it is the longest.
	AfterSteps bool
}

// Note counts the costly tries in a row in the head of the command.
func (s Setback) Note(h *pending.Head) {
	if s.IsCostly {
		h.Costly, h.Failed, h.Runner = h.Costly+1, uint64(s.Now), s.Runner
	} else {
		h.Costly, h.Failed, h.Runner = 0, 0, 0
	}
}

// A command is due again after 2, 4, 8 and so on seconds, up to [pending.LongestPause].
const (
	pauseUnit           = time.Second
	triesToLongestPause = 5
)

// Park stores a command that could not run, for its next try, and returns it as stored. The command is
// new, or was taken. A holder stays the holder, and a command that has begun is stalled. Any other
// becomes the first of its line, unless it has passed a holder; see [List.checkLines].
func (l *List) Park(x Item, s Setback) Item {
	switch {
	case !x.IsQueued() && !s.AfterSteps:
		x.stored.From = cmp.Or(x.stored.From, l.key) // the entity is the sender of its timers
	case x.Course().HasBegun():
		x.stored.From = pending.Waiter // it has left the order of its sender
	default:
		// The queue runs on without it. Only its sender's commands wait.
		x.stored.From = x.Sender(l.key, new(x.Head()))
		l.holdBack(x.stored.From)
	}
	if s.AfterSteps {
		x.stored.Repeats = triesToLongestPause
	}

	x.MarkOlderRetry()
	if x.needsNoFix() != s.NeedsNoFix {
		x.EditWait(func(w *pending.Wait) { w.Flags ^= pending.NeedsNoFix })
	}
	x.stored.Fault = s.Reason
	x.stored.Since = cmp.Or(x.stored.Since, s.Now)
	x.EditHead(s.Note)
	return l.pause(x, s.Now)
}

// PutOff gives the command at an index, which has a fault, another pause in place of its try. It returns
// the command as stored.
func (l *List) PutOff(i int, now int64) Item { return l.pause(l.Take(i), now) }

func (l *List) pause(x Item, now int64) Item {
	x.stored.Repeats++
	pause := min(pauseUnit<<min(x.stored.Repeats, 10), pending.LongestPause)
	x.stored.At = now + pause.Milliseconds()
	l.Add(x)
	return x
}

// AwaitsRetry reports whether it has a fault, and may be tried again without overtaking anything.
func (x *Item) AwaitsRetry() bool { return x.HasFault() && x.stored.At != afterThat }

// Hasten makes the item at an index due at once, behind the others that are. It is a timer or a
// schedule, or awaits a retry.
func (l *List) Hasten(i int) { l.add(l.Take(i), atOnce) }

// forgive ends the fault of a command that has run, or need not run any more.
func (x *Item) forgive() {
	if !x.HasFault() {
		return
	}
	x.stored.Fault = ""
	x.stored.Repeats = 0
	x.EditHead(func(h *pending.Head) { h.Costly, h.Failed, h.Runner = 0, 0, 0 })
}

// Fail puts the item at an index before all others. Its head has the failure that an operator has
// ordered, so no command that it overtakes can tell.
func (l *List) Fail(i int) {
	x := l.Take(i)

	// A call or a timer gets a line of its own, so it does not wait for an earlier one that is stuck.
	switch {
	case x.stored.Call != "":
		x.closeCall(l.key)
	case x.stored.To == l.key && x.IsTimer():
		x.stored.From = "timer " + x.ID()
	}
	l.addFirst(x)
}

// End removes the item at an index. If others have waited behind it, the first of them is now due.
func (l *List) End(i int) { l.EndAll([]int{i}) }

// EndAll is [List.End] for several indexes, which it sorts.
func (l *List) EndAll(indexes []int) {
	var senders []string
	slices.Sort(indexes)
	for _, i := range slices.Backward(indexes) {
		if x := l.Take(i); x.IsInLine() && x.stored.At != afterThat {
			senders = append(senders, x.stored.From)
		}
	}
	for _, sender := range senders {
		l.advance(sender)
	}
}

// advance puts the first command of a line before all others, if that waits only for one that is gone.
func (l *List) advance(sender string) {
	all := l.All()
	i := l.Find(func(x *Item) bool { return x.stored.From == sender })
	if i == None || all[i].stored.At != afterThat {
		return
	}

	// Only the items before it move, so that a long line of one sender runs in linear time.
	next := all[i]
	next.stored.At = atOnce
	copy(all[1:], all[:i])
	all[0] = next
	l.counted = false
}

// holdBack makes the first command of a line wait, since an earlier one is about to be put before it.
func (l *List) holdBack(sender string) {
	i := l.Find(func(x *Item) bool { return x.stored.From == sender && x.stored.At != afterThat })
	if i == None {
		return
	}
	x := l.Take(i)
	x.stored.At = afterThat
	l.insert(l.dueBy(afterThat-1), x)
}

package work

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// The commands of one sender wait in a line, and run in its order. The first is [Ready], and the others are
// [Behind]; see [Desk.checkLines] for the exceptions.

// HasLine reports whether a command of a sender waits in its line.
func (w *Work) HasLine(sender string) bool {
	if w.waiting == noWaiting {
		return false
	}
	return w.headOf(sender) != nil || slices.Contains(w.halted, sender)
}

func (w *Work) headOf(line string) *Item {
	return w.Find(func(x *Item) bool { return x.line == line }, Ready)
}

// LineUp puts a new command last in the line of its sender, which has one.
func (d *Desk) LineUp(x Item) { d.add(x, Behind, 0) }

// Defer begins a line with a new command, which is to run in the next wake-up.
func (d *Desk) Defer(x Item) { d.add(x, Ready, AtOnce) }

// FallInLine puts a queued command or a timer last in the line of its sender, which has one.
func (d *Desk) FallInLine(r Ref, now int64) {
	x := d.Take(r)
	if x.IsTimer() {
		d.joinOwnLine(&x, r.At, now)
	} else {
		x.line = x.Wait().Sender
	}
	d.LineUp(x)
}

// AwaitingFix returns the command whose next try comes first among those that wait for a fix, or nil.
// No timer, no schedule and no deadline comes before such a one.
func (w *Work) AwaitingFix() *Item {
	awaits := func(x *Item) bool { return x.HasFault() && !x.IsStray() && !x.NeedsNoFix() }
	return w.Find(awaits, Ready, Holder, Stalled)
}

// NeedsNoFix reports whether it has the flag [pending.NeedsNoFix].
func (x *Item) NeedsNoFix() bool { return x.Flags().Has(pending.NeedsNoFix) }

// IsLinedTimer reports whether it is a timer that was due, and waits in a line without a fault of its own.
func (x *Item) IsLinedTimer() bool { return x.timer != 0 && x.IsInLine() && !x.HasFault() }

// HasLinedTimer reports whether there is one.
func (w *Work) HasLinedTimer() bool {
	return w.Find((*Item).IsLinedTimer, Ready, Behind) != nil || w.behind.rows != nil && w.behind.rows.timers > 0
}

// Yield makes a timer due right after the next try of a command, at some time. It is then the first of
// the entity's own line, so later timers keep their order by falling in line.
func (d *Desk) Yield(timer Ref, at, now int64) {
	x := d.Take(timer)
	if x.IsTimer() {
		d.joinOwnLine(&x, timer.At, now)
	}
	d.add(x, Ready, at)
}

// joinOwnLine makes a timer that was taken a member of the entity's own line. It waits since it was due, and so
// remembers its place among the deadlines; see [Desk.resumeDeadlines].
func (d *Desk) joinOwnLine(timer *Item, due, now int64) {
	timer.line = d.key
	timer.since = due
	if due == AtOnce {
		timer.since = now
	}
}

// HastenTimers follows [Desk.Hasten] for a command to which a timer may have yielded.
func (d *Desk) HastenTimers() {
	if x := d.Find((*Item).IsLinedTimer, Ready); x != nil {
		d.Hasten(x.Ref())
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
// becomes the first of its line, unless it has passed a holder; see [Desk.checkLines].
func (d *Desk) Park(x Item, s Setback) Item {
	beginsLine := x.IsQueued() || s.AfterSteps
	switch {
	case x.IsHolder():
	case x.IsPostponed(), beginsLine && x.Course().HasBegun(): // it has left the order of its sender
		x.place = Stalled
	case beginsLine: // the queue runs on without it, and only its sender's commands wait
		x.line = x.Sender(d.key, new(x.Head()))
		x.place = Ready
		d.holdBack(x.line)
	default:
		x.line = cmp.Or(x.line, d.key) // the entity is the sender of its timers
		x.place = Ready
	}
	if s.AfterSteps {
		x.tries = triesToLongestPause
	}

	x.MarkOlderRetry()
	if x.NeedsNoFix() != s.NeedsNoFix {
		x.EditWait(func(w *pending.Wait) { w.Flags ^= pending.NeedsNoFix })
	}
	x.fault = s.Reason
	x.since = cmp.Or(x.since, s.Now)
	x.EditHead(s.Note)
	return d.pause(x, s.Now)
}

// PutOff gives a command with a fault another pause in place of its try. It returns the command as stored.
func (d *Desk) PutOff(r Ref, now int64) Item { return d.pause(d.Take(r), now) }

func (d *Desk) pause(x Item, now int64) Item {
	x.tries++
	pause := min(pauseUnit<<min(x.tries, 10), pending.LongestPause)
	return *d.At(d.add(x, x.place, now+pause.Milliseconds()))
}

// AwaitsRetry reports whether it has a fault, and may be tried again without overtaking anything.
func (x *Item) AwaitsRetry() bool { return x.HasFault() && x.place != Behind }

// pausePlaces returns those whose items may wait for a try, except for the holder.
func pausePlaces() [3]Place { return [...]Place{Ready, Stalled, Schedules} }

// PausedUntil yields the commands and schedules with a fault whose pauses end by a time. The loop must make no move.
func (w *Work) PausedUntil(by int64) iter.Seq[*Item] {
	return func(yield func(*Item) bool) {
		for _, p := range pausePlaces() {
			all := w.In(p)
			for i := 0; i < len(all) && all[i].due.At <= by; i++ {
				if all[i].HasFault() && !yield(&all[i]) {
					return
				}
			}
		}
	}
}

// EndPauses makes these due at the app's time, if that is earlier, and also a timer that has yielded to one. They keep
// their order. It reports whether it has moved any.
func (d *Desk) EndPauses(by, appTime int64) (hasMoved bool) {
	var late []*Item
	for _, p := range pausePlaces() {
		all := d.In(p)
		for i := range all {
			if x := &all[i]; appTime < x.due.At && x.due.At <= by && (x.HasFault() || x.IsLinedTimer()) {
				late = append(late, x)
			}
		}
	}
	if len(late) == 0 {
		return false
	}
	slices.SortFunc(late, func(a, b *Item) int { return a.due.compare(b.due) })

	// One move for each would take quadratic time.
	for _, x := range late {
		x.due = d.behindAll(appTime, 1)
	}
	for _, p := range pausePlaces() {
		slices.SortFunc(d.In(p), func(a, b Item) int { return a.due.compare(b.due) })
	}
	return true
}

// forgive ends the fault of a command that has run, or need not run any more.
func (x *Item) forgive() {
	if !x.HasFault() {
		return
	}
	x.fault = ""
	x.tries = 0
	x.EditHead(Setback{}.Note)
}

// advance puts the first command of a line before all others, if that waits only for one that is gone.
func (d *Desk) advance(line string) {
	if len(d.behind.items)+d.behind.rowCount() == 0 || d.headOf(line) != nil {
		return
	}
	next := d.Find(func(x *Item) bool { return x.line == line }, Behind)
	if d.behind.rowCount() > 0 {
		var row Item
		var hasRow bool
		isRead := d.read(func(t tree) { row, hasRow = t.firstOfLine(line) })
		if hasRow && (next == nil || row.due.isBefore(next.due)) {
			next = d.fetch(row)
			isRead = next != nil
		}
		if !isRead {
			d.halt(line)
			return
		}
	}
	if next != nil {
		d.addFirst(d.Take(next.Ref()), Ready, AtOnce)
	}
}

// halt keeps a line whose next command cannot be read, so that no later one overtakes that.
func (d *Desk) halt(line string) {
	if !slices.Contains(d.halted, line) {
		d.halted = append(d.halted, line)
	}
}

// HasHaltedLine reports whether the next command of some line could not be read.
func (w *Work) HasHaltedLine() bool { return len(w.halted) > 0 }

// ResumeLines tries the halted lines again.
func (d *Desk) ResumeLines() {
	for d.HasHaltedLine() {
		halted := d.halted
		d.halted = nil
		for _, line := range halted {
			d.advance(line)
		}

		// If one line has fetched the last row, the others have nothing to wait for.
		if d.behind.rows != nil {
			return
		}
	}
}

// holdBack makes the first command of a line wait, since an earlier one is about to be put before it.
func (d *Desk) holdBack(line string) {
	if x := d.headOf(line); x != nil {
		d.addFirst(d.Take(x.Ref()), Behind, 0)
	}
}

// Inputs returns the amount of the commands in the lines, by their input: "@" and the name of a producer or
// a source, or nothing for all entities. It leaves out the entity's own timers.
func (w *Work) Inputs() map[string]Amount {
	var all inputs
	if w.behind.rows != nil {
		all = slices.Clone(w.behind.rows.inputs)
	}
	for _, place := range [...][]Item{w.ready, w.behind.items} {
		for i := range place {
			all.add(&place[i], 1)
		}
	}
	byName := map[string]Amount{}
	for _, in := range all {
		byName[in.name] = in.Amount
	}
	return byName
}

// inputs are those of some commands in lines, by name.
type inputs []input

type input struct {
	name string
	Amount
}

// InputPrefix begins the sender of a command that comes from no entity.
const InputPrefix = "@"

// add counts a command with a sign.
func (all *inputs) add(x *Item, sign int) {
	if x.timer != 0 {
		return
	}
	name := ""
	if strings.HasPrefix(x.line, InputPrefix) {
		name = x.line
	}
	i, found := slices.BinarySearchFunc(*all, name, func(in input, name string) int {
		return cmp.Compare(in.name, name)
	})
	if !found {
		*all = slices.Insert(*all, i, input{name: name})
	}
	in := &(*all)[i]
	in.add(Amount{1, len(x.body)}, sign)
	if in.Count == 0 {
		*all = slices.Delete(*all, i, i+1)
	}
}

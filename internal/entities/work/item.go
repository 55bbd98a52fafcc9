package work

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Item is one thing that is pending in an entity. One that was taken out of its place still names that.
type Item struct {
	name string
	body []byte
	head []byte // stays encoded, since it travels so, and would take 256 bytes

	to    string
	timer uint64
	call  string
	since int64

	line  string // in [Ready], [Behind], [Schedules] and [Presences], and of a command without a place
	fault string
	tries uint32 // how often it was due in vain

	place     Place
	isRunning bool // of a step: it has no outcome yet
	due       Due
}

// NewCommand returns a command that has come from a sender to the entity with a key, and is to wait
// there. It has no place until a move gives it one.
func NewCommand(sender, key, name string, body []byte, head *pending.Head, now int64) Item {
	return Item{name: name, body: body, to: key, line: sender, head: head.Append(nil), since: now}
}

// Place returns where it lies, or has lain last.
func (x *Item) Place() Place { return x.place }

// Ref names it.
func (x *Item) Ref() Ref { return Ref{x.place, x.due} }

// IsNew reports whether it has never lain in a place.
func (x *Item) IsNew() bool { return x.due.Order == 0 }

// Due returns when it is due next; 0 in a place without times.
func (x *Item) Due() int64 { return x.due.At }

// IsUrgent reports whether it is due before all that have a real time.
func (x *Item) IsUrgent() bool { return x.due.At == AtOnce }

// IsTimer reports whether its place is [Timers].
func (x *Item) IsTimer() bool { return x.place == Timers }

// IsSchedule reports whether its place is [Schedules].
func (x *Item) IsSchedule() bool { return x.place == Schedules }

// IsHolder reports whether its place is [Holder].
func (x *Item) IsHolder() bool { return x.place == Holder }

// IsStep reports whether its place is [Steps].
func (x *Item) IsStep() bool { return x.place == Steps }

// IsQueued reports whether its place is [Queue].
func (x *Item) IsQueued() bool { return x.place == Queue }

// IsInLine reports whether it is [Ready] or [Behind].
func (x *Item) IsInLine() bool { return x.place == Ready || x.place == Behind }

// IsPostponed reports whether it is [Resting], [Woken] or [Stalled].
func (x *Item) IsPostponed() bool {
	return x.place == Resting || x.place == Woken || x.place == Stalled
}

// Name returns that of its type.
func (x *Item) Name() string { return x.name }

// Body returns its encoded fields.
func (x *Item) Body() []byte { return x.body }

// To returns the key to which a command goes; empty for an open call.
func (x *Item) To() string { return x.to }

// TimerNumber returns 0 unless it is or was a timer, a schedule or a presence.
func (x *Item) TimerNumber() uint64 { return x.timer }

// CallID returns the library's id of a call, also once that has its outcome; otherwise it is empty.
func (x *Item) CallID() string { return x.call }

// Since returns when the call was made, or the command began to wait.
func (x *Item) Since() int64 { return x.since }

// Restart lets its wait count from another time.
func (x *Item) Restart(now int64) { x.since = now }

// Fault says why it waits; empty if it waits only for its turn.
func (x *Item) Fault() string { return x.fault }

// HasFault reports whether it has one.
func (x *Item) HasFault() bool { return x.fault != "" }

// Line returns the name under which the coordinator and an operator know where it waits: its sender, its
// schedule, its link, or a word for its place. That of a timer and of a call is empty.
func (x *Item) Line() string {
	switch {
	case x.IsHolder():
		return pending.Holder
	case x.IsQueued():
		return pending.InQueue
	case x.IsPostponed():
		return pending.Waiter
	case x.isRunning:
		return pending.RunningStep
	case x.IsStep():
		return pending.EndedStep
	}
	return x.line
}

// ScheduleName returns the name that the program has given a schedule.
func (x *Item) ScheduleName() string { return strings.TrimPrefix(x.line, pending.SchedulePrefix) }

// Sender returns that of a command in the entity with a key, from its parsed head.
func (x *Item) Sender(key string, h *pending.Head) string {
	return cmp.Or(pending.SenderOf(x.Line(), h), key)
}

// KeepsSender reports whether its [pending.Wait] has its sender, since it is in no line.
func (x *Item) KeepsSender() bool { return x.IsHolder() || x.IsQueued() || x.IsPostponed() }

// HasBegun reports whether it is a command that was postponed or continued.
func (x *Item) HasBegun() bool { return x.KeepsSender() && x.Course().HasBegun() }

// ID returns the name by which an operator knows it.
func (x *Item) ID() string {
	if x.call != "" {
		return x.call // without parsing its head
	}
	return pending.IDOf("", x.timer, new(x.Head()))
}

// Number gives a command that waits the next number of its entity, by which an operator can name it.
// One that has begun keeps its own.
func (x *Item) Number(last *uint64) {
	if x.timer != 0 || x.call != "" {
		return
	}
	*last++
	x.EditHead(func(h *pending.Head) {
		if h.Number == 0 || !pending.CourseOf(h.Wait).HasBegun() {
			h.Number = *last
		}
	})
}

// Head returns its head. Only the library writes one, and the store notices damage.
func (x *Item) Head() pending.Head {
	h, _ := pending.ParseHead(x.head)
	return h
}

// SetHead replaces it.
func (x *Item) SetHead(h *pending.Head) { x.head = h.Append(nil) }

// EditHead changes it.
func (x *Item) EditHead(edit func(*pending.Head)) {
	h := x.Head()
	edit(&h)
	x.SetHead(&h)
}

// headContains is a quick test that spares most items the parsing of their heads.
func (x *Item) headContains(text []byte) bool { return bytes.Contains(x.head, text) }

// Wait returns what the library knows of a command that waits, or of a step.
func (x *Item) Wait() pending.Wait { return pending.ParseWait(x.Head().Wait) }

// SetWait replaces that.
func (x *Item) SetWait(w *pending.Wait) {
	x.EditHead(func(h *pending.Head) { h.Wait = w.Encode() })
}

// EditWait changes it.
func (x *Item) EditWait(edit func(*pending.Wait)) {
	x.EditHead(func(h *pending.Head) {
		w := pending.ParseWait(h.Wait)
		edit(&w)
		h.Wait = w.Encode()
	})
}

// Flags is a quick [Item.Wait] for the flags alone.
func (x *Item) Flags() pending.Flags { return pending.FlagsOf(x.Head().Wait) }

// Mark sets some of them.
func (x *Item) Mark(flags pending.Flags) { x.EditWait(func(w *pending.Wait) { w.Flags |= flags }) }

// Course is a quick [Item.Wait] for the course alone.
func (x *Item) Course() pending.Course { return pending.CourseOf(x.Head().Wait) }

// Migrate gives it the body that the present version of the app reads.
func (x *Item) Migrate(body []byte) {
	x.body = body
	x.EditHead(func(h *pending.Head) { h.Version, h.Changed = pending.NoVersion, pending.NoVersion })
}

package items

import (
	"bytes"
	"cmp"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Item is one thing that is pending in an entity. It has the layout of entity.Pending.
type Item struct{ stored pending.Stored }

// Of returns the item that some stored fields are, such as a row of a backlog.
func Of(stored pending.Stored) Item { return Item{stored} }

// Stored undoes [Of].
func (x *Item) Stored() pending.Stored { return x.stored }

// NewCommand returns a command that has come from a sender to the entity with a key, and is to wait
// there. It has no place until a move gives it one.
func NewCommand(sender, key, name string, body []byte, head *pending.Head, now int64) Item {
	return Item{pending.Stored{Name: name, Body: body, To: key, From: sender, Head: head.Append(nil), Since: now}}
}

// Due returns when the item is due next. For some places that is a time which only orders it.
func (x *Item) Due() int64 { return x.stored.At }

// IsUrgent reports whether it is due before all that have a real time.
func (x *Item) IsUrgent() bool { return x.stored.At == atOnce }

// Name returns that of its type.
func (x *Item) Name() string { return x.stored.Name }

// Body returns its encoded fields.
func (x *Item) Body() []byte { return x.stored.Body }

// To returns the key to which a command goes; empty for an open call.
func (x *Item) To() string { return x.stored.To }

// TimerNumber returns 0 unless it is or was a timer or a schedule.
func (x *Item) TimerNumber() uint64 { return x.stored.Timer }

// CallID returns the library's id of a call, also once that has its outcome; otherwise it is empty.
func (x *Item) CallID() string { return x.stored.Call }

// Since returns when the call was made, or the command began to wait.
func (x *Item) Since() int64 { return x.stored.Since }

// Restart lets its wait count from another time.
func (x *Item) Restart(now int64) { x.stored.Since = now }

// Fault says why it waits; empty if it waits only for its turn.
func (x *Item) Fault() string { return x.stored.Fault }

// HasFault reports whether it has one.
func (x *Item) HasFault() bool { return x.stored.Fault != "" }

// Line returns the name under which it waits, and under which the coordinator knows of its fault: its
// sender, its schedule, or a word for its place. That of a timer and of a call is empty.
func (x *Item) Line() string { return x.stored.From }

// Sender returns that of a command in the entity with a key, from its parsed head.
func (x *Item) Sender(key string, h *pending.Head) string {
	return cmp.Or(pending.SenderOf(x.stored.From, h), key)
}

// KeepsSender reports whether its [pending.Wait] has its sender, since it is in no line.
func (x *Item) KeepsSender() bool { return pending.KeepsSender(x.stored.From) }

// HasBegun reports whether it is a command that was postponed or continued.
func (x *Item) HasBegun() bool { return x.KeepsSender() && x.Course().HasBegun() }

// ID returns the name by which an operator knows it.
func (x *Item) ID() string {
	if x.stored.Call != "" {
		return x.stored.Call // without parsing its head
	}
	return pending.IDOf("", x.stored.Timer, new(x.Head()))
}

// Number gives a command that waits the next number of its entity, by which an operator can name it.
// One that has begun keeps its own.
func (x *Item) Number(last *uint64) {
	if x.stored.Timer != 0 || x.stored.Call != "" {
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
	h, _ := pending.ParseHead(x.stored.Head)
	return h
}

// SetHead replaces it.
func (x *Item) SetHead(h *pending.Head) { x.stored.Head = h.Append(nil) }

// EditHead changes it.
func (x *Item) EditHead(edit func(*pending.Head)) {
	h := x.Head()
	edit(&h)
	x.SetHead(&h)
}

// HeadContains is a quick test that spares most items the parsing of their heads.
func (x *Item) HeadContains(text []byte) bool { return bytes.Contains(x.stored.Head, text) }

// Wait returns what the library knows of an item of a hold.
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

// Course is a quick [Item.Wait] for the course alone.
func (x *Item) Course() pending.Course { return pending.CourseOf(x.Head().Wait) }

// Migrate gives it the body that the present version of the app reads.
func (x *Item) Migrate(body []byte) {
	x.stored.Body = body
	x.EditHead(func(h *pending.Head) { h.Version, h.Changed = pending.NoVersion, pending.NoVersion })
}

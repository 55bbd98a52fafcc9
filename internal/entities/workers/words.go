package workers

import (
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/vnode"
)

// Kind is the kind of a [Word]. The numbers are sent.
type Kind uint8

// The words of a crew, and from Running to Stored those of a desk.
const (
	Ask     Kind = iota + 1 // opens a link
	Begin                   // make this attempt
	Cancel                  // end its context
	Deliver                 // hold its outcome back no longer

	Running  // this attempt is from an earlier link
	Hello    // those were all, and these are the slots
	Leaving  // there are no slots any more
	Refused  // the function was not called
	Failed   // the call needs another attempt
	Returned // the slot is free, and the member has an outcome for the entity
	Stored   // that is durable

	Vouch // of a crew again: this attempt is still the only one of its call; see [Task].SoleOn

	Missed // of a desk again: this attempt has missed its heartbeat, and goes on; a crew may ignore that

	Lost // is never sent: a crew says it in place of a member that was absent for too long
)

// Word is what one side of a link tells the other.
type Word struct {
	Kind    Kind           `cbor:"1,keyasint"`
	Ticket  Ticket         `cbor:"2,keyasint,omitzero"`
	Task    Task           `cbor:"3,keyasint,omitzero"`  // with Begin and Running
	Age     time.Duration  `cbor:"4,keyasint,omitempty"` // with Running
	Slots   map[string]int `cbor:"5,keyasint,omitempty"` // with Hello, by type
	Failure *errkind.Error `cbor:"6,keyasint,omitempty"` // with Failed; with Returned, a final one
	Pause   time.Duration  `cbor:"7,keyasint,omitempty"` // with Failed, if the error names one
	Bytes   int            `cbor:"8,keyasint,omitempty"` // with Returned: of the result
	Final   bool           `cbor:"9,keyasint,omitempty"` // with Failed; see [Task].Overlaps

	Reported bool `cbor:"10,keyasint,omitempty"` // with Failed: it may have left a draft in its entity

	// Results is set with a Hello to a crew of another version of the app. It has the [ResultSince] that
	// version for each type with slots, unless that is empty.
	Results map[string]string `cbor:"11,keyasint,omitempty"`
	Leaves  bool              `cbor:"12,keyasint,omitempty"` // with Hello and Lost: the member is closing
	IsOver  bool              `cbor:"-"`                     // with Lost: the member is back without the attempt
}

// Ticket names an attempt, in all terms.
type Ticket struct {
	Term   uint64 `cbor:"1,keyasint"`
	Number uint64 `cbor:"2,keyasint"`
}

// Task is what a member must know to make an attempt, and to name it to the next term.
type Task struct {
	Type    string        `cbor:"1,keyasint"`
	Key     string        `cbor:"2,keyasint"`
	Call    uuid.UUID     `cbor:"3,keyasint"`
	Group   string        `cbor:"4,keyasint,omitempty"` // that the request names
	Since   int64         `cbor:"5,keyasint"`           // when the call was made, in milliseconds since 1970
	StopAt  int64         `cbor:"6,keyasint,omitempty"` // the deadline of its step, likewise
	Step    bool          `cbor:"7,keyasint,omitempty"` // a command waits for the call
	Number  uint32        `cbor:"8,keyasint"`           // of the attempt, from 1
	Timeout time.Duration `cbor:"9,keyasint"`
	Report  uint32        `cbor:"10,keyasint,omitempty"` // the newest on its progress that the coordinator knows
	Request *Request      `cbor:"11,keyasint,omitempty"` // nil if the member is to read it from the entity
	Holds   bool          `cbor:"12,keyasint,omitempty"` // its outcome waits for Deliver

	// See [Task.TimeLeft] for these two.
	BeginBy time.Duration `cbor:"13,keyasint"` // on the member's clock
	Insists bool          `cbor:"14,keyasint,omitempty"`

	// Overlaps says that a lost attempt of the call may still run, and that an undoing may follow a final
	// error. So the member leaves such an error to the coordinator, which waits.
	Overlaps bool `cbor:"15,keyasint,omitempty"`

	// SoleOn is the last link whose crew knew that no other attempt of the call could run; zero if none did.
	SoleOn LinkID `cbor:"16,keyasint,omitzero"`

	// Inherited says that an earlier coordinator may have made an attempt that Number does not count.
	Inherited bool `cbor:"17,keyasint,omitempty"`

	SeenAs string `cbor:"18,keyasint,omitempty"` // the id that the function gets, if that is not Call
}

// Request is what the function of a call gets.
type Request struct {
	ID      string `cbor:"1,keyasint"`
	Body    []byte `cbor:"2,keyasint"`
	Trace   []byte `cbor:"3,keyasint,omitempty"`
	Follows uint64 `cbor:"4,keyasint,omitempty"` // the draft that the entity has
}

// BeginWithin is the time that a task has to reach its function.
const BeginWithin = 2 * time.Second

// TimeLeft returns the time-out of a function that begins now; 0 if it must not begin.
//
// A member that was frozen may find a task whose call was undone long ago. So no attempt outlasts
// BeginWithin and its Timeout, counted from its Begin. A late one is refused. If the crew then insists,
// the delay is taken from its time-out, so that calls also get through a slow link.
func (t *Task) TimeLeft(now time.Duration) time.Duration {
	delay := max(now-t.BeginBy, 0)
	if delay > 0 && !t.Insists {
		return 0
	}
	return max(t.Timeout-delay, 0)
}

// size estimates the bytes of a word.
func (w *Word) size() int {
	n := 128 + len(w.Task.Type) + len(w.Task.Key) + len(w.Task.Group) + len(w.Task.SeenAs)
	if r := w.Task.Request; r != nil {
		n += len(r.ID) + len(r.Body) + len(r.Trace)
	}
	if w.Failure != nil {
		n += len(w.Failure.Text)
	}
	return n
}

// Packet is one message on a link. It may be lost, repeated or late.
type Packet struct {
	To     vnode.Member  `cbor:"-"`
	For    uuid.UUID     `cbor:"1,keyasint"` // the incarnation of To
	ToCrew bool          `cbor:"2,keyasint,omitempty"`
	Link   LinkID        `cbor:"3,keyasint"`
	Clock  time.Duration `cbor:"4,keyasint"`           // of the sender
	Heard  uint64        `cbor:"5,keyasint,omitempty"` // the number of the receiver's words that have arrived
	Before uint64        `cbor:"6,keyasint,omitempty"` // the number of the sender's words before these
	Words  []Word        `cbor:"7,keyasint,omitempty"`
}

// Encode returns the bytes of the packet.
func (p *Packet) Encode() []byte {
	data, _ := cbor.Marshal(p) // none of its types can fail
	return data
}

// Decode undoes [Packet.Encode].
func Decode(data []byte) (*Packet, error) {
	mode, err := cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode() // keys and errors may have any bytes
	if err != nil {
		return nil, err
	}
	p := new(Packet)
	return p, mode.Unmarshal(data, p)
}

package pending

import (
	"encoding/binary"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// A command that waits for steps holds its entity. The command, its steps and the commands that
// queue behind it are all pending items, so they are stored, moved and migrated like timers.

// The field From of these items. No key equals one, since a key has a slash.
const (
	Holder      = "holder"
	InQueue     = "queue"
	RunningStep = "step"
	EndedStep   = "result" // a sleep is one from its start, with an end that may lie ahead
)

// The names of the steps that have no type.
const (
	SleepName = "a sleep"
	ValueName = "a value" // of entity.Remember; the body is the name of its type
)

// Wait is the [Head].Wait of an item of a hold.
//
// Its bytes are the numbers as varints, and then the texts, each after its length, in the order of
// the methods numbers and texts. A failure follows as in a [Head], if there is an interruption. A
// later release may add fields after a failure, which it then writes even if that is empty.
type Wait struct {
	// Until is a time in milliseconds since 1970. Of a step: when it has ended, or will if it is a
	// sleep. Of a holder: when its next warning is due.
	Until int64
	// Fields has a digest of 4 bytes for each field in the type of a step, as the release that started
	// it had that.
	Fields string
	Flags  Flags

	// These are set in a holder and in a queued command.

	Sender string // as the field From of any other command has it
	Claim  string // under which a caller gets the answer; see package receipt

	// These are set only in a holder.

	Release  uint64 // digest of the program that has run it last
	Version  Stamp  // of that program
	Reserved string // the timers and call ids that its runs have drawn, encoded
	Probes   string // digests of the probes that it has passed on, 8 bytes each
	ProbeAt  int64  // when it sends a probe of its own, since it has dropped others; 0 if it has not

	// Interruption is why it was interrupted; nil if it was not.
	Interruption *errkind.Error

	// These are set in a holder that is the run of a schedule; see entity.Turn.Due.

	Due    int64
	Missed int64
	Zone   string
}

// Flags are those of a holder, except for the last. The numbers are stored.
type Flags uint64

// The flags.
const (
	Returned Flags = 1 << iota // its method has returned, and only its last steps are left
	Warned                     // the coordinator was told that it takes long
	Owed                       // it was interrupted, and no step has failed for that yet
	Detained                   // of a timer that a run of the holder has cancelled: it must not leave
)

// ParseWait reads [Head].Wait. Only Encode writes it, and the store notices damage.
func ParseWait(encoded string) (w Wait) {
	if encoded == "" {
		return w
	}
	r := varint.NewReader([]byte(encoded))
	w.Until, w.ProbeAt = int64(r.Uint()), int64(r.Uint())
	w.Flags, w.Release, w.Version = Flags(r.Uint()), r.Uint(), Stamp(r.Uint())
	w.Due, w.Missed = int64(r.Uint()), int64(r.Uint())
	for _, text := range w.texts() {
		*text = string(r.Text())
	}
	if r.Len() > 0 {
		w.Interruption = readFailure(&r)
	}
	return w
}

func (w *Wait) numbers() [7]uint64 {
	return [...]uint64{
		uint64(w.Until), uint64(w.ProbeAt), uint64(w.Flags), w.Release, uint64(w.Version),
		uint64(w.Due), uint64(w.Missed),
	}
}

func (w *Wait) texts() [6]*string {
	return [...]*string{&w.Sender, &w.Claim, &w.Reserved, &w.Probes, &w.Zone, &w.Fields}
}

// Encode returns the value for [Head].Wait.
func (w Wait) Encode() string {
	data := make([]byte, 0, 128)
	for _, n := range w.numbers() {
		data = binary.AppendUvarint(data, n)
	}
	for _, text := range w.texts() {
		data = varint.AppendText(data, *text)
	}
	if w.Interruption != nil {
		data = appendFailure(data, w.Interruption)
	}
	return string(data)
}

// IsStep reports whether the field From of an item is that of a step.
func IsStep(from string) bool { return from == RunningStep || from == EndedStep }

// SenderOf returns the sender of a command, from the field From and the head of its item.
func SenderOf(from string, h *Head) string {
	if from == Holder || from == InQueue {
		return ParseWait(h.Wait).Sender
	}
	return from
}

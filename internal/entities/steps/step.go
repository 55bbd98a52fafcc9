package steps

import (
	"cmp"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Sort says what a step waits for. The numbers are stored; see [Encode].
type Sort uint8

// The sorts of steps.
const (
	Request Sort = iota // a command or a question to an entity
	Call
	Sleep
	Value   // of entity.Remember
	Skipped // stands for steps that have failed without a start, after a limit or an abort
)

// Step is one piece of work of a command.
type Step struct {
	Sort    Sort
	Running bool   // it is a request or a call without an outcome
	To      string // the key of a request's receiver
	Name    string // of its type
	Body    []byte
	Call    string // the library's id of a call that has begun

	Since  int64  // when it has begun, in milliseconds since 1970
	Until  int64  // when it has ended, or will if it is a sleep
	Fields string // see [pending.Wait]
	Claims string // the same
	Flags  pending.Flags
	StopAt int64          // its deadline, or 0. Until the step begins, Since is 0, and so this is its time limit.
	Cutoff *errkind.Error // why its deadline or a race has stopped it; nil if neither has
	Head   pending.Head   // with its outcome; the six fields above replace Head.Wait

	// Encode encodes the result that a test gives. It is set only in a new step that has a result.
	Encode func(given any) ([]byte, error)

	// These are set only in a new step.

	ordinal      int // see [Handle]
	word         word
	needsOutcome bool // no Wait follows it, but it is taken back if it succeeds
}

// Hold is what is stored of a command that waits.
type Hold struct {
	pending.Wait
	Since int64  // the time of its first run
	Steps []Step // in the order of their starts
}

// ParseHead sets what the head of a stored step says.
func (x *Step) ParseHead(data []byte) {
	x.Head, _ = pending.ParseHead(data) // only EncodeHead writes it, and the store notices damage
	w := pending.ParseWait(x.Head.Wait)
	x.Until = w.Until
	x.Fields = w.Fields
	x.Claims = w.Claims
	x.Flags = w.Flags
	x.StopAt = w.StopAt
	x.Cutoff = w.Interruption
	x.Head.Wait = ""
}

// EncodeHead returns the head with which a step is stored.
func (x *Step) EncodeHead() []byte {
	head := x.Head
	head.Wait = pending.Wait{
		Until: x.Until, Fields: x.Fields, Flags: x.Flags, StopAt: x.StopAt, Interruption: x.Cutoff, Claims: x.Claims,
	}.Encode()
	return head.Append(nil)
}

// String names the step.
func (x *Step) String() string {
	switch x.Sort {
	case Request:
		if x.Name == pending.LandingName || x.Name == pending.ReservationName {
			return fmt.Sprintf("%s in %.200q", x.Name, x.To)
		}
		return fmt.Sprintf("the step %s to %.200q", x.Name, x.To)
	case Call:
		return "the call " + x.Name
	case Value:
		return fmt.Sprintf("entity.Remember for the type %s", x.Body)
	}
	return x.Name
}

// id returns what the function of a call gets; empty for a call that has not begun, and for any other step.
func (x *Step) id() string { return cmp.Or(x.Head.ID, x.Call) }

// isOutside reports whether the step can have an effect beyond its entity.
func (x *Step) isOutside() bool { return x.Sort == Request || x.Sort == Call }

func (x *Step) takesTime() bool { return x.isOutside() || x.Sort == Sleep }
func (x *Step) hasFailed() bool { return x.Head.Failure != nil }

// isSetback reports whether the step has failed, and no other has won in its place.
func (x *Step) isSetback() bool { return x.hasFailed() && !x.Flags.Has(pending.Lost) }

// hasFailedInVain reports whether the step is a setback that is not known to have done its work.
func (x *Step) hasFailedInVain() bool { return x.isSetback() && !x.Flags.Has(pending.Counted) }

// isForward reports whether a limit, an interruption or an abort may fail the step.
func (x *Step) isForward() bool { return x.takesTime() && !x.Flags.Has(pending.Compensates) }

// isLike reports whether two steps have the same receiver and type.
func (x *Step) isLike(y *Step) bool { return x.Sort == y.Sort && x.Name == y.Name && x.To == y.To }

func (x *Step) equals(y *Step) bool { return x.isLike(y) && codec.EqualWithoutZones(x.Body, y.Body) }

// identity returns the bytes that tell the step from others that are like it; see [codec.WithoutZones].
func (x *Step) identity() []byte { return codec.WithoutZones(x.Body) }

// Target returns a digest of a receiver and a type. A call has no receiver.
func Target(to, name string) uint64 { return xxh3.HashString(to + " " + name) }

func (x *Step) target() uint64 { return Target(x.To, x.Name) }

// fail ends the step with an error.
func (x *Step) fail(why *errkind.Error, now int64) {
	x.Running = false
	x.Head.Form = pending.Failure
	x.Head.Failure = why
	x.Head.Result = ""
	x.Until = now
}

// first returns the first step that matches; nil if none does.
func first(all []Step, matches func(*Step) bool) *Step {
	for i := range all {
		if matches(&all[i]) {
			return &all[i]
		}
	}
	return nil
}

func has(all []Step, matches func(*Step) bool) bool { return first(all, matches) != nil }

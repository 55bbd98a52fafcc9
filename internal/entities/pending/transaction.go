package pending

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// A transaction is a command with the method Atomic, its root, with all steps that follow from it. Their receivers
// are its participants. This file has what travels between them; entity/hold_atomic.go has the picture.

// The names of the steps that a root starts for the library. No method sees them.
const (
	LandingName     = "a landing"     // commits the draft of a participant
	ReservationName = "a reservation" // holds the entity for which the last try has waited in vain
)

// Drafted is the field From of an item that stands for a draft.
const Drafted = "draft"

// The flags of a transaction.
const (
	withTransaction Flags = 1 << (34 + iota) // only in the bytes

	Joins     // of a step, and of its command in the receiver: it belongs to a transaction
	Branches  // of such a command: other steps of its transaction may run beside it
	Writes    // of one that is queued: it cannot share the entity with readers
	OwnSteps  // of a holder: its steps are landings or reservations
	Committed // of a holder: only its reply is left to give, once its landings have ended
	Enclosed  // of a probe: it has entered a root through the step of a plain command
	Limited   // of a joiner: its step has a time limit, or one that waits for it
)

// Retreat says why a holder gives its transaction up. A higher value replaces a lower one. The numbers are stored.
type Retreat uint64

// The reasons.
const (
	Restarts Retreat = iota + 1 // it has lost a cycle, and begins anew
	Stalled                     // it has kept others waiting, and begins anew once it has a reservation
	Stopped                     // it was aborted or withdrawn
	Dropped                     // by an operator
	Faulted                     // one of its methods has a fault
)

// Try names one attempt of a transaction. A draft belongs to one try.
type Try struct {
	ID     uint64 // the same in all tries
	Number uint64 // counts the earlier ones
}

// Mark returns the bytes with which each encoded [Transaction] of the try begins.
func (t Try) Mark() []byte {
	return binary.AppendUvarint(binary.LittleEndian.AppendUint64(make([]byte, 0, 64), t.ID), t.Number)
}

// Transaction is [Wait].Transaction. Its bytes are the mark of its try, and then the other fields in their order:
// numbers as varints, and texts and lists after their lengths.
type Transaction struct {
	Try

	Root    string // the key of the entity that decides
	Command string // the name of the atomic command there
	Born    int64  // when the first try has begun; a cycle loses its youngest transaction
	Stalls  uint64 // counts the tries that have ended as [Stalled]
	Faults  uint64 // and those that have ended as [Faulted]
	Overdue uint64 // digest of a key for which a reservation has timed out; 0 for none

	// IsNested says that the root is itself the step of a plain command.
	IsNested bool

	// These are set only in a step, and Dead also in a landing.

	Scope   uint64   // see [Claim]
	Senders []uint64 // digests of the keys whose commands wait for the step
	Dead    []uint64 // the scopes that are known to be rolled back
}

// DigestOf returns that of a key, for a [Transaction].
func DigestOf(key string) uint64 { return xxh3.HashString(key) }

// Shares reports whether its steps that only read may hold an entity together with others. A transaction that has
// begun anew shares nothing, since it may have lost by writing what it had read.
func (t *Transaction) Shares() bool { return t.Number == 0 }

// WaitsIn reports whether the command in the entity with a key waits for the step.
func (t *Transaction) WaitsIn(key string) bool { return slices.Contains(t.Senders, DigestOf(key)) }

// Encode returns the value for [Wait].Transaction.
func (t *Transaction) Encode() string {
	w := varint.Writer{Buf: t.Mark()}
	w.Str(t.Root)
	w.Str(t.Command)
	for _, n := range [...]uint64{uint64(t.Born), t.Stalls, t.Faults, t.Overdue, bitOf(t.IsNested), t.Scope} {
		w.Uint(n)
	}
	for _, list := range [...][]uint64{t.Senders, t.Dead} {
		w.Uint(uint64(len(list)))
		for _, n := range list {
			w.Uint(n)
		}
	}
	return string(w.Buf)
}

// ParseTransaction undoes [Transaction.Encode]. It returns the zero value for the empty text.
func ParseTransaction(encoded string) (t Transaction) {
	const idBytes = 8
	if len(encoded) < idBytes {
		return t
	}
	r := varint.NewStringReader(encoded)
	t.Try = Try{ID: binary.LittleEndian.Uint64(r.Bytes(idBytes)), Number: r.Uint()}
	t.Root = r.Part()
	t.Command = r.Part()
	t.Born = int64(r.Uint())
	t.Stalls = r.Uint()
	t.Faults = r.Uint()
	t.Overdue = r.Uint()
	t.IsNested = r.Uint() != 0
	t.Scope = r.Uint()
	for _, list := range [...]*[]uint64{&t.Senders, &t.Dead} {
		for range r.Count(1) {
			*list = append(*list, r.Uint())
		}
	}
	return t
}

// RootScope is that of the steps which the root itself starts.
const RootScope = 1

// Claim says that a transaction holds an entity. The end of a step brings the claims of all steps below it, so the
// root learns of every draft.
//
// Changes that can only be rolled back together have one scope: the steps of one participant have the id of its own
// step, and a step in a race has its own id.
type Claim struct {
	Key   string
	Scope uint64 // of the changes that the step has made there; 0 if it has only read
	Base  uint64 // the scope of the changes that it has seen there; 0 for none

	IsDead bool // it is rolled back, although the transaction goes on

	// Waits says instead that the step was still queued there, when its transaction was [Stalled].
	Waits  bool
	StopAt int64 // the first deadline on the way to such a step; 0 for none
}

// Lands reports whether the entity changes if the transaction commits.
func (c Claim) Lands() bool { return c.Scope != 0 && !c.IsDead }

// The bits of a claim.
const (
	claimIsDead = 1 << iota
	claimWaits
)

// EncodeClaims returns the value for [Wait].Claims. Each has its key after its length, and then its scope, base, bits
// and deadline as varints.
func EncodeClaims(all []Claim) string {
	var w varint.Writer
	for _, c := range all {
		w.Str(c.Key)
		w.Uint(c.Scope)
		w.Uint(c.Base)
		w.Uint(bitOf(c.IsDead)*claimIsDead | bitOf(c.Waits)*claimWaits)
		w.Uint(uint64(c.StopAt))
	}
	return string(w.Buf)
}

// ParseClaims undoes [EncodeClaims].
func ParseClaims(encoded string) (all []Claim) {
	for r := varint.NewStringReader(encoded); r.Len() > 0 && !r.Failed(); {
		c := Claim{Key: r.Part(), Scope: r.Uint(), Base: r.Uint()}
		bits := r.Uint()
		c.IsDead = bits&claimIsDead != 0
		c.Waits = bits&claimWaits != 0
		c.StopAt = int64(r.Uint())
		all = append(all, c)
	}
	return all
}

func bitOf(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

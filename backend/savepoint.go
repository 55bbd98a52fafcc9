package backend

import (
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// Errors of savepoints.
var (
	ErrPinName = errors.New(
		"a pin's name is 1 to 64 of a-z, A-Z, 0-9, '.', '_' and '-', and begins with a letter or a digit",
	)
	ErrPinTaken = errors.New("there is a pin of this name: drop it first, or take another name")
	ErrNoPin    = errors.New("no such pin")
	ErrPins     = fmt.Errorf("a store has at most %d pins: drop one first", layout.MaxPins)
	ErrUnsealed = errors.New("no epoch is sealed yet")
)

// Pin is a savepoint. It keeps a record, and the segments that it names, from garbage collection, also when the floor
// rises above the record. It is durable and in force from the first record that holds it until the first later one
// that does not.
type Pin struct {
	Name   string
	Seq    uint64 // sequence number of the kept record
	Digest Digest // digest of the kept record's object
	Epoch  vnode.Epoch

	// Until is the time at which a savepoint expires that Sheaf has made by itself; 0 for any other. A
	// savepoint that expires goes sooner if it holds erasing back, if the disk is full, or if one of yours
	// needs its place.
	Until vnode.Millis `json:",omitempty"`
	// Incomplete says that a savepoint that Sheaf has made lacks the last replies of the program before it.
	// That program did not close, so only its write-ahead log had them. The store itself has kept them.
	Incomplete bool `json:",omitempty"`
}

// Digest is a SHA-256.
type Digest [32]byte

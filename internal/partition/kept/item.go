// Package kept holds the work of a vnode that has failed while nobody listened: no caller, no output of dead
// letters and no hook (I33).
//
// After a fault, such as a panic, the work waits for a fix. The later events of its key line up behind it, and so
// does the key's timer. After a refusal it becomes a dead letter, for which nothing waits.
//
// Each [Item] is an entry of the vnode's deltas, beside the receipts. So captures, notes of the journal, moves and
// backups carry it together with the state of its key. An item that has ended leaves a tombstone, as a key does.
//
//	key    hash of the item's key, and its serial; 8 bytes each, little-endian
//	value  CBOR; see stored
//
// The package needs none of the app's types, so the vnode and the command sheaf read items in the same way.
package kept

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// Sort says what an [Item] is.
type Sort uint8

// The sorts of items. Their numbers are stored.
const (
	Event  Sort = iota + 1 // an event that waits
	Timer                  // the timer of a key whose work waits
	Letter                 // a dead letter
	Count                  // the number of the letters that were not kept
)

// Fault says how the last try of waiting work has failed.
type Fault uint8

// The faults. Their numbers are stored.
const (
	Untried  Fault = iota // it only waits behind other work of its key
	Panicked              // or it could not run at all
	TimedOut
	Unfit // it would leave a state that cannot be stored
)

// ID tells an item from all others of its store.
type ID struct {
	Hash   uint64 // of its key; without a key, any that belongs to its vnode
	Serial uint64 // rises with the time; see [FirstSerial]
}

// FirstSerial returns the lowest serial of the items that a vnode keeps once it knows a record of the ledger.
func FirstSerial(record uint64) uint64 { return record << 24 }

func (id ID) String() string { return fmt.Sprintf("%x-%x", id.Hash, id.Serial) }

// ParseID undoes [ID.String], and returns false for any other text.
func ParseID(text string) (id ID, isID bool) {
	_, err := fmt.Sscanf(text, "%x-%x", &id.Hash, &id.Serial)
	return id, err == nil && id.String() == text
}

// Item is an event, a timer, a letter or a count. Its times are milliseconds since 1970.
type Item struct {
	ID
	Sort   Sort
	Fault  Fault
	HasKey bool // false for a count, and for the letter of a record whose key is unknown or not usable
	Orphan bool // of a letter: its key had no state, or has lost it since
	Ending bool // it came while the last timers ran, after the end of all sources

	Version    int32  // of the app that has kept it
	Key        string // encoded
	Origin     string // the source or producer; empty for a timer
	Type       string // of the command of an entity; empty in a stream app
	Generation uint64 // of a plain producer
	Position   uint64 // at the origin
	Count      uint64 // of a count

	Since     int64 // when it was kept
	Watermark int64 // the app's time then; 0 if that had not begun
	At        int64 // of a timer

	Value  string // an event in the app's codec, or a letter as a message of the output of dead letters
	Line   string // the same as a dead letter in JSON, for sheaf send; only the first waiting events have it
	Reason string // empty if it is Untried

	born, mark uint64 // of the first capture that holds the item, and of the first that holds it as it is
	hasEnded   bool
	next       *Item // the following event of its line
}

// overhead is about the memory of an item and its line, besides their texts.
const overhead = 340

// size returns what an item counts for towards the bounds.
func (x *Item) size() int {
	return overhead + len(x.Key) + len(x.Origin) + len(x.Value) + len(x.Line) + len(x.Reason)
}

// Waits reports whether an item is work that waits.
func (x *Item) Waits() bool { return x.Sort == Event || x.Sort == Timer }

// stored is the value of an entry. Its texts are bytes, since they need not be UTF-8.
type stored struct {
	Sort       Sort   `cbor:"1,keyasint"`
	Key        []byte `cbor:"2,keyasint,omitempty"`
	HasKey     bool   `cbor:"3,keyasint,omitempty"`
	Origin     []byte `cbor:"4,keyasint,omitempty"`
	Generation uint64 `cbor:"5,keyasint,omitempty"`
	Position   uint64 `cbor:"6,keyasint,omitempty"`
	Since      int64  `cbor:"7,keyasint,omitempty"`
	Watermark  int64  `cbor:"8,keyasint,omitempty"`
	At         int64  `cbor:"9,keyasint,omitempty"`
	Ending     bool   `cbor:"10,keyasint,omitempty"`
	Value      []byte `cbor:"11,keyasint,omitempty"`
	Line       []byte `cbor:"12,keyasint,omitempty"`
	Fault      Fault  `cbor:"13,keyasint,omitempty"`
	Reason     []byte `cbor:"14,keyasint,omitempty"`
	Version    int32  `cbor:"15,keyasint,omitempty"`
	Type       []byte `cbor:"16,keyasint,omitempty"`
	Count      uint64 `cbor:"17,keyasint,omitempty"`
	Orphan     bool   `cbor:"18,keyasint,omitempty"`
}

var values = codec.New[stored]() //nolint:gochecknoglobals // immutable

const keyLen = 16

var errMalformed = errors.New("malformed entry of kept work")

func (id ID) appendKey(to []byte) []byte {
	to = binary.LittleEndian.AppendUint64(to, id.Hash)
	return binary.LittleEndian.AppendUint64(to, id.Serial)
}

func readID(key []byte) (ID, error) {
	if len(key) != keyLen {
		return ID{}, errMalformed
	}
	return ID{Hash: binary.LittleEndian.Uint64(key), Serial: binary.LittleEndian.Uint64(key[8:])}, nil
}

func (x *Item) appendValue(to []byte) []byte {
	to, err := values.Append(to, &stored{
		Sort: x.Sort, Key: []byte(x.Key), HasKey: x.HasKey, Orphan: x.Orphan,
		Origin: []byte(x.Origin), Generation: x.Generation, Position: x.Position, Type: []byte(x.Type),
		Since: x.Since, Watermark: x.Watermark, At: x.At, Ending: x.Ending,
		Value: []byte(x.Value), Line: []byte(x.Line), Version: x.Version,
		Fault: x.Fault, Reason: []byte(x.Reason), Count: x.Count,
	})
	if err != nil {
		panic(err) // the codec takes all numbers and bytes
	}
	return to
}

// Read returns the item in an entry that is no tombstone.
func Read(key, value []byte) (*Item, error) {
	id, err := readID(key)
	if err != nil {
		return nil, err
	}
	var s stored
	if err := values.Decode(value, &s); err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	if s.Sort < Event || s.Sort > Count {
		return nil, errMalformed
	}
	return &Item{
		ID: id, Sort: s.Sort, Key: string(s.Key), HasKey: s.HasKey, Orphan: s.Orphan,
		Origin: string(s.Origin), Generation: s.Generation, Position: s.Position, Type: string(s.Type),
		Since: s.Since, Watermark: s.Watermark, At: s.At, Ending: s.Ending,
		Value: string(s.Value), Line: string(s.Line), Version: s.Version,
		Fault: s.Fault, Reason: string(s.Reason), Count: s.Count,
	}, nil
}

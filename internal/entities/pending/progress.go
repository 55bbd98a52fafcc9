package pending

import (
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// Progress is what an entity stores of the tries of a call. The entity sets Stopped
// and Reporter, and the coordinator's reports set the rest.
type Progress struct {
	Stopped bool `cbor:"1,keyasint,omitempty"` // no further try begins

	Report uint32 `cbor:"2,keyasint,omitempty"` // counts the reports, so that a late one is ignored
	At     int64  `cbor:"3,keyasint,omitempty"` // of the report, in milliseconds since 1970
	Tries  uint32 `cbor:"4,keyasint,omitempty"` // that have begun
	// Unfinished is the number of tries in a row whose start was reported, but not their end.
	Unfinished uint8          `cbor:"5,keyasint,omitempty"`
	Pause      time.Duration  `cbor:"6,keyasint,omitempty"` // from At, in which no try begins
	Failure    *errkind.Error `cbor:"7,keyasint,omitempty"` // of the last try that has failed
	// Aside says that the call has waited in a program that does not know it.
	Aside bool `cbor:"8,keyasint,omitempty"`

	Reporter Reporter `cbor:"9,keyasint,omitzero"`
	// Aborted says of a stopped call that the context of its try ends.
	Aborted bool `cbor:"10,keyasint,omitempty"`

	Lived uint32 `cbor:"11,keyasint,omitempty"` // the most seconds that an unfinished try has lasted
	Runs  bool   `cbor:"12,keyasint,omitempty"` // the last of these began with this report
}

// ParseProgress reads [Head].Progress.
func ParseProgress(encoded string) Progress {
	if encoded == "" {
		return Progress{}
	}
	var p Progress
	_ = cbor.Unmarshal([]byte(encoded), &p) // only Encode writes it, and the store notices damage
	return p
}

// Encode returns the value for [Head].Progress.
func (p Progress) Encode() string {
	data, _ := cbor.Marshal(p) // none of its types can fail
	return string(data)
}

// Next returns the earliest time of the next try.
func (p Progress) Next() time.Time { return time.UnixMilli(p.At).Add(p.Pause) }

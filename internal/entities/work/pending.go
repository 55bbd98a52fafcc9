package work

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"
)

// Pending is the field of an entity's state that has its [Work]. It encodes itself: as bytes, or as the list
// of an earlier release until a turn has converted that.
type Pending struct {
	work *Work // nil if nothing is pending
}

// Of returns the work in a field. An older list is converted for each call, and the field stays as it is.
func Of(p Pending) *Work {
	switch {
	case p.work == nil:
		return noWork
	case p.work.older != nil:
		return p.work.older.convert()
	}
	return p.work
}

// Len returns how many timers, schedules, calls, presences, waiting commands, steps and drafts the entity has.
func (p Pending) Len() int {
	w := Of(p)
	n := w.Len() - len(w.queue) + w.queued.Count
	if w.HasReview() {
		n--
	}
	return n
}

// String lists what the state has, for debugging.
func (p Pending) String() string { return fmt.Sprintf("%+v", List("", p)) }

// IsZero reports whether nothing is pending.
func (p Pending) IsZero() bool { return p.work == nil }

// Equal reports whether two fields are stored alike.
func (p Pending) Equal(other Pending) bool {
	a, errA := p.MarshalCBOR()
	b, errB := other.MarshalCBOR()
	return errA == nil && errB == nil && bytes.Equal(a, b)
}

// AppendFlat implements codec.Flat.
func (p Pending) AppendFlat(dst []byte) (_ []byte, isFlat bool) {
	switch {
	case p.work == nil:
		return dst, true
	case p.work.older != nil:
		return dst, false
	}
	return p.work.append(dst), true
}

// MarshalBinary implements [encoding.BinaryMarshaler], for a codec that knows neither CBOR nor JSON.
func (p Pending) MarshalBinary() ([]byte, error) {
	flat, isFlat := p.AppendFlat(nil)
	if !isFlat {
		return nil, errors.New("the pending work of an earlier release can only be stored as CBOR or JSON")
	}
	return flat, nil
}

// UnmarshalBinary implements [encoding.BinaryUnmarshaler], and codec.Flat.
func (p *Pending) UnmarshalBinary(flat []byte) (err error) {
	p.work = nil
	if len(flat) > 0 {
		p.work, err = decode(flat)
	}
	return err
}

// MarshalCBOR implements [cbor.Marshaler].
func (p Pending) MarshalCBOR() ([]byte, error) {
	if flat, isFlat := p.AppendFlat([]byte{}); isFlat {
		return cbor.Marshal(flat)
	}
	return listCodec.Append(nil, p.work.older)
}

// UnmarshalCBOR implements [cbor.Unmarshaler].
func (p *Pending) UnmarshalCBOR(data []byte) error {
	const majorBits, byteString = 5, 2
	if len(data) > 0 && data[0]>>majorBits == byteString {
		return p.unmarshalFlat(data, cbor.Unmarshal)
	}
	return p.unmarshalList(data, func(data []byte, list *olderList) error { return listCodec.Decode(data, list) })
}

// MarshalJSON implements [json.Marshaler].
func (p Pending) MarshalJSON() ([]byte, error) {
	if flat, isFlat := p.AppendFlat(nil); isFlat {
		return json.Marshal(flat)
	}
	return json.Marshal(p.work.older)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (p *Pending) UnmarshalJSON(data []byte) error {
	if bytes.HasPrefix(data, []byte(`"`)) {
		return p.unmarshalFlat(data, json.Unmarshal)
	}
	return p.unmarshalList(data, func(data []byte, list *olderList) error { return json.Unmarshal(data, list) })
}

func (p *Pending) unmarshalFlat(data []byte, unmarshal func([]byte, any) error) error {
	var flat []byte
	if err := unmarshal(data, &flat); err != nil {
		return err
	}
	return p.UnmarshalBinary(flat)
}

// Rewrite calls a function that may change the body and the head of each item in the state, and in its drafts.
func Rewrite(p Pending, change func(*Item) error) error {
	if p.work == nil {
		return nil
	}
	if p.work.older != nil {
		return p.work.older.rewrite(change)
	}
	for x := range p.work.All() {
		before := *x
		if err := change(x); err != nil {
			return err
		}
		if x.IsQueued() {
			p.work.queued.add(&before, -1)
			p.work.queued.add(x, 1)
		}
	}
	for i := range p.work.drafts {
		for x := range p.work.drafts[i].Items() {
			if err := change(x); err != nil {
				return err
			}
		}
	}
	return nil
}

package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/vnode"
)

// writer appends to a frame.
type writer struct {
	varint.Writer
	incarnations map[uuid.UUID]uint64
	attempts     map[vnode.Attempt]uint64
}

func newWriter(b []byte) writer { return writer{Writer: varint.Writer{Buf: b}} }

func (w *writer) bool(x bool) {
	if x {
		w.Uint(1)
	} else {
		w.Uint(0)
	}
}

func (w *writer) attempt(a vnode.Attempt) {
	w.Uint(a.Term)
	w.Uint(a.Number)
	w.Uint(a.Version)
}

func (w *writer) header(h *vnode.Header) {
	w.Str(h.Origin)
	w.Uint(h.Generation)
	w.Uint(h.Version)
	w.Uint(h.From)
	w.Uint(h.To)
	w.attempt(h.Barrier)
	w.Uint(uint64(h.Epoch))
	w.Uint(h.Round)
}

func (w *writer) slice(s vnode.SliceID) {
	if w.incarnations == nil {
		w.incarnations, w.attempts = map[uuid.UUID]uint64{}, map[vnode.Attempt]uint64{}
	}
	i, known := w.incarnations[s.Activation.Incarnation]
	if !known {
		i = uint64(len(w.incarnations))
		w.incarnations[s.Activation.Incarnation] = i
	}
	w.Uint(i)
	if !known {
		w.Bytes(s.Activation.Incarnation[:])
	}
	w.Uint(s.Activation.N)
	i, known = w.attempts[s.Attempt]
	if !known {
		i = uint64(len(w.attempts))
		w.attempts[s.Attempt] = i
	}
	w.Uint(i)
	if !known {
		w.attempt(s.Attempt)
	}
}

// reader reads a frame.
type reader struct {
	varint.Reader
	incarnations []uuid.UUID
	attempts     []vnode.Attempt
}

func newReader(frame []byte) reader { return reader{Reader: varint.NewReader(frame)} }

func (r *reader) bool() bool { return r.Uint() != 0 }

// fixed reads 8 bytes, little-endian.
func (r *reader) fixed() uint64 {
	if b := r.Bytes(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

func (r *reader) str() string { return string(r.Text()) }

func (r *reader) vnode() vnode.ID { return vnode.ID(r.UpTo(vnode.MaxCapacity - 1)) }

func (r *reader) attempt() vnode.Attempt {
	return vnode.Attempt{Term: r.Uint(), Number: r.Uint(), Version: r.Uint()}
}

func (r *reader) header(h *vnode.Header) {
	h.Origin, h.Generation, h.Version = r.str(), r.Uint(), r.Uint()
	h.From, h.To, h.Barrier, h.Epoch, h.Round = r.Uint(), r.Uint(), r.attempt(), vnode.Epoch(r.Uint()), r.Uint()
}

// count4 is Count for a number in 4 bytes, little-endian.
func (r *reader) count4(size int) int {
	b := r.Bytes(4)
	if b == nil || int64(binary.LittleEndian.Uint32(b)) > int64(r.Len()/size) {
		r.Check(false)
		return 0
	}
	return int(binary.LittleEndian.Uint32(b))
}

func (r *reader) slice() vnode.SliceID {
	var s vnode.SliceID
	switch i := r.Uint(); {
	case i < uint64(len(r.incarnations)):
		s.Activation.Incarnation = r.incarnations[i]
	case i == uint64(len(r.incarnations)):
		copy(s.Activation.Incarnation[:], r.Bytes(16))
		r.incarnations = append(r.incarnations, s.Activation.Incarnation)
	default:
		r.Check(false)
	}
	s.Activation.N = r.Uint()
	switch i := r.Uint(); {
	case i < uint64(len(r.attempts)):
		s.Attempt = r.attempts[i]
	case i == uint64(len(r.attempts)):
		s.Attempt = r.attempt()
		r.attempts = append(r.attempts, s.Attempt)
	default:
		r.Check(false)
	}
	return s
}

// end returns the error of the whole frame. Bytes that are left over are an error.
func (r *reader) end(what string) error {
	if !r.Done() {
		return fmt.Errorf("%s: %w", what, ErrMalformed)
	}
	return nil
}

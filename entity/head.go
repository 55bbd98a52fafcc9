package entity

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/sheaf-go/sheaf/internal/base/reason"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// head is what the library knows of a command besides its name and its fields. It travels in the
// event, and is stored in [Pending].Head.
//
// The zero head has no bytes. Any other is a row of unsigned varints: form, flags, life, version,
// changed and costly. A failure follows as the number of its kinds, these, the length of its text,
// and the text. A reader ignores what comes after that.
type head struct {
	form    form
	delayed bool   // a timer has sent it
	ended   bool   // of a call: the entity that made it was deleted
	opaque  bool   // the body is not CBOR
	isJSON  bool   // the body is JSON, as a person gave it
	life    uint64 // of the sender, to which a refusal goes back; 0 if none does
	version stamp  // of the app that encoded it
	changed stamp  // the oldest version that reads the body as it is meant
	costly  uint8  // tries that have cost a restart of the vnode
	failure *reason.Error
}

// form says what an event or a pending command is. The numbers are stored.
type form byte

const (
	formCommand form = iota // for the one method that its type has
	formResult
	formFailure
	formGaveUp
	formApply // for that method of a type with both
	formAnswer
	formRefusal
	lastForm = formRefusal
)

func (f form) endsCall() bool { return f == formResult || f == formFailure || f == formGaveUp }

// stamp is a version of the app plus one.
type stamp uint32

// noVersion stands for the version of the reader.
const noVersion stamp = 0

func stampOf(version int) stamp { return stamp(version) + 1 } //nolint:gosec // Open has checked it
func (s stamp) version() int    { return int(s) - 1 }

// anyLife is the life of a sender that had no state. The refusal reaches whatever has its id then.
const anyLife = 1

// flags lists the bits of the flags, from the lowest.
func (h *head) flags() [4]*bool { return [...]*bool{&h.delayed, &h.ended, &h.opaque, &h.isJSON} }

// hasFailure is the bit after those.
const hasFailure = 1 << 4

func (h head) append(dst []byte) []byte {
	if h == (head{}) {
		return dst
	}
	var flags uint64
	for i, set := range h.flags() {
		if *set {
			flags |= 1 << i
		}
	}
	if h.failure != nil {
		flags |= hasFailure
	}
	numbers := [...]uint64{uint64(h.form), flags, h.life, uint64(h.version), uint64(h.changed), uint64(h.costly)}
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	if h.failure == nil {
		return dst
	}
	dst = binary.AppendUvarint(dst, uint64(len(h.failure.Kinds)))
	for _, kind := range h.failure.Kinds {
		dst = binary.AppendUvarint(dst, kind)
	}
	return appendText(dst, h.failure.Text)
}

func appendText[T string | []byte](dst []byte, text T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// parseHead reads a head; false if the bytes are none.
func parseHead(data []byte) (h head, ok bool) {
	if len(data) == 0 {
		return h, true
	}
	r := varint.NewReader(data)
	h.form = form(r.UpTo(uint64(lastForm)))
	flags := r.UpTo(2*hasFailure - 1)
	for i, set := range h.flags() {
		*set = flags&(1<<i) != 0
	}
	h.life = r.Uint()
	h.version = stamp(r.UpTo(math.MaxUint32))
	h.changed = stamp(r.UpTo(math.MaxUint32))
	h.costly = uint8(r.UpTo(math.MaxUint8))
	if flags&hasFailure != 0 {
		h.failure = &reason.Error{Kinds: make([]uint64, r.Count(1))}
		for i := range h.failure.Kinds {
			h.failure.Kinds[i] = r.Uint()
		}
		h.failure.Text = string(r.Text())
	}
	return h, !r.Failed() && (h.form != formRefusal || h.failure != nil)
}

// maxReason is the most bytes of an error's text that an entity or a notice keeps.
const maxReason = 1000

// reasonOf returns the text of an error, fit to be stored.
func reasonOf(err error) string {
	text := fmt.Sprint(err) // survives an Error method that panics
	return strings.ToValidUTF8(text[:min(len(text), maxReason)], "\uFFFD")
}

// portable returns what a later turn learns of an error: its text, and which of the listed errors it is.
func portable(err error, listed []error) *reason.Error {
	kindsOf := func(err error) ([]uint64, error) { return reason.KindsOf(reason.Portable(err, listed)), nil }
	kinds, _ := safely.Call("a method of the error", kindsOf, err) // after a panic only the text is left
	return &reason.Error{Text: reasonOf(err), Kinds: kinds}
}

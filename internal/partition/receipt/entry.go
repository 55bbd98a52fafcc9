package receipt

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

var errMalformed = errors.New("malformed receipt")

// Outcome is what became of an event.
type Outcome struct {
	Answer  []byte // nil if the update gave none
	Refused error  // nil if the event counts
}

// The kinds of outcomes.
const (
	silent byte = iota
	answered
	refused
)

// These bits beside the kind say which fields follow it.
const (
	hasStay        = 0x40
	hasCredentials = 0x80
)

// entry is the key and the value of a receipt, in a row.
type entry string

const kindAt = keyLen + 16

func (e entry) key() string     { return string(e[:keyLen]) }
func (e entry) expires() int64  { return number(string(e[keyLen:])) }
func (e entry) content() string { return string(e[keyLen+8:][:8]) }

// stays returns until when the book keeps the receipt. That may be after it has expired; see [Book.Work].
func (e entry) stays() int64 {
	if e[kindAt]&hasStay == 0 {
		return e.expires()
	}
	return number(string(e[kindAt+1:]))
}

// restAt returns where the answer or the refusal begins.
func (e entry) restAt() int {
	at := kindAt + 1
	if e[kindAt]&hasStay != 0 {
		at += 8
	}
	if e[kindAt]&hasCredentials != 0 {
		at += credentialsLen
	}
	return at
}

func (e entry) credentials() string {
	if e[kindAt]&hasCredentials == 0 {
		return ""
	}
	return string(e[e.restAt()-credentialsLen : e.restAt()])
}

func (e entry) kind() byte { return e[kindAt] &^ (hasStay | hasCredentials) }

func (e entry) outcome() (Outcome, error) {
	if len(e) <= kindAt || len(e) < e.restAt() {
		return Outcome{}, errMalformed
	}
	switch kind, rest := e.kind(), string(e[e.restAt():]); {
	case kind == silent:
		return Outcome{}, nil
	case kind == answered:
		return Outcome{Answer: append([]byte{}, rest...)}, nil
	case kind == refused && rest != "" && len(rest) > 8*int(rest[0]):
		why := &errkind.Error{Text: rest[1+8*int(rest[0]):]}
		for i := range int(rest[0]) {
			why.Kinds = append(why.Kinds, uint64(number(rest[1+8*i:])))
		}
		return Outcome{Refused: why}, nil
	}
	return Outcome{}, errMalformed
}

// parts are the fields of an entry.
type parts struct {
	key, content, credentials string
	expires, stays            int64
	kind                      byte
	rest                      []byte
}

func (e entry) parts() parts {
	return parts{e.key(), e.content(), e.credentials(), e.expires(), e.stays(), e.kind(), []byte(e[e.restAt():])}
}

func (p parts) entry() entry {
	e := make([]byte, 0, kindAt+1+8+credentialsLen+len(p.rest))
	e = append(e, p.key...)
	e = binary.LittleEndian.AppendUint64(e, uint64(p.expires))
	e = append(e, p.content...)
	e = append(e, p.kind)
	if p.stays > p.expires {
		e[kindAt] |= hasStay
		e = binary.LittleEndian.AppendUint64(e, uint64(p.stays))
	}
	if p.credentials != "" {
		e[kindAt] |= hasCredentials
		e = append(e, p.credentials...)
	}
	return entry(append(e, p.rest...))
}

// encode returns the kind of an outcome and its bytes. Of a refusal it keeps the text, and what [errors.Is]
// finds in it.
func (o Outcome) encode(declared []error) (kind byte, rest []byte) {
	switch {
	case o.Refused == nil && o.Answer == nil:
		return silent, nil
	case o.Refused == nil:
		return answered, o.Answer
	}
	portable := errkind.Portable(o.Refused, slices.Concat(errkind.Causes(o.Refused), declared))
	kinds, text := errkind.KindsOf(portable), o.Refused.Error()
	kinds = kinds[:min(len(kinds), 255)]
	rest = append(rest, byte(len(kinds)))
	for _, kind := range kinds {
		rest = binary.LittleEndian.AppendUint64(rest, kind)
	}
	if len(text) > maxText {
		text = strings.ToValidUTF8(text[:maxText], "")
	}
	return refused, append(rest, text...)
}

package entity

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/journal/early"
)

// Event is a command on its way to an entity; [Telling] and [Asking] make one. It is the type of the
// events of an app of entities.
type Event struct {
	key     string
	payload payload // nil in the zero Event
}

type payload interface{ encode() (encoded, error) }

// encoded is a command under the name of its type, or the result of a call under the call's id.
type encoded struct {
	pending.Head
	name string
	body []byte
	from string // key of the entity that has sent it; empty if none has
}

func (e *encoded) encode() (encoded, error) { return *e, nil }

// Key returns the key of the entity.
func (e Event) Key() string { return e.key }

// String names the command and its entity.
func (e Event) String() string {
	x, _ := e.encode() // the name is there in any case
	switch {
	case x.Form.EndsCall():
		return fmt.Sprintf("the result of call %s to %q", x.name, e.key)
	case x.Form.IsAboutStep():
		return fmt.Sprintf("a message about a step from %q to %q", x.from, e.key)
	case x.Form == pending.Disconnect:
		return fmt.Sprintf("the end of the connection %s to %q", x.name, e.key)
	case x.Form == pending.RetriesDue:
		return fmt.Sprintf("the coordinator's order for the overdue retries of %q", e.key)
	case !x.hasFields():
		return fmt.Sprintf("an operator's request for %s of %q", x.name, e.key)
	case x.Form == pending.Refusal:
		return fmt.Sprintf("the refusal of %s to %q", x.name, e.key)
	}
	return fmt.Sprintf("%s to %q", x.name, e.key)
}

// Equal reports whether two events are the same command to the same entity, encoded or not.
func (e Event) Equal(other Event) bool {
	a, errA := e.encode()
	b, errB := other.encode()
	return errA == nil && errB == nil &&
		e.key == other.key && a.Form == b.Form && a.name == b.name && bytes.Equal(a.body, b.body)
}

// appendContent appends what tells a command from another one with the same request id.
func appendContent(dst []byte, e Event) []byte {
	x, _ := e.encode() // the entity refuses one that cannot be encoded
	dst = append(dst, byte(x.Form))
	return varint.AppendText(varint.AppendText(dst, x.name), codec.WithoutZones(x.body))
}

func stampOf(e Event) early.Stamp {
	if c, is := e.payload.(*encoded); is {
		return c.Sent
	}
	return early.Stamp{}
}

func (e Event) encode() (encoded, error) {
	if e.payload == nil {
		return encoded{}, nil
	}
	return e.payload.encode()
}

// MarshalBinary returns the form in one byte, the key and the name each after its length as a varint,
// and the body. An event that has passed through an app has more between the name and the body.
func (e Event) MarshalBinary() ([]byte, error) {
	x, err := e.encode()
	if err != nil {
		return nil, err
	}
	return x.appendTo(make([]byte, 0, 16+len(e.key)+len(x.name)+len(x.body)), e.key), nil
}

// appendTo appends the event for a key.
func (e *encoded) appendTo(dst []byte, key string) []byte {
	bare := e.from == "" && e.IsBare() && e.Form < pending.Refusal
	if bare {
		dst = append(dst, byte(e.Form))
	} else {
		dst = append(dst, pending.WithHead)
	}
	dst = varint.AppendText(varint.AppendText(dst, key), e.name)
	if !bare {
		var room [32]byte
		dst = varint.AppendText(varint.AppendText(dst, e.from), e.Append(room[:0]))
	}
	return append(dst, e.body...)
}

var errNoEvent = errors.New("the bytes are not those of an entity.Event")

// UnmarshalBinary reads what MarshalBinary returned. The entity decodes the command itself.
func (e *Event) UnmarshalBinary(data []byte) error {
	x := new(encoded)
	parts, ok := pending.CutEvent(data, &x.Head)
	if !ok {
		return errNoEvent
	}
	x.name = string(parts.Name)
	x.from = string(parts.From)
	x.body = bytes.Clone(parts.Body)
	*e = Event{string(parts.Key), x}
	return nil
}

// eventCodec returns the codec of the events of a version. It writes that into each command, so that
// a later version can convert it, and an earlier one knows when it must not run it.
func (l *listing) eventCodec(version pending.Stamp) sheaf.Codec[Event] {
	return &codec.Binary[Event]{
		CBOR: codec.WithCommands[Event](l.shapes),
		AppendBytes: func(dst []byte, e *Event) ([]byte, error) {
			x, err := e.encode()
			if err != nil {
				return nil, err
			}
			l.stamp(&x, e.key, version)
			return x.appendTo(dst, e.key), nil
		},
		ParseBytes: func(src []byte, e *Event) error { return e.UnmarshalBinary(src) },
	}
}

// stamp gives a command for a key the version of this program, unless it has one.
func (l *listing) stamp(c *encoded, key string, version pending.Stamp) {
	if version == pending.NoVersion || c.Version != pending.NoVersion || !c.hasFields() || c.name == "" {
		return
	}
	if c.JSON && !l.settleTyped(c, key, version.Version()) {
		return
	}
	c.Version = version
	if version == pending.StampOf(0) {
		return // there is no step
	}
	if x := l.byName[partName{kindIn(c.receiver(key)), c.name}]; x != nil {
		c.Changed = pending.StampOf(x.steps.Reaches())
	}
}

// hasFields reports whether the body is that of a command.
func (e *encoded) hasFields() bool { return e.Form.IsCommand() || e.Form == pending.Refusal }

// receiver returns the key of the entity whose method takes the command in an event for a key.
func (e *encoded) receiver(key string) string {
	if e.Form == pending.Refusal {
		return e.from
	}
	return key
}

var errZeroEvent = errors.New("the event is zero: make it with entity.Telling or entity.Asking")

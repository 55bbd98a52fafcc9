package entity

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// eventJSON is an event as people read and write it.
type eventJSON struct {
	Entity  string          `json:",omitempty"`
	Command string          `json:",omitempty"`
	Method  string          `json:",omitempty"` // if the type has both Apply and Answer
	Version *int            `json:",omitempty"` // of the app whose type the fields have; default: the running one
	Fields  json.RawMessage `json:",omitempty"`
	Zones   codec.Zones     `json:",omitempty"` // of the times in Fields
	Bytes   []byte          `json:",omitempty"` // the whole event, if the rest cannot hold it
}

func methodOf(f pending.Form) string {
	return map[pending.Form]string{pending.Apply: "Apply", pending.Answer: "Answer"}[f]
}

// MarshalJSON returns the entity, the command and its fields, under their stored names:
//
//	{"Entity":"Account/ann","Command":"credit","Fields":{"Cents":200}}
//
// A field that is zero is left out. An event that has passed through an app also has its Version.
// One without a Version whose fields could mean two things also has its Bytes.
//
// A time is an RFC 3339 text. If it has a named zone, Zones has the name under that text:
//
//	"Fields":{"At":"2026-03-25T09:00:00+01:00"},"Zones":{"2026-03-25T09:00:00+01:00":"Europe/Berlin"}
func (e Event) MarshalJSON() ([]byte, error) {
	x, err := e.encode()
	if err != nil {
		return nil, err
	}
	j := eventJSON{Entity: e.key, Command: x.name, Method: methodOf(x.Form), Fields: x.body}
	if x.Version != pending.NoVersion {
		j.Version = new(x.Version.Version())
	}
	readable := !x.Opaque && x.Form.IsCommand()
	hasAllZones := true
	if x.JSON {
		readable = readable && json.Valid(x.body)
	} else if readable && e.payload != nil {
		j.Fields, j.Zones, hasAllZones, err = codec.ToPlainJSON(x.shownBody(e.key))
	}
	if !readable || err != nil {
		j.Fields = nil
	}
	ambiguous := j.Version == nil && j.Fields != nil && !x.JSON && e.isAmbiguous(x.name, j.Zones.Restore(j.Fields))
	if !readable || err != nil || ambiguous || !hasAllZones || !utf8.ValidString(e.key) {
		j.Bytes = x.appendTo(nil, e.key)
	}
	return json.Marshal(j)
}

// UnmarshalJSON reads what MarshalJSON returned, or a person wrote. The entity reads the fields, and
// refuses a command or a field that its app does not know. With a Version the fields are in the stored
// form. Without one they are read as on the app's route, and refused if the stored form would differ.
//
// Write the command as credit, not as Account.credit. The Version of a dead letter also lets Sheaf
// migrate an old command. A line without one has the app's current version, and its fields are read
// with your methods UnmarshalJSON and UnmarshalText. Suppose that Amount holds cents, while its
// UnmarshalJSON reads euros and refuses negative numbers:
//
//	"Fields":{"Amount":12.5}              1,250 cents, since the stored form is a whole number
//	"Fields":{"Amount":12}                refused as ambiguous; the error shows both readings
//	"Fields":{"Amount":-5}                refused with the error of UnmarshalJSON
//	"Version":0,"Fields":{"Amount":1200}  1,200 cents
//
// To fix an ambiguous line, add the Version that the error names, and copy the reading that you mean
// into Fields. If a line has Bytes, its Fields are ignored. A number with over 10,000 digits makes a
// line invalid.
func (e *Event) UnmarshalJSON(data []byte) error {
	if err := protovalue.CheckNumbers(data); err != nil {
		return fmt.Errorf("read a command: %w", err)
	}
	var j eventJSON
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&j); err != nil {
		return fmt.Errorf("read a command: %w", err)
	}

	// It is given as bytes, is zero, or names an entity and a command.
	switch {
	case j.Bytes != nil:
		return e.unmarshalCommand(j.Bytes)
	case j.Entity == "" && j.Command == "" && j.Fields == nil:
		*e = Event{}
		return nil
	case !strings.Contains(j.Entity, "/") || j.Command == "":
		return errors.New(`read a command: it needs an Entity, such as "Account/ann", and a Command`)
	}

	// The fields stay JSON until the entity, which knows their type, reads them.
	x := &encoded{Head: pending.Head{JSON: true}, name: j.Command, body: j.Zones.Restore(j.Fields)}
	if j.Fields == nil {
		x.body = []byte("{}")
	}
	switch j.Method {
	case "":
	case methodOf(pending.Apply):
		x.Form = pending.Apply
	case methodOf(pending.Answer):
		x.Form = pending.Answer
	default:
		return fmt.Errorf("read a command: its Method is %.40q: use Apply or Answer, or leave it out", j.Method)
	}
	if j.Version != nil {
		if *j.Version < 0 || *j.Version > math.MaxInt32 {
			return fmt.Errorf("read a command: its Version is %d: use one of the app, or leave it out", *j.Version)
		}
		x.Version = pending.StampOf(*j.Version)
		x.Changed = x.Version // an older program cannot know better
	}
	*e = Event{j.Entity, x}
	return nil
}

// unmarshalCommand is UnmarshalBinary for bytes from outside, which may hold only a command.
func (e *Event) unmarshalCommand(data []byte) error {
	var read Event
	if err := read.UnmarshalBinary(data); err != nil {
		return fmt.Errorf("read a command: %w", err)
	}
	x, _ := read.encode() // it is encoded already
	if !x.Form.IsCommand() {
		return fmt.Errorf("read a command: %v is no command", read)
	}
	*e = x.bare(read.key)
	return nil
}

// bare returns a command for a key as a program would give it: without its sender and its way so far.
func (e *encoded) bare(key string) Event {
	h := pending.Head{Form: e.Form, Opaque: e.Opaque, JSON: e.JSON, Version: e.Version, Changed: e.Changed}
	return Event{key, &encoded{Head: h, name: e.name, body: e.body}}
}

package mapping

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// States is the name of the one table of a stream app.
const States = "states"

// Types are those of an app. A program gives its Go types, and a tool gives Outlines instead.
type Types struct {
	State    reflect.Type
	Commands map[string]reflect.Type // with the rows and keys of collections; see [codec.GoTypes]
	Entities bool

	// Decode returns the state of a stream app. Leave it nil if the app has the default codec, whose
	// bytes are read as they are.
	Decode func(stored []byte) (reflect.Value, error)
	// Key returns the key of a stream app as text; see [KeyText]. It may be nil if the keys are strings.
	Key func(stored []byte) (string, error)

	Outlines map[string]Outlined // by [Table].Of
}

// Outlined describes what becomes one table.
type Outlined struct {
	Value *codec.Outline
	Key   *codec.Outline // nil unless it is a collection
}

// outlines describes each table that the app can have.
func (t Types) outlines() map[string]Outlined {
	if t.Outlines != nil {
		return t.Outlines
	}
	state := codec.SketchOf(t.State).Outline()
	if !t.Entities {
		return map[string]Outlined{States: {Value: state}}
	}
	all := KindsIn(state)
	for listed, row := range t.Commands {
		if name, is := strings.CutPrefix(listed, codec.RowsOf); is {
			key := t.Commands[codec.KeysOf+name]
			all[name] = Outlined{Value: codec.SketchOf(row).Outline(), Key: codec.SketchOf(key).Outline()}
		}
	}
	return all
}

// KindsIn returns the kinds in the outline of an envelope, by the names with which their keys begin.
func KindsIn(envelope *codec.Outline) map[string]Outlined {
	all := map[string]Outlined{}
	for _, content := range envelope.Fields {
		for _, kind := range content.Of.Fields {
			all[kind.InJSON] = Outlined{Value: kind.Of.Pointee()}
		}
	}
	return all
}

// recoder returns the function that turns a state of the app's own codec into what the default codec
// would have stored; nil if the states have that form already.
func (t Types) recoder() func(stored []byte) ([]byte, error) {
	if t.Entities || t.Decode == nil {
		return nil
	}
	encode := encoderOf(t.State)
	return func(stored []byte) ([]byte, error) {
		state, err := t.Decode(stored)
		if err != nil {
			return nil, err
		}
		addressed := reflect.New(t.State)
		addressed.Elem().Set(state)
		recoded, err := encode(addressed)
		if err != nil {
			return nil, errors.Join(errUnfit, err)
		}
		return recoded, nil
	}
}

// errUnfit says that a state of the app's own codec has a part that the default codec refuses.
var errUnfit = errors.New("the state has no columns")

func encoderOf(t reflect.Type) func(pointer reflect.Value) ([]byte, error) {
	if protovalue.IsType(t) && !codec.EncodesItself(t) {
		messages := protovalue.NewUntyped(t)
		return func(pointer reflect.Value) ([]byte, error) { return messages.Append([]byte{}, pointer.Interface()) }
	}
	values := codec.NewUntyped(t)
	return func(pointer reflect.Value) (_ []byte, err error) {
		defer func() {
			if value := recover(); value != nil { // in a method that the app's own codec never calls
				err = fmt.Errorf("panic: %v", value)
			}
		}()
		return values.Append(nil, pointer.UnsafePointer())
	}
}

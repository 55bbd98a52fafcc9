// Package optional lists the methods that a program's types may have, and that Sheaf finds by a type
// assertion. The compiler does not notice if such a method is declared wrongly, so this package does.
package optional

import (
	"fmt"
	"reflect"
	"strings"
)

// Method is an optional method, as a program must declare it.
type Method string

// The optional methods.
const (
	Apply     Method = "Apply(*entity.Turn, *Kind) error"                               // of a question
	Refused   Method = "Refused(*entity.Turn, *Sender, error)"                          // of a command
	Passes    Method = "Passes()"                                                       // of a command
	Atomic    Method = "Atomic()"                                                       // of a command
	CallGroup Method = "CallGroup() string"                                             // of a request or a saga
	End       Method = "End() uint64"                                                   // of a source or a reader
	Resume    Method = "Resume(context.Context, string) (sheaf.MessagePosition, error)" // of a sink
	EmitBatch Method = "EmitBatch(context.Context, []sheaf.Messages[M]) error"          // of a sink
)

// Name returns the name of the method.
func (m Method) Name() string {
	name, _, _ := strings.Cut(string(m), "(")
	return name
}

// in returns the method of a type that has this name, whatever its signature.
func (m Method) in(t reflect.Type) (_ reflect.Method, found bool) {
	// The names are constants. With a variable, the linker would keep every method of the program.
	switch m {
	case Apply:
		return t.MethodByName("Apply")
	case Refused:
		return t.MethodByName("Refused")
	case Passes:
		return t.MethodByName("Passes")
	case Atomic:
		return t.MethodByName("Atomic")
	case CallGroup:
		return t.MethodByName("CallGroup")
	case End:
		return t.MethodByName("End")
	case Resume:
		return t.MethodByName("Resume")
	case EmitBatch:
		return t.MethodByName("EmitBatch")
	}
	return reflect.Method{}, false
}

// declaredBy reports whether a type, or a pointer to it, has a method with this name.
func (m Method) declaredBy(t reflect.Type) bool {
	_, onValue := m.in(t)
	_, onPointer := m.in(reflect.PointerTo(t))
	return onValue || onPointer
}

// Unused returns an error if a type declares the method, but does not implement the interface that
// Sheaf asserts.
func (m Method) Unused(t, asserted reflect.Type) error {
	switch {
	case t.Implements(asserted) || !m.declaredBy(t):
		return nil
	case reflect.PointerTo(t).Implements(asserted):
		return fmt.Errorf("the method %s of %v is never called, since it has a pointer receiver: "+
			"give it a value receiver; a source or a sink may also be passed as a pointer", m.Name(), t)
	}
	return m.misdeclared(t)
}

func (m Method) misdeclared(t reflect.Type) error {
	return fmt.Errorf("the method %s of %v is never called: declare it as %s, or rename it", m.Name(), t, string(m))
}

// Misplaced returns an error if a type declares the method, although only some other types can have it.
func (m Method) Misplaced(t reflect.Type, owners string) error {
	if !m.declaredBy(t) {
		return nil
	}
	return fmt.Errorf("the method %s of %v is never called: only %s can have it", m.Name(), t, owners)
}

// TextFunc returns the text of a method, for a pointer to a value.
type TextFunc func(pointer any) string

// Text returns a function that calls CallGroup of a type; nil if it has none. The result may
// be of any string type. The error says that the method has another signature.
func (m Method) Text(t reflect.Type) (TextFunc, error) {
	type grouped interface{ CallGroup() string }
	pointer := reflect.PointerTo(t)
	method, found := m.in(pointer)
	switch f := method.Type; {
	case !found:
		return nil, nil
	case f.NumIn() != 1 || f.NumOut() != 1 || f.Out(0).Kind() != reflect.String:
		return nil, m.misdeclared(t)
	case f.Out(0) != reflect.TypeFor[string]():
		return func(v any) string { return method.Func.Call([]reflect.Value{reflect.ValueOf(v)})[0].String() }, nil
	}
	return func(v any) string { return v.(grouped).CallGroup() }, nil
}

// Of calls the function, unless it is nil.
func (f TextFunc) Of(pointer any) string {
	if f == nil {
		return ""
	}
	return f(pointer)
}

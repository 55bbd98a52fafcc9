package entity

import (
	"errors"
	"fmt"
	"go/token"
	"reflect"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/layout"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/vnode"
)

// State is what the store keeps for the key of an entity. U is the struct of all kinds, of which
// at most one field is set. The other fields belong to the library, and are no part of the app's
// types: a release of Sheaf may add some without a new App.Version.
type State[U any] struct {
	Of        U
	Pending   []Pending    `cbor:",omitempty"`
	LastTimer Timer        `cbor:",omitempty"` // counts all timers and calls so far
	Format    codec.Format `cbor:",omitzero"`  // version of the library's fields
}

// Migrate returns the function for App.Migrate that converts the kinds of an older version, and keeps timers and calls. A kind is part of the
// keys of its entities, so it cannot get another name.
func Migrate[Old, U any](convert func(Old) U) func(from int, state []byte) (State[U], error) {
	return sheaf.Migrate(func(old State[Old]) State[U] {
		return State[U]{Of: convert(old.Of), Pending: old.Pending, LastTimer: old.LastTimer}
	})
}

// Part is a command or a call of an app. [Applies], [Answers] and [Calls] return one.
type Part struct {
	kind, command reflect.Type
	shapes        func(name string) ([]string, error)
	decode        func(body []byte) (runnable, error) // nil for a call
	outside       *outside                            // nil for a command
}

// Applies lists a command.
func Applies[C Command[S], S any]() Part {
	return commandPart[S](func(c C) runnable { return applied[S, C]{c} })
}

// Answers lists a question.
func Answers[Q Question[S, R], S, R any]() Part {
	p := commandPart[S](func(q Q) runnable { return answered[S, R, Q]{q} })
	if _, err := vnode.AnswerCodec[R](); err != nil {
		p.shapes = func(string) ([]string, error) { return nil, err }
	}
	return p
}

func commandPart[S, C any](wrap func(C) runnable) Part {
	decode := decoder[C]()
	return Part{kind: reflect.TypeFor[S](), command: reflect.TypeFor[C](), shapes: shapeOf[C], decode: func(body []byte) (runnable, error) {
		c, err := decode(body)
		return wrap(c), err
	}}
}

// decoder returns a function that refuses a value with a field that T lacks: a newer version of the app has made it.
func decoder[T any]() func([]byte) (T, error) {
	c := vnode.DefaultCodec[T]()
	if strict := vnode.StrictCBOR[T](); strict.ID() == c.ID() {
		c = strict
	}
	return func(body []byte) (v T, err error) {
		err = c.Decode(body, &v)
		return v, err
	}
}

func shapeOf[T any](name string) ([]string, error) {
	shape, faults := vnode.Shape[T](nil)
	if len(faults) > 0 {
		return nil, fmt.Errorf("%v%s %s", reflect.TypeFor[T](), faults[0].Path, faults[0].Reason)
	}
	return codec.CommandShape(name, shape), nil
}

// turnTimeout is the default time that a command may take.
const turnTimeout = 10 * time.Second

// App returns the app of some entities, for [sheaf.Open], which reports what is wrong with the parts. U is a struct with a field for each kind,
// which has the name of the kind's type and points to it: Order *Order.
//
// Set Version, Migrate, Errors, Outputs, DeadLetter, RejectTo, Tries and TurnTimeout of the result as in any app, and leave the rest. TurnTimeout is 10 s.
func App[U any](name string, parts ...Part) sheaf.App[string, Event, State[U]] {
	list, faults := newListing(reflect.TypeFor[U](), parts)
	e := entities[U]{list}
	list.app = name
	app := sheaf.App[string, Event, State[U]]{
		Name: name, KeyOf: Event.Key, Update: e.update, Wake: e.wake, Sends: true, TurnTimeout: turnTimeout,
		StateCodec: codec.WithCommands[State[U]](list.shapes), EventCodec: codec.WithCommands[Event](list.shapes),
		Outputs: []sheaf.Outlet{list.notices.To(sheaf.SinkFunc[notice](passOn))},
	}
	app.Outputs[0].Shape = "" // a notice belongs to the library, and may gain fields in any release
	inside.Plug[*Instance[U]](&app, inside.Escort[*Instance[U]]{
		Faults: faults, Outlet: app.Outputs[0], Errors: []error{ErrUnknownCommand},
		Companion: func() inside.Companion[*Instance[U]] { return newCaller[U](list) },
	})
	return app
}

// Instance runs an [App].
type Instance[U any] = sheaf.Instance[string, Event, State[U]]

// listing holds the parts of an app.
type listing struct {
	app     string
	byType  map[reflect.Type]*listed
	byName  map[partName]*listed
	shapes  []string
	notices *sheaf.Output[notice]
}

type partName struct{ kind, command string }

func (n partName) String() string { return n.kind + "." + n.command }

// listed is a part with the place of its kind.
type listed struct {
	Part
	name   partName
	offset uintptr // of the kind's field
}

func newListing(kinds reflect.Type, parts []Part) (*listing, error) {
	l := &listing{byType: map[reflect.Type]*listed{}, byName: map[partName]*listed{}, notices: sheaf.NewOutput[notice](layout.Calls)}
	var faults []error
	for i, p := range parts {
		if err := l.add(kinds, p); err != nil {
			faults = append(faults, &sheaf.AppError{Field: fmt.Sprintf("part %d of entity.App", i+1), Reason: "is wrong: " + err.Error()})
		}
	}
	return l, errors.Join(faults...)
}

func (l *listing) add(kinds reflect.Type, p Part) error {
	if p.command == nil {
		return errors.New("it is zero: use entity.Applies, entity.Answers or entity.Calls")
	}
	offset, err := offsetOf(kinds, p.kind)
	if err != nil {
		return err
	}
	x := &listed{p, partName{p.kind.Name(), p.command.Name()}, offset}
	if !token.IsIdentifier(x.name.command) {
		return fmt.Errorf("%v has no plain name, under which it could be stored: use a type that is no pointer and has no type arguments", p.command)
	}
	if l.byName[x.name] != nil {
		return fmt.Errorf("%v is listed twice", x.name)
	}
	lines, err := p.shapes(x.name.String())
	l.byName[x.name], l.byType[p.command], l.shapes = x, x, append(l.shapes, lines...)
	return err
}

// offsetOf returns the place of a kind in the struct of all. The field has the name of the type, so the store notices if that name changes.
func offsetOf(kinds, kind reflect.Type) (uintptr, error) {
	if kinds.Kind() == reflect.Struct {
		if f, found := kinds.FieldByName(kind.Name()); found && len(f.Index) == 1 && f.IsExported() && !f.Anonymous && f.Type == reflect.PointerTo(kind) {
			return f.Offset, nil
		}
	}
	return 0, fmt.Errorf("%v needs the exported field %s *%[2]s", kinds, kind.Name())
}

// named returns the part that takes an encoded command or call for a key.
func (l *listing) named(key, name string) (*listed, error) {
	kind, _, _ := strings.Cut(key, "/")
	if x := l.byName[partName{kind, name}]; x != nil {
		return x, nil
	}
	return nil, unknown(partName{kind, name}.String())
}

func unknown(name string) error {
	return fmt.Errorf("%w: %q: list it in entity.App", ErrUnknownCommand, name)
}

func unlisted(command reflect.Type) error {
	if command.Kind() == reflect.Pointer {
		return fmt.Errorf("%w: %v is a pointer: pass the value", ErrUnknownCommand, command)
	}
	return unknown(command.Name())
}

// command decodes a command for a key.
func (l *listing) command(key, name string, body []byte) (*listed, runnable, error) {
	x, err := l.named(key, name)
	if err != nil {
		return nil, nil, err
	}
	if x.decode == nil {
		return nil, nil, fmt.Errorf("%w: %v is listed as a call", ErrUnknownCommand, x.name)
	}
	c, err := x.decode(body)
	if err != nil {
		return nil, nil, fmt.Errorf("%w with these fields: %v: %w", ErrUnknownCommand, x.name, err)
	}
	return x, c, nil
}

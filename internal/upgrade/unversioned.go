package upgrade

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"runtime"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/vnode"
)

// The functions sheaf.Migrate and entity.Migrate are not told from which version they convert, and
// would convert the states again at every later one. So the store records which function ran last,
// and [Guard] refuses to let that one change a state again.

// undecoded is the error of an unversioned migration for bytes that are no state. It also says
// which migration that is.
type undecoded struct {
	error
	id string
}

func (e undecoded) Unwrap() error { return e.error }

// Unversioned returns an App.Migrate that converts the states of every older version. The argument
// named is the program's function, by which the migration is known.
func Unversioned[Old, S, F any](convert func(Old) (S, error), named F) func(from int, state []byte) (S, error) {
	olds := Strict[Old]()
	name := runtime.FuncForPC(reflect.ValueOf(named).Pointer()).Name()
	id := fmt.Sprintf("%016x", xxh3.HashString(name+" "+reflect.TypeFor[Old]().String()))
	return func(from int, state []byte) (s S, err error) {
		var old Old
		if err := olds.Decode(state, &old); err != nil {
			err = fmt.Errorf("decode a state of version %d as %v: %w", from, reflect.TypeFor[Old](), err)
			return s, undecoded{err, id}
		}
		return convert(old)
	}
}

// identify returns which unversioned migration an App.Migrate runs for a version; empty if none.
func identify[S any](migrate func(int, []byte) (S, error), from int) string {
	noState := []byte{0xff} // neither CBOR nor protobuf
	_, err := safely.Call("App.Migrate", func(state []byte) (S, error) { return migrate(from, state) }, noState)
	e, _ := errors.AsType[undecoded](err)
	return e.id
}

// Stored describes the states of a store.
type Stored struct {
	Version int
	Shape   string
}

// Guard prepares an App.Migrate, which may be nil, for the states of a store. It returns the function
// to use instead, and the remark for the shape of the states that the program writes.
func Guard[S any](
	migrate func(int, []byte) (S, error), states vnode.Codec[S], version int, stored Stored,
) (guarded func(int, []byte) (S, error), remark string) {
	last := codec.RemarkOf(stored.Shape)
	if migrate == nil || version <= stored.Version || stored.Shape == "" {
		return migrate, last
	}
	id := identify(migrate, stored.Version)
	own, _ := vnode.Shape(states)
	needed := vnode.ShapeChanges(codec.WithoutCommands(stored.Shape), codec.WithoutCommands(own)) != nil
	if id == "" || id != last || needed {
		return migrate, id
	}
	return func(from int, state []byte) (S, error) {
		s, err := migrate(from, state)
		if from != stored.Version || err == nil && same(states, state, &s) {
			return s, err
		}
		again := fmt.Sprint("App.Migrate has converted these states already, and would do so again from version ", from)
		return s, &backend.TypeError{
			Value: "state", Changes: []string{again},
			Remedy: "replace it by a step of MigrateFrom, which names the version that it converts",
		}
	}, id
}

// same reports whether a state is the one that some bytes hold.
func same[S any](states vnode.Codec[S], data []byte, s *S) bool {
	var stored S
	if states.Decode(data, &stored) != nil {
		return false
	}
	before, errBefore := states.Append(nil, &stored)
	after, errAfter := states.Append(nil, s)
	return errBefore == nil && errAfter == nil && bytes.Equal(before, after)
}

package entity

import (
	"errors"
	"fmt"
	"go/token"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/internal/upgrade"
)

// This file has the types of a collection: how an app lists them, and how a release changes them.

// collection is a [Collection] of any types.
type collection struct {
	name      string // with its kind, such as "Room.messages"
	kind, key reflect.Type
	keys      rows.KeyType
	value     *valueType
	lenient   *codec.Untyped // reads a row to which a later release has added a field; nil for a message
}

const maxCollectionName = 64

func newCollection(name string, kind, key reflect.Type, value *valueType) *collection {
	c := &collection{name: kind.Name() + "." + name, kind: kind, key: key, value: value}
	switch {
	case key == reflect.TypeFor[Seq]():
		c.keys = rows.LogKeys
	case key.Kind() != reflect.String:
		c.keys = rows.IntKeys
	}
	if !value.opaque {
		c.lenient = codec.NewUntyped(value.goType)
	}
	return c
}

func (c *collection) addTo(l *listing) error {
	switch own := strings.TrimPrefix(c.name, c.kind.Name()+"."); {
	case l.rules == olderRules:
		return errors.New("collections need entity.NewApp instead of entity.App")
	case l.collections[c.name] != nil:
		return fmt.Errorf("the collection %s is listed twice", c.name)
	case !token.IsIdentifier(own) || len(own) > maxCollectionName:
		return fmt.Errorf("the collection %q needs a name that is a Go identifier of at most %d bytes",
			own, maxCollectionName)
	}
	l.collections[c.name] = c
	l.addShape(codec.RowsOf+c.name, c.value)
	l.addShape(codec.KeysOf+c.name, c.keyShape())
	_, err := offsetOf(l.kinds, c.kind)
	return errors.Join(err, c.value.fault)
}

// keyShape returns a type whose shape tells how the keys are stored, whatever methods their type has.
func (c *collection) keyShape() *valueType {
	switch c.keys {
	case rows.LogKeys:
		return typeOf[struct{ Seq int64 }]()
	case rows.IntKeys:
		return typeOf[int64]()
	}
	return typeOf[string]()
}

func (c *Collection[S, K, V]) untyped() *collection { return c.of }

// CheckCollection implements inside.Listing.
func (l *listing) CheckCollection(c any) error {
	return c.(interface{ untyped() *collection }).untyped().checkListed(l)
}

// checkListed returns an error unless an app has this collection.
func (c *collection) checkListed(l *listing) error {
	switch listed := l.collections[c.name]; {
	case listed == nil:
		return fmt.Errorf("the app has no collection %s: list its Part() among the parts", c.name)
	case listed.key != c.key || listed.value.goType != c.value.goType:
		return fmt.Errorf("the app lists the collection %s with other types: %v and %v",
			c.name, listed.key, listed.value.goType)
	}
	return nil
}

// decode takes a pointer to the value.
func (c *collection) decode(data []byte, value any) error {
	if !c.value.exact {
		data = slices.Clone(data) // an UnmarshalBinary may keep its argument, and a page must never change
	}
	if c.lenient == nil {
		return c.value.codec.Decode(data, value)
	}
	return c.lenient.Decode(data, reflect.ValueOf(value).UnsafePointer())
}

func (c *collection) mustDecode(data []byte, value any) {
	if err := c.decode(data, value); err != nil {
		panic(fmt.Errorf("decode a row of %s: %w", c.name, err))
	}
}

// addRowStep gives a migration to each collection with rows of its type, and reports whether one has.
func (l *listing) addRowStep(p Part) (added bool) {
	for name, c := range l.collections {
		if c.value.goType == p.of.goType {
			l.rowSteps[name] = l.rowSteps[name].With(*p.step)
			added = true
		}
	}
	return added
}

// validateRows is the part of validate for collections.
func (l *listing) validateRows(version int, migrates bool) (faults []error) {
	for _, name := range slices.Sorted(maps.Keys(l.rowSteps)) {
		faults = append(faults, wrongPart("the migration of "+name, l.rowSteps[name].Validate(version)))
	}
	if migrates && len(l.collections) > 0 {
		const reason = "is given, but does not reach the rows of collections: use entity.MigrateFrom instead"
		faults = append(faults, &sheaf.AppError{Field: "Migrate", Reason: reason})
	}
	return faults
}

// checkCollections refuses a release that would misread the rows or keys of a collection that it lists.
func (m *migration) checkCollections(losses func(steps upgrade.Chain, path string) []string) error {
	stored := codec.Commands(m.Stored.Shape)
	for _, name := range slices.Sorted(maps.Keys(m.list.collections)) {
		if !slices.Contains(stored, codec.RowsOf+name) {
			continue
		}
		if lost := losses(nil, codec.CommandPath(codec.KeysOf+name)); lost != nil {
			const remedy = "keep the type of the keys, or let a command move the rows to a new collection"
			return &backend.TypeError{Value: "state", Changes: lost, Remedy: remedy}
		}
		steps := m.list.rowSteps[name]
		if lost := losses(steps, codec.CommandPath(codec.RowsOf+name)); lost != nil {
			remedy := m.addStep(m.list.collections[name].value.name, steps)
			return &backend.TypeError{Value: "state", Changes: lost, Remedy: remedy}
		}
	}
	return nil
}

// storedRows returns the head or the page in a stored state; nil if it has none.
func (m *migration) storedRows(data []byte) *[]byte {
	var old rawState
	_ = m.raw.Decode(data, &old) // App.Migrate may read a form that this cannot
	return old.Rows
}

// judgeRows refuses a release that lacks a collection of which an entity has a row.
func (m *migration) judgeRows(stored *[]byte) error {
	if stored == nil || !rows.IsHead(*stored) {
		return nil
	}
	head, err := rows.DecodeHead(*stored)
	for _, tree := range head.Trees {
		name := tree.Root.Collection()
		if tree.Len > 0 && name != pending.BacklogName && m.list.collections[name] == nil {
			change := "the collection " + name + " is gone, and the store has a row of it"
			const remedy = "keep its Part, or delete its rows first"
			return &backend.TypeError{Value: "state", Changes: []string{change}, Remedy: remedy}
		}
	}
	return err
}

// convertRows takes the rows in the state of an entity or a page through the steps of their types. The
// rows of a collection that is gone stay as they are: they were stored after the release was judged.
func (m *migration) convertRows(from int, s anyState) error {
	if s.Rows == nil {
		return nil
	}
	converted, err := rows.Convert(*s.Rows, func(collection string, value []byte) ([]byte, error) {
		if collection == pending.BacklogName {
			return m.convertQueued(from, value)
		}
		value, err := m.list.rowSteps[collection].Since(from).Apply(value)
		if err != nil {
			return nil, fmt.Errorf("migrate it: %w", err)
		}
		return value, nil
	})
	s.Rows = &converted
	return err
}

package entity

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/internal/upgrade"
)

// This file has how a release changes the types of collections.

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
func (l *listing) validateRows(version int) (faults []error) {
	for _, name := range slices.Sorted(maps.Keys(l.rowSteps)) {
		faults = append(faults, wrongPart("the migration of "+name, l.rowSteps[name].Validate(version)))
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
	return cmp.Or(m.checkPlainRows(stored), m.checkNestedRows(stored))
}

// A migration may change only what a value means. No shape then shows that it has converted too much
// or too little, so the next two checks go by the types. They take the names in the stored shape.

// checkPlainRows refuses the migration of a type such as int, if several collections have such rows.
func (m *migration) checkPlainRows(stored []string) error {
	firstWith := map[reflect.Type]string{}
	for _, name := range slices.Sorted(maps.Keys(m.list.rowSteps)) {
		t := m.list.collections[name].value.goType
		if isDeclared(t) || !m.isMigratedRow(t) || !slices.Contains(stored, codec.RowsOf+name) {
			continue
		}
		if first, isShared := firstWith[t]; isShared {
			change := fmt.Sprintf("the migration of %v would convert the rows of both %s and %s", t, first, name)
			const remedy = "declare a type for the rows that you mean, and migrate that"
			return &backend.TypeError{Value: "state", Changes: []string{change}, Remedy: remedy}
		}
		firstWith[t] = name
	}
	return nil
}

// checkNestedRows refuses a migration of rows whose type is also part of a type without a migration.
func (m *migration) checkNestedRows(stored []string) error {
	var faults []error
	check := func(outer reflect.Type, steps upgrade.Chain) {
		isRow := func(t reflect.Type) bool { return isDeclared(t) && m.isMigratedRow(t) }
		row := typeWithin(outer, isRow, map[reflect.Type]bool{})
		if row != "" && len(steps.Since(m.Stored.Version)) == 0 {
			change := fmt.Sprintf("the migration of %s would not convert such a value within %v", row, outer)
			remedy := m.addStep(cmp.Or(outer.Name(), outer.String()), steps)
			faults = append(faults, &backend.TypeError{Value: "state", Changes: []string{change}, Remedy: remedy})
		}
	}

	for _, name := range slices.Sorted(maps.Keys(m.fields)) {
		kind, _ := m.list.kinds.FieldByName(m.fields[name])
		if kind.Type.Kind() == reflect.Pointer && codec.PartOf(m.Stored.Shape, codec.KindPath(name)) != "" {
			check(kind.Type.Elem(), m.list.steps[kind.Name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.list.collections)) {
		if slices.Contains(stored, codec.RowsOf+name) {
			check(m.list.collections[name].value.goType, m.list.rowSteps[name])
		}
	}
	for _, x := range m.list.all() {
		if !x.bundled && slices.Contains(stored, x.name.String()) { // a saga's commands share its steps
			check(x.of.goType, x.steps)
		}
	}
	return cmp.Or(faults...)
}

// isMigratedRow reports whether the release converts rows of a type.
func (m *migration) isMigratedRow(t reflect.Type) bool {
	for name, steps := range m.list.rowSteps {
		if m.list.collections[name].value.goType == t && len(steps.Since(m.Stored.Version)) > 0 {
			return true
		}
	}
	return false
}

// isDeclared is false for types such as int and []string, whose values can mean anything.
func isDeclared(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath() != ""
}

// judgeRows refuses a release that lacks a collection of which an entity has a row.
func (m *migration) judgeRows(stored *[]byte) error {
	if stored == nil || !rows.IsHead(*stored) {
		return nil
	}
	head, err := rows.DecodeHead(*stored)
	for _, tree := range head.Trees {
		name := tree.Root.Collection()
		if tree.Len > 0 && !work.IsOwnTree(name) && m.list.collections[name] == nil {
			return errCollectionGone(name)
		}
	}
	return err
}

func errCollectionGone(name string) error {
	change := "the collection " + name + " is gone, and the store has a row of it"
	const remedy = "keep its Part, or delete its rows first"
	return &backend.TypeError{Value: "state", Changes: []string{change}, Remedy: remedy}
}

// convertRows takes the rows in the state of an entity or a page through the steps of their types. The
// rows of a collection that is gone stay as they are: they were stored after the release was judged.
func (m *migration) convertRows(from int, s anyState) error {
	if s.Rows == nil {
		return nil
	}
	converted, err := rows.Convert(*s.Rows, func(collection string, value []byte) ([]byte, error) {
		if work.IsOwnTree(collection) {
			return work.ConvertRow(collection, value, func(p *work.Item) error {
				return m.convertPending(from, kindIn(p.To()), p)
			})
		}
		return m.convertRow(from, collection, value)
	})
	s.Rows = &converted
	return err
}

func (m *migration) convertRow(from int, collection string, value []byte) ([]byte, error) {
	value, err := m.list.rowSteps[collection].Since(from).Apply(value)
	if err != nil {
		return nil, fmt.Errorf("migrate it: %w", err)
	}
	return value, nil
}

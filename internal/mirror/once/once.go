// Package once runs one query on an epoch of a store, in a mirror that lasts no longer.
package once

import (
	"context"
	"errors"
	"strings"

	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/internal/mirror/embedded"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// Query reads only the kinds that a statement names, and only once SQLite has accepted that. The progress may be nil.
func Query(
	ctx context.Context, from lifecycle.Side, types mapping.Types, text string, progress lifecycle.Progress,
	to inside.Results,
) (err error) {
	all, err := mapping.NewLooseSchema(types, nil)
	if err != nil {
		return err
	}
	schema, err := mapping.NewSchema(types, kindsIn(text, all))
	if err != nil {
		return err
	}
	engine, err := embedded.OpenIn(ctx, "")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, engine.Close()) }()

	source := mirror.Source{Objects: from.Objects}
	if progress != nil {
		source.Progress = func(done, all int) { progress("read vnodes", int64(done), int64(all)) }
	}
	open := func(s *mapping.Schema) (*mirror.Mirror, error) {
		program := mirror.Program{Schema: s, Version: from.Record.StateVersion}
		return mirror.Open(ctx, engine, source, program, from.Record.Identity)
	}
	m, err := open(schema)
	if err != nil {
		return err
	}
	if mistake := m.Check(ctx, text); mistake != nil {
		// The message is to list all tables.
		if m, err = open(all); err != nil {
			return err
		}
		return m.Explain(mistake, text)
	}

	reached, err := m.Advance(ctx, from.Record)
	if err != nil {
		return err
	}
	return m.Read(ctx, reached, func(s mirror.Snapshot) error { return m.Ask(ctx, s.Tx, text, to) })
}

// kindsIn returns those whose tables a text may name.
func kindsIn(text string, all *mapping.Schema) (kinds []string) {
	for _, t := range all.Tables() {
		if mirror.Mentions(text, t.Name) {
			kind, _, _ := strings.Cut(t.Of, ".")
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

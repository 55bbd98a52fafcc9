package entity

import (
	"fmt"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// A draft has the version of its entity's state, and is converted with that. Its root may have committed before the
// deploy, so it must land as if it had been part of the state.

// judgeDrafts returns why the release cannot take those of the entity with a key.
func (m *migration) judgeDrafts(key []byte, s anyState) error {
	for _, d := range work.Of(s.Pending).Drafts() {
		if err := m.judgeDraft(key, &d); err != nil {
			// The remedy names a command that does not list what is within a draft.
			const text = "the draft of %s, which sheaf pending --only draft shows: %w"
			return fmt.Errorf(text, d.Step, err)
		}
	}
	return nil
}

func (m *migration) judgeDraft(key []byte, d *work.Draft) error {
	for p := range d.Items() {
		if err := m.judgeCommand(m.nameOf(kindIn(string(key)), p, p.Head()), p.Head(), p.Body()); err != nil {
			return err
		}
	}
	for _, l := range d.Layers {
		for _, change := range l.Rows {
			if m.list.collections[change.Collection] == nil {
				return errCollectionGone(change.Collection)
			}
		}
		if l.State == nil {
			continue
		}
		if err := m.judgeState(key, l.State); err != nil {
			return err
		}
	}
	return nil
}

// draftedKind returns the kind of an entity that only its draft brings about; empty if it has no such draft.
func (m *migration) draftedKind(from int, s anyState) string {
	for _, d := range work.Of(s.Pending).Drafts() {
		if state := work.Top(d.Layers).State; state != nil {
			drafted, _ := m.kindsOf(from, state) // convertDrafts returns the error
			return kindSet(reflect.NewAt(m.list.kinds, drafted.of).Elem())
		}
	}
	return ""
}

// convertDrafts takes their states and rows through the steps of their types. [work.Rewrite] reaches their commands.
func (m *migration) convertDrafts(from int, s anyState) error {
	for _, d := range work.Of(s.Pending).Drafts() {
		for i := range d.Layers {
			if err := m.convertLayer(from, &d.Layers[i]); err != nil {
				return fmt.Errorf("the draft of %s: %w", d.Step, err)
			}
		}
	}
	return nil
}

func (m *migration) convertLayer(from int, l *work.Layer) (err error) {
	for i := range l.Rows {
		change := &l.Rows[i]
		if change.Verb != rows.Puts && change.Verb != rows.Appends {
			continue
		}
		if change.Value, err = m.convertRow(from, change.Collection, change.Value); err != nil {
			return err
		}
	}
	if l.State == nil {
		return nil
	}

	drafted, err := m.kindsOf(from, l.State)
	if err != nil {
		return err
	}
	if err := m.convert(from, drafted); err != nil {
		return err
	}
	l.State, err = m.values.encode(drafted.of, drafted.Kept)
	return err
}

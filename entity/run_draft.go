package entity

import (
	"errors"
	"fmt"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// This file runs the method of a participant. That sees what its transaction has done in the entity so far, and
// leaves the state as it is committed.

var errAfterDelete = errors.New("an earlier step of its transaction has deleted the entity")

// runOnLayers is [visit.run] for such a method. If that succeeds and does more than read, it also returns the next
// layer.
func (v *visit) runOnLayers(t *Turn, j *job, layers []work.Layer) (_ outcome, next *work.Layer) {
	top := work.Top(layers)
	if top.Deletes {
		return failed(errAfterDelete), nil
	}
	field := v.field(j)
	committed, kept := *field, v.state.Kept
	if top.State != nil { // the method then gets a copy, so nothing needs to be undone
		defer func() { *field, v.state.Kept = committed, kept }()
	}
	if err := v.replay(t, field, layers); err != nil {
		return failed(err), nil
	}

	t.draft = &drafting{inherited: top.Added}
	o := v.run(t, j)
	if !o.commits() {
		return o, nil
	}

	// Rows bring their entity about. A reader of the draft knows no type, and so needs that value in the layer.
	if *field == nil && t.changesRows() {
		*field = v.newValue()
		o.changed = true
	}
	next, err := v.capture(t, &top, o.changed)

	switch {
	case top.State != nil:
	case !o.existed:
		*field = nil
	case o.changed:
		t.restore()
	}
	if err != nil {
		return failed(err), nil
	}
	return o, next
}

// replay gives a turn, and the field of its kind, the changes in some layers.
func (v *visit) replay(t *Turn, field *unsafe.Pointer, layers []work.Layer) (err error) {
	defer recoverTurn(&err) // a decoder may be code of the program
	t.restage(layers)
	state := work.Top(layers).State
	if state == nil {
		return nil
	}
	drafted, err := v.values.decode(state)
	if err != nil {
		return &panicked{fmt.Errorf("decode the state of a draft: %w", err)}
	}
	*field = *(*unsafe.Pointer)(unsafe.Add(drafted.of, t.part.offset))
	v.state.Kept = drafted.Kept
	return nil
}

// capture returns the effects of a method that has run on a layer, and has changed the state or not. It returns nil if
// the method has only read.
func (v *visit) capture(t *Turn, top *work.Layer, changed bool) (_ *work.Layer, err error) {
	defer recoverTurn(&err) // as may an encoder
	kept := v.state.Kept
	if t.dropsAll && kept != nil {
		kept, changed = nil, true
	}
	if !changed && !t.hasStagedBeyond(top) {
		return nil, nil
	}
	next := t.layer()
	next.State = top.State
	if changed {
		if next.State, err = v.values.encode(v.state.of, kept); err != nil {
			return nil, &panicked{fmt.Errorf("encode the state: %w", err)}
		}
	}
	return next, nil
}

package ledger

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// CheckPinName returns [backend.ErrPinName] if name cannot be a savepoint's name.
func CheckPinName(name string) error {
	if ok, err := regexp.MatchString(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$`, name); err != nil || !ok {
		return fmt.Errorf("savepoint %.100q: %w", name, backend.ErrPinName)
	}
	return nil
}

// WithPin adds a savepoint to rec, which [Record.Next] returned, so that rec keeps another commit record. The error
// wraps one of the errors of savepoints, or [backend.ErrCollected] if that record is below rec's floor and its history
// does not keep it.
//
// If all places are taken, the oldest savepoint that would expire gives up its own.
func WithPin(rec *Record, name string, pinned *Record) error {
	before := rec.Pins
	if len(before) >= layout.MaxPins {
		rec.Pins = withoutOldestExpiring(before)
	}
	err := insertPin(rec, name, pinned)
	if err != nil {
		rec.Pins = before
	}
	return err
}

// withoutOldestExpiring returns a copy of some pins without the oldest one that expires, if there is one.
func withoutOldestExpiring(pins []backend.Pin) []backend.Pin {
	var oldest backend.Pin
	for _, p := range pins {
		if p.Until != 0 && (oldest.Until == 0 || p.Seq < oldest.Seq) {
			oldest = p
		}
	}
	return slices.DeleteFunc(slices.Clone(pins), func(p backend.Pin) bool { return p == oldest })
}

// insertPin is [WithPin] for a pin that takes the place of no other.
func insertPin(rec *Record, name string, pinned *Record) error {
	at, taken := rec.findPin(name)
	err := CheckPinName(name)
	switch {
	case err != nil:
		return err
	case taken:
		err = backend.ErrPinTaken
	case len(rec.Pins) >= layout.MaxPins:
		err = backend.ErrPins
	case pinned.Epoch == 0:
		err = backend.ErrUnsealed
	case pinned.Seq < rec.Floor.Seq && !slices.ContainsFunc(rec.History, func(s Step) bool { return s.Seq == pinned.Seq }):
		err = backend.ErrCollected
	}
	if err != nil {
		return fmt.Errorf("keep epoch %d as savepoint %q: %w", pinned.Epoch, name, err)
	}
	rec.Pins = slices.Insert(rec.Pins, at,
		backend.Pin{Name: name, Seq: pinned.Seq, Digest: pinned.digest, Epoch: pinned.Epoch})
	return nil
}

// WithPinUntil is [WithPin] for a savepoint that expires at a time. It replaces such a one of that name,
// and takes the place of no other.
func WithPinUntil(rec *Record, name string, pinned *Record, until vnode.Millis) error {
	rec.Pins = slices.DeleteFunc(rec.Pins, func(p backend.Pin) bool { return p.Name == name && p.Until != 0 })
	if err := insertPin(rec, name, pinned); err != nil {
		return err
	}
	at, _ := rec.findPin(name)
	rec.Pins[at].Until = until
	return nil
}

// WithoutPin removes a savepoint from rec, which [Record.Next] returned. Objects that only this savepoint kept
// may then be deleted by garbage collection. If there is no savepoint of that name, it returns [backend.ErrNoPin].
func WithoutPin(rec *Record, name string) error {
	at, found := rec.findPin(name)
	if !found {
		return fmt.Errorf("drop savepoint %q: %w: there is %s", name, backend.ErrNoPin, rec.pinNames())
	}
	rec.Pins = slices.Delete(rec.Pins, at, at+1)
	return nil
}

func (r *Record) findPin(name string) (int, bool) {
	return slices.BinarySearchFunc(r.Pins, name, func(p backend.Pin, name string) int { return cmp.Compare(p.Name, name) })
}

func (r *Record) pinNames() string {
	if len(r.Pins) == 0 {
		return "none"
	}
	names := make([]string, len(r.Pins))
	for i, p := range r.Pins {
		names[i] = p.Name
	}
	return strings.Join(names, ", ")
}

// PinNamed returns the savepoint with that name; false if there is none.
func (r *Record) PinNamed(name string) (backend.Pin, bool) {
	i, found := r.findPin(name)
	if !found {
		return backend.Pin{}, false
	}
	return r.Pins[i], true
}

// PinOf returns a savepoint that keeps epoch e; false if there is none.
func (r *Record) PinOf(e vnode.Epoch) (backend.Pin, bool) {
	i := slices.IndexFunc(r.Pins, func(p backend.Pin) bool { return p.Epoch == e })
	if i < 0 {
		return backend.Pin{}, false
	}
	return r.Pins[i], true
}

// keeps reports whether collection leaves the record at seq alone while r is the newest record.
func (r *Record) keeps(seq uint64) bool {
	return seq >= r.Floor.Seq || slices.ContainsFunc(r.holds(), func(p backend.Pin) bool { return p.Seq == seq })
}

// Pinned reads the record that p keeps. The savepoint p belongs to the record by, which the [Ledger] has returned.
// The error is [backend.ErrCollected] if the savepoint has been dropped meanwhile, and a [backend.MissingError] if the
// savepoint is in force and its record is gone (I9, I10).
func (l *Ledger) Pinned(ctx context.Context, by *Record, p backend.Pin) (*Record, error) {
	r, err := l.pinnedBare(ctx, by, p)
	if err != nil {
		return nil, err
	}
	return l.completed(ctx, r)
}

func (l *Ledger) pinnedBare(ctx context.Context, by *Record, p backend.Pin) (*Record, error) {
	key := recordKey(p.Seq)
	r, err := l.getBare(ctx, p.Seq)
	switch {
	case err == nil && r.digest == p.Digest:
		return r, nil
	case err == nil: // a suspended writer created it after the pin was dropped
		err = corrupt(key, "it is not the record that savepoint %q keeps", p.Name)
	case errors.Is(err, backend.ErrNotFound):
		err = &backend.MissingError{Object: key, NamedBy: recordKey(by.Seq)}
	}
	return nil, l.explain(ctx, p.Seq, err)
}

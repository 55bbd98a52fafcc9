package lifecycle

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// This file heals the newest point of a series from its store.

// Part is some of an object of a point, within one piece.
type Part struct {
	Key string
	backend.Range
}

// Parts cuts the objects of a point into parts of at most a size, which divides that of a piece.
func (p *Point) Parts(most int64) (all []Part) {
	for key, size := range p.Objects {
		for at := int64(0); at < size; at += most {
			all = append(all, Part{key, backend.Range{Offset: at, Size: min(most, size-at)}})
		}
	}
	return all
}

// Mend compares a part of the newest point with the store. The archive must have no cache. If the two
// differ and the store's object is whole, that replaces the piece. The finding says what was damaged.
func (s *Series) Mend(
	ctx context.Context, archive backend.Objects, store ledger.Restorer, part Part,
) (finding, _ error) {
	p := s.Newest()
	size := p.Objects[part.Key]
	if size < part.Offset+part.Size {
		return nil, nil // it was a part of an earlier point
	}
	copied, err := p.readBack(ctx, archive, part)
	if err != nil {
		return nil, err
	}
	if !differs(ctx, store.Objects, part, copied) {
		return nil, nil
	}

	// Either may be the damaged one, and only a digest tells.
	number := part.Offset / pieceSize
	whole := backend.Range{Offset: number * pieceSize, Size: min(pieceSize, size-number*pieceSize)}
	data, err := store.Objects.Get(ctx, part.Key, whole)
	if err == nil {
		err = checkObject(ctx, store, part.Key, data)
	}
	if isDamage(err) {
		const text = "the store's %s differs from its backup, which stays as it is (see sheaf heal): %w"
		return fmt.Errorf(text, part.Key, err), nil
	}
	if err != nil {
		return nil, nil //nolint:nilerr // the store has moved on, and the next point will not need the object
	}

	const text = "its copy of %s was damaged or could not be read, and the store has replaced it: " +
		"check its disk or the bucket's rules, and run sheaf backups --verify"
	piece := p.pieceKey(part.Key, number)
	if _, isPacked := p.Packed[part.Key]; isPacked { // a pack is never changed, so the next point has it anew
		delete(s.have, piece)
		return fmt.Errorf(text, part.Key), s.archive.Delete(ctx, piece)
	}
	return fmt.Errorf(text, part.Key), archive.Put(ctx, piece, data)
}

// readBack returns a part of the point. It returns no bytes if the location serves other objects but not
// this one, as in a cold storage class.
func (p *Point) readBack(ctx context.Context, archive backend.Objects, part Part) ([]byte, error) {
	var unread error
	for range 2 {
		var copied []byte
		if copied, unread = (pointView{archive, p}).Get(ctx, part.Key, part.Range); unread == nil {
			return copied, nil
		}
	}
	if _, err := archive.Get(ctx, pointKey(p.Number), backend.Range{}); err != nil {
		return nil, unread
	}
	return nil, nil
}

// differs reports whether the store has other bytes for a part than its copy, and that matters.
func differs(ctx context.Context, store backend.Objects, part Part, copied []byte) bool {
	own, err := store.Get(ctx, part.Key, part.Range)
	if err != nil || bytes.Equal(own, copied) { // what the store has collected, the next point does not need
		return false
	}
	if !isShape(part.Key) {
		return true
	}
	form, err := ledger.NewStoredForm()
	return err == nil && form.CheckShape(part.Key, copied) != nil // another release may have compressed it
}

var errUnnamed = errors.New("the newest record does not name the object")

// checkObject checks an object of a store by its digests. The data is all of it, unless it is a segment
// or a parcel, which are read again.
func checkObject(ctx context.Context, store ledger.Restorer, key string, data []byte) error {
	for _, segment := range store.Record.Segments {
		if segment.Object() != key {
			continue
		}
		// The object of a record has that too, and may hold further segments.
		if err := store.CheckSegment(ctx, segment); err != nil || segment.Host == 0 {
			return err
		}
	}
	for _, p := range store.Record.Parcels {
		if p.Key() == key {
			_, err := store.Parcel(ctx, p)
			return err
		}
	}

	form, err := ledger.NewStoredForm()
	if err != nil {
		return err
	}
	if isShape(key) {
		return form.CheckShape(key, data)
	}
	seq, isRecord := recordNumber(key)
	if !isRecord {
		return errUnnamed
	}
	_, err = form.Read(seq, data)
	return err
}

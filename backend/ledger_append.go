package backend

import (
	"context"
	"errors"
	"fmt"
)

// Outcome is the result of [Ledger.Append].
type Outcome int

// The outcomes of an append.
const (
	// Unknown: the record may exist, or may still appear. The writer must not report a result or try another record
	// until it has appended the same record again with another outcome, or has stepped down.
	Unknown Outcome = iota
	// Won: the record is in the ledger and in force.
	Won
	// Lost: another record has that sequence number.
	Lost
	// Void: the sequence number is below a floor. The writer was suspended, and any record at that number is void; the
	// writer steps down.
	Void
)

// String names the outcome.
func (o Outcome) String() string { return [...]string{"unknown", "won", "lost", "void"}[o] }

// Append tries once to create rec, made with [Record.Next] from a record that the ledger returned or created. It
// returns the record at that sequence number: rec itself if Won, the winner if Lost. The error is nil unless the
// outcome is Unknown. If it is not [ErrUnknown], this call wrote nothing, and if it is [ErrInvalid], the record can
// never be written. Append takes one create, and usually one get unless the same writer has created the record before and that carries segments.
//
// After a create with unknown outcome it does not read the record back: a record that can be read need not be durable.
func (l *Ledger) Append(ctx context.Context, rec *Record) (Outcome, *Record, error) {
	data, sum, err := l.codec.encode(rec)
	if err != nil {
		return Unknown, nil, fmt.Errorf("append: %w: %w", ErrInvalid, err)
	}
	if err := l.floors.finish(ctx, rec); err != nil {
		return Unknown, nil, fmt.Errorf("append record %d: %w", rec.Seq, err)
	}

	createErr := l.objects.Create(ctx, recordKey(rec.Seq), data)
	stands := rec
	switch {
	case createErr == nil:
		rec.digest, rec.size = sum, int64(len(data))
	case errors.Is(createErr, ErrExists):
		stands, err = l.readBack(ctx, rec)
		if err != nil {
			return Unknown, nil, inDoubt(rec, createErr, err)
		}
	default:
		return Unknown, nil, fmt.Errorf("append record %d: %w", rec.Seq, createErr)
	}

	return l.judge(ctx, rec, stands, createErr)
}

// readBack returns the record at rec's sequence number: rec itself if its create succeeded, nil if there is none.
func (l *Ledger) readBack(ctx context.Context, rec *Record) (*Record, error) {
	found, err := l.get(ctx, rec.Seq)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	case found.Nonce == rec.Nonce:
		rec.digest, rec.size = found.digest, found.size
		return rec, nil
	}
	return found, rec.samePlace(found)
}

// judge checks the floors before it reports any outcome of a create (I9). It follows them from the floor of the record
// before rec. That is rec's own floor, or the one before if rec raises the floor; the lower number is right in both
// cases.
//
// After its own host a writer needs no such check. A record of anybody else at that number is a fence, whose name is never free again.
func (l *Ledger) judge(ctx context.Context, rec, stands *Record, createErr error) (Outcome, *Record, error) {
	var floor Floor
	var err error
	if createErr != nil || !rec.afterHost || rec.fence {
		floor, err = l.floors.last(ctx, max(rec.Floor.K, 1)-1)
	}
	switch {
	case err != nil:
		return Unknown, nil, inDoubt(rec, createErr, err)
	case rec.Seq < floor.Seq:
		return Void, nil, nil
	case stands == nil:
		return Unknown, nil, inDoubt(rec, createErr, nil)
	}

	l.recordDurable(rec.Seq)
	if stands != rec {
		return Lost, stands, nil
	}

	l.hints.remember(rec)
	l.floors.thinning.created(rec)
	return Won, rec, nil
}

func inDoubt(rec *Record, createErr, err error) error {
	return fmt.Errorf("append record %d: %w", rec.Seq, errors.Join(createErr, ErrUnknown, err))
}

// recordDurable records that the store answered a create of the record at seq. This proves that the
// record is durable, and so is every record before it, since they are in the same directory.
func (l *Ledger) recordDurable(seq uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.durable = max(l.durable, seq+1)
}

// Hint stores the number of the newest record created by this Ledger, for the next search, if the last hint is some
// records or a minute old. A writer calls it when no caller is waiting. The error is only for the log: without the hint, a search
// takes a few more gets.
func (l *Ledger) Hint(ctx context.Context) error { return l.hints.write(ctx, l.hints.due()) }

// Close writes a last hint, if this Ledger has created a record since the one before.
func (l *Ledger) Close(ctx context.Context) error { return l.hints.write(ctx, 1) }

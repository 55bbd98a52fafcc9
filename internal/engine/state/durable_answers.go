package state

import (
	"context"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/vnode"
)

// The owner reads the live state or rows, and holds its answer until the same activation has sealed
// them, or synced their note (I28). A turn that changes a page also changes its entity, so the mark of
// that one key tells. An entity that never rests is read as soon as any other.

// moment is the point in the history of an entity at which it was read.
type moment struct {
	slice         access.Slice // tells the activation: the next one uses the same marks for other changes
	mark          uint64       // of the entity's last change
	noted, sealed uint64       // the marks of the slice, when it was last looked at
	chainBytes    int
}

func (rs *Reads) momentOf(s access.Slice, key string) moment {
	hash, _ := rs.types.hashKey(&key) // the reader has checked the key
	m := moment{slice: s, mark: s.MarkOf(hash, &key), chainBytes: s.ChainBytes()}
	m.noted, m.sealed = s.Marks()
	return m
}

// answerDurablyTo answers another member, apart from the connection's goroutine.
func (rs *Reads) answerDurablyTo(peer string, q wire.Query) {
	rs.process.Background(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, min(q.Durable.Within, mostFindTime))
		defer cancel()
		x := wire.Answer{Ticket: q.Ticket, AppVersion: rs.states.version, Last: true}
		x.Version = rs.newest.Load().View.Assignment.Version

		switch d, err := rs.answerDurably(ctx, q); {
		case ctx.Err() != nil:
			return // after a silence it asks again, with more patience
		case err == errLost || err == errElsewhere || rs.process.Err() != nil:
			x.Lost = true
		case err != nil:
			x.Err = err.Error()
		case q.Durable.Collection != "":
			x.Data = d.batch.Encode()
		default:
			x.Data = d.state
			x.Found = d.state != nil
		}
		rs.tellInParts(peer, x)
	})
}

// answerDurably tries once. After errLost or errElsewhere, the reader is to ask again.
func (rs *Reads) answerDurably(ctx context.Context, q wire.Query) (durable, error) {
	read := rs.readRows
	if q.Durable.Collection == "" {
		read = rs.readState
	}
	d, at, err := read(ctx, q)
	// An open patch is shown to nobody, and only the same activation continues it. The last one waits for all.
	if err == nil && !d.batch.IsOpen() {
		err = rs.awaitDurable(ctx, q, at)
	}
	if err != nil {
		return durable{}, err
	}
	d.version = rs.states.version
	return d, nil
}

func (rs *Reads) readState(ctx context.Context, q wire.Query) (durable, moment, error) {
	var at moment
	key := string(q.Key)
	hash, _ := rs.types.hashKey(&key)
	l, err := rs.lookFor(ctx, q, func(s access.Slice) (looked, error) {
		at = rs.momentOf(s, key)
		return rs.lookAt(s, hash, &key)
	})
	if err == nil {
		err = rs.finish(ctx, q.Vnode, l)
	}
	switch {
	case err != nil:
		return durable{}, moment{}, err
	case !l.found:
		return durable{}, at, nil
	}
	return durable{state: l.data}, at, nil
}

// lookFor runs a function once on a slice that has all which the reader knows to be sealed. It does not
// wait for events that are on their way. After an error the function may still run.
func (rs *Reads) lookFor(ctx context.Context, q wire.Query, look func(access.Slice) (looked, error)) (*looked, error) {
	return rs.queryOnce(ctx, q.Vnode, &q.Tip, look)
}

// awaitDurable returns once no crash can undo a moment.
func (rs *Reads) awaitDurable(ctx context.Context, q wire.Query, at moment) error {
	began, pauses := time.Now(), newAskAgain()
	for {
		news, epoch := rs.process.NextNews(), rs.newest.SealedEpoch()
		journal := rs.process.JournalWriter()
		switch {
		case journal != nil && at.mark <= at.noted && journal.SyncedOf(ctx, q.Vnode), at.mark <= at.sealed:
			return nil
		case rs.isBetterLoaded(at.chainBytes, q.Durable.LoadsUpTo):
			return errChanged
		}
		if haste := q.Durable.Haste; haste != 0 && time.Since(began) >= haste {
			rs.hurry(epoch)
		}
		if rs.awaitChange(ctx, news, pauses) != nil {
			const text = "the last change of the entity is not committed yet: %w"
			return rs.process.RequestGaveUp(ctx, fmt.Errorf(text, context.Cause(ctx)))
		}
		if rs.newest.SealedEpoch() != epoch {
			pauses.Reset() // the vnode learns of the record a moment later
			began = time.Now()
		}

		_, err := rs.lookFor(ctx, q, func(s access.Slice) (looked, error) {
			if s != at.slice {
				return looked{}, errLost
			}
			at.noted, at.sealed = s.Marks()
			return looked{}, nil
		})
		if err != nil {
			return err
		}
	}
}

// While callers wait for replies, a bucket has its next epoch within this time after the last.
const busyEpoch = 250 * time.Millisecond

// isBetterLoaded reports whether a reader is to take a vnode of some size from the store, instead of
// waiting for a commit. It takes at most a limit.
func (rs *Reads) isBetterLoaded(size, limit int) bool {
	if limit == 0 || size > limit {
		return false
	}
	if size <= smallOnDisk {
		return true
	}

	// A busy service commits sooner than many readers could each decode the vnode.
	known := rs.newest.Load()
	mayCommitSoon := time.Since(known.SealedAt) < busyEpoch
	return !mayCommitSoon && rs.loads.take(size, known.Rec.Epoch)
}

// hurry asks for the epoch after a sealed one. Of all who wait, the first one asks.
func (rs *Reads) hurry(sealed vnode.Epoch) {
	if next := uint64(sealed) + 1; rs.hurried.Swap(next) != next {
		rs.coordinator.Tell(wire.Hurry{})
	}
}

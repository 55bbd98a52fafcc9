package actors

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
	"github.com/sheaf-go/sheaf/vnode"
)

// reads reads the states of keys: those of this instance, of others, and of the store.
type reads[K vnode.Key, S any] struct {
	process *process
	newest  *newestRecord
	system  *localActors
	peers   *peers
	routing *routing
	replies *replies
	epochs  *epochs
	ledger  *backend.Ledger // nil for a client
	store   backend.Objects
	keys    vnode.KeyOps[K]
	state   vnode.Codec[S]
	states  stateVersions[S]
	vnodes  []*vnode.Queries[K, S] // one for each vnode, also of other instances; none for a client
	limiter *readLimiter
	finds   remoteReads
}

// openQueries makes the queries of this instance's vnodes.
func (rs *reads[K, S]) openQueries() {
	for v := range rs.process.capacity {
		rs.vnodes = append(rs.vnodes, vnode.NewQueries(func(q *vnode.Query[K, S]) { rs.system.Root.Send(rs.system.vnodes[v], q) }))
	}
}

// Get returns a copy of the live state of a key; false if it has none. The state includes all events that producers of this process
// have sent before. It may not be sealed yet: a crash can undo it.
func (in *Instance[K, E, S]) Get(ctx context.Context, k K) (s S, found bool, err error) {
	return in.reads.get(ctx, k)
}

func (rs *reads[K, S]) get(ctx context.Context, k K) (s S, found bool, err error) {
	hash := rs.keys.Hash(k)
	v := vnode.Of(hash, rs.process.capacity)
	codec := rs.state
	encoded, found, err := rs.getHere(ctx, v, hash, k)
	for err == errElsewhere {
		if encoded, found, codec, err = rs.getRemote(ctx, v, rs.keys.Append(nil, k)); err == errHere {
			codec = rs.state
			encoded, found, err = rs.getHere(ctx, v, hash, k)
		}
	}
	if err == nil && found {
		err = guarded(func() error { return codec.Decode(encoded, &s) })
	}
	if err != nil {
		return s, false, fmt.Errorf("get: %w", err)
	}
	return s, found, nil
}

// getHere returns the encoded state of a key from a vnode of this instance.
func (rs *reads[K, S]) getHere(ctx context.Context, v vnode.ID, hash uint64, k K) ([]byte, bool, error) {
	var encoded []byte
	var found bool
	err := rs.query(ctx, v, func(slice *vnode.Slice[K, S]) (err error) {
		encoded, found, err = rs.encodeState(slice, hash, k)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	return encoded, found, nil
}

func (rs *reads[K, S]) encodeState(slice *vnode.Slice[K, S], hash uint64, k K) (encoded []byte, found bool, err error) {
	live, ok := slice.Get(hash, k)
	if !ok {
		return nil, false, nil
	}
	encoded, err = rs.state.Append(nil, live)
	return encoded, true, err
}

type elsewhere struct{}

func (elsewhere) Error() string { return "the vnode belongs to another instance" }

var errElsewhere error = elsewhere{}

// newAskAgain returns the pauses between two queries to a vnode that could not answer.
func newAskAgain() *backoff.Backoff {
	return &backoff.Backoff{First: time.Millisecond, Most: time.Second}
}

// query runs a function in a vnode's turn. The function sees all events that this process has sent before. While the vnode has no
// slice, or lacks such events, query asks again. If another instance owns the vnode, the error is errElsewhere. If query returns an
// error, the function may still run.
func (rs *reads[K, S]) query(ctx context.Context, v vnode.ID, run func(*vnode.Slice[K, S]) error) error {
	for retry := newAskAgain(); ctx.Err() == nil; {
		if err := rs.awaitCurrent(ctx); err != nil {
			return err
		}
		k := rs.newest.Load()
		if rs.peers.clustered() && !k.owns(v) {
			return errElsewhere
		}
		if err := rs.limiter.enter(ctx); err != nil {
			return err
		}
		answer := make(chan error, 1)
		rs.vnodes[v].Ask(&vnode.Query[K, S]{
			Version: k.view.Assignment.Version, Tip: k.view.Tips[v], Written: rs.replies.written(v),
			Run:  func(s *vnode.Slice[K, S], _ *vnode.View) { answer <- guarded(func() error { return run(s) }) },
			Lost: func() { answer <- errLost },
		})
		rs.limiter.leave()
		select {
		case err := <-answer:
			if err != errLost {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("vnode %d has not answered: %w", v, context.Cause(ctx))
		case <-rs.process.ctx.Done():
			return rs.process.Err()
		}
		_ = retry.Wait(ctx)
	}
	return fmt.Errorf("vnode %d has not answered: %w", v, context.Cause(ctx))
}

// awaitCurrent waits until this instance knows the newest record, if the process was suspended: other members may own its vnodes by now.
func (rs *reads[K, S]) awaitCurrent(ctx context.Context) error {
	if !rs.peers.clustered() || rs.process.client || rs.process.asleep.current() {
		return nil
	}
	if err := rs.process.await(ctx, rs.process.asleep.current); err != nil {
		return fmt.Errorf("this process was suspended and looks for the newest record: %w", err)
	}
	return nil
}

type lost struct{}

func (lost) Error() string { return "the vnode has no slice now" }

var errLost error = lost{}

// guarded runs a function of the app; a panic becomes an error.
func guarded(f func() error) (err error) {
	defer func() {
		if x := recover(); x != nil {
			err = fmt.Errorf("the app panicked: %v", x)
		}
	}()
	return f()
}

// Scan calls yield with a copy of the live state of every key, vnode by vnode, until yield returns false. It reads each vnode
// at one moment, but different vnodes at different moments; [Instance.ScanAt] reads one epoch.
func (in *Instance[K, E, S]) Scan(ctx context.Context, yield func(K, S) bool) error {
	return in.reads.scan(ctx, yield)
}

func (rs *reads[K, S]) scan(ctx context.Context, yield func(K, S) bool) error {
	for v := range rs.process.capacity {
		codec := rs.state
		delta, err := rs.copyHere(ctx, vnode.ID(v))
		for err == errElsewhere {
			if delta, codec, err = rs.scanRemote(ctx, vnode.ID(v)); err == errHere {
				codec = rs.state
				delta, err = rs.copyHere(ctx, vnode.ID(v))
			}
		}
		if err != nil {
			return fmt.Errorf("scan vnode %d: %w", v, err)
		}
		if goOn, err := rs.each(delta, codec, yield); !goOn || err != nil {
			return err
		}
	}
	return nil
}

// copyHere encodes all entries of a vnode of this instance.
func (rs *reads[K, S]) copyHere(ctx context.Context, v vnode.ID) ([]byte, error) {
	var delta []byte
	err := rs.query(ctx, v, func(s *vnode.Slice[K, S]) (err error) {
		delta, err = rs.copyOf(s)
		return err
	})
	if err != nil {
		return nil, err
	}
	return delta, nil
}

// copyOf encodes all entries of a slice.
func (rs *reads[K, S]) copyOf(s *vnode.Slice[K, S]) (delta []byte, err error) {
	var key, value []byte
	for k, state := range s.All {
		key = rs.keys.Append(key[:0], k)
		if value, err = rs.state.Append(value[:0], state); err != nil {
			return nil, err
		}
		delta = vnode.AppendEntry(delta, vnode.Entry{Key: key, Value: value})
	}
	return delta, nil
}

func (rs *reads[K, S]) each(delta []byte, codec vnode.Codec[S], yield func(K, S) bool) (goOn bool, err error) {
	for len(delta) > 0 {
		var e vnode.Entry
		if e, delta, err = vnode.NextEntry(delta); err != nil {
			return false, err
		}
		k, s, err := rs.decode(e.Key, e.Value, codec)
		if err != nil || !yield(k, s) {
			return false, err
		}
	}
	return true, nil
}

func (rs *reads[K, S]) decode(key, value []byte, codec vnode.Codec[S]) (k K, s S, err error) {
	if k, err = rs.keys.Decode(key); err != nil {
		return k, s, err
	}
	err = guarded(func() error { return codec.Decode(value, &s) })
	return k, s, err
}

// GetSealed returns the state of a key at the newest sealed epoch of the store. After Flush it includes all events sent
// before. Each call searches for the newest record and reads the key's vnode from the store.
func (in *Instance[K, E, S]) GetSealed(ctx context.Context, k K) (s S, found bool, epoch vnode.Epoch, err error) {
	for {
		s, found, epoch, err = in.reads.getSealed(ctx, k)
		if !errors.Is(err, backend.ErrCollected) {
			return s, found, epoch, err
		}
	}
}

// missed returns [backend.ErrCollected] if err names an object that was collected after rec was read (I9), else err.
func (rs *reads[K, S]) missed(ctx context.Context, rec *backend.Record, err error) error {
	var missing *backend.MissingError
	if errors.As(err, &missing) {
		if why := rs.ledger.Absent(ctx, missing.Object, rec); errors.Is(why, backend.ErrCollected) {
			return why
		}
	}
	return err
}

func (rs *reads[K, S]) getSealed(ctx context.Context, k K) (s S, found bool, epoch vnode.Epoch, err error) {
	rec, err := rs.ledger.NewestDurable(ctx, rs.newest.Load().rec)
	if err != nil {
		return s, false, 0, fmt.Errorf("get sealed: %w", rs.because(err))
	}
	codec, err := rs.states.of(rec.StateVersion)
	if err != nil {
		return s, false, 0, fmt.Errorf("get sealed: %w", err)
	}
	v := vnode.Of(rs.keys.Hash(k), rs.process.capacity)
	want := string(rs.keys.Append(nil, k))
	slices := backend.Restorer{Objects: rs.store, Record: rec}
	err = slices.Restore(ctx, []vnode.ID{v}, func(r backend.RestoredSlice) error {
		return r.Apply(func(e vnode.Entry) (err error) {
			if string(e.Key) != want {
				return nil
			}
			s, found = *new(S), !e.Deleted
			if found {
				err = guarded(func() error { return codec.Decode(e.Value, &s) })
			}
			return err
		})
	})
	if err != nil {
		return s, false, 0, fmt.Errorf("get sealed: %w", rs.because(rs.missed(ctx, rec, err)))
	}
	return s, found, rec.Epoch, nil
}

// because returns the reason why the instance ended, if it has: its store is then closed, and err only says so. Else it
// returns err.
func (rs *reads[K, S]) because(err error) error {
	if ended := rs.process.Err(); ended != nil {
		return ended
	}
	return err
}

// ScanAt calls yield with the state of every key at a retained or pinned epoch, until yield returns false.
func (in *Instance[K, E, S]) ScanAt(ctx context.Context, e vnode.Epoch, yield func(K, S) bool) error {
	return in.reads.scanAt(ctx, e, yield)
}

func (rs *reads[K, S]) scanAt(ctx context.Context, e vnode.Epoch, yield func(K, S) bool) error {
	rec, err := rs.keptRecord(ctx, e)
	if err != nil {
		return fmt.Errorf("scan: %w", rs.because(err))
	}
	codec, err := rs.states.of(rec.StateVersion)
	if err != nil {
		return fmt.Errorf("scan epoch %d: %w", e, err)
	}
	err = backend.Export(ctx, rs.store, rec, func(_ vnode.ID, e vnode.Entry) error {
		k, s, err := rs.decode(e.Key, e.Value, codec)
		if err == nil && !yield(k, s) {
			err = errStop
		}
		return err
	})
	if err = rs.missed(ctx, rec, err); errors.Is(err, backend.ErrCollected) {
		return fmt.Errorf("scan epoch %d: %w", e, ErrNoEpoch)
	}
	if err != nil && err != errStop {
		return fmt.Errorf("scan epoch %d: %w", e, rs.because(err))
	}
	return nil
}

// keptRecord finds a retained or pinned record with e as its newest sealed epoch, written by this instance or another writer.
func (rs *reads[K, S]) keptRecord(ctx context.Context, e vnode.Epoch) (*backend.Record, error) {
	newest, err := rs.ledger.NewestDurable(ctx, rs.newest.Load().rec)
	if err != nil {
		return nil, err
	}
	p, found := newest.PinOf(e)
	if !found {
		return rs.epochs.recordOf(ctx, e)
	}
	rec, err := rs.ledger.Pinned(ctx, newest, p)
	if errors.Is(err, backend.ErrCollected) {
		return nil, fmt.Errorf("epoch %d: %w", e, ErrNoEpoch) // the pin was dropped meanwhile
	}
	return rec, err
}

type stopped struct{}

func (stopped) Error() string { return "stopped" }

var errStop error = stopped{}

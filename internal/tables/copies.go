package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/fanout"
	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/tables/table"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	sweepEvery = 250 * time.Millisecond
	// copyAfter is how long the copy of a table waits in the background, so that a new owner first seals the events that have waited.
	copyAfter = time.Second
	// retryCopies is the longest pause after the disk has refused a copy. Each try may download as much as fits.
	retryCopies  = 30 * time.Second
	copyBytes    = 2 << 20 // of one request
	copiesBehind = 8       // at once, in the background
	keepCopy     = "keep the copy of a table"
	readsStore   = "vnode %d reads %d bytes from the store, which is slower: %w"
)

// copy gives the table its file, unless it has one. If its bytes are nil, it reads them from the store.
func (s *source) copy(ctx context.Context, stored []byte) error {
	p := s.pool
	if p.cfg.Disk == nil {
		return nil
	}
	if err := enter(ctx, s.copying); err != nil {
		return err
	}
	defer func() { <-s.copying }()
	if s.file.Load() != nil {
		return nil
	}
	f, err := s.makeFile(ctx, stored)
	_, refused := errors.AsType[diskError](err)
	if refused || err == nil {
		s.refused.Store(refused)
	}
	if refused {
		p.process.Problems().Failed(api.ProblemDisk, keepCopy, fmt.Errorf(readsStore, s.vnode, s.place.Stored(), err))
	}
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.file.Store(f); p.closed || p.sources[sourceKey{s.place.Object, s.place.Offset}] != s {
		s.closeFile()
	}
	return nil
}

func (s *source) makeFile(ctx context.Context, stored []byte) (*section, error) {
	p := s.pool
	if p.cfg.Root != "" {
		f, err := p.segments.use(s.place.Object)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			err = diskError{err}
		}
		return &section{f, s.place.Offset}, err
	}
	f, err := p.write(s.place.Stored(), func(f File) error {
		if stored != nil {
			return writeAll(f, stored)
		}
		return s.download(ctx, f)
	})
	return &section{reader: f}, err
}

// write returns a new file of some size that a function has filled.
func (p *Pool) write(size int64, fill func(File) error) (File, error) {
	f, err := p.cfg.Disk.Create(size)
	if err != nil {
		return nil, diskError{err}
	}
	if err := fill(f); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

func writeAll(f File, stored []byte) error {
	if _, err := f.Write(stored); err != nil {
		return diskError{err}
	}
	return nil
}

func (s *source) download(ctx context.Context, f File) error {
	if err := enter(ctx, s.pool.copies); err != nil {
		return err
	}
	defer func() { <-s.pool.copies }()
	for at, size := int64(0), s.place.Stored(); at < size; at += copyBytes {
		stored, err := s.get(ctx, table.Range{Offset: at, Size: min(copyBytes, size-at)})
		if err == nil {
			err = writeAll(f, stored)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// CopyAhead copies the tables of vnodes that are to move here. If that fails, they are read from the store.
func (p *Pool) CopyAhead(ctx context.Context, vnodes []vnode.ID) {
	_ = p.copyAll(ctx, func(s *source) bool { return slices.Contains(vnodes, s.vnode) })
}

// copyAll copies the tables of the newest record that a function chooses. It ends when the disk fails.
func (p *Pool) copyAll(ctx context.Context, chosen func(*source) bool) error {
	rec := p.newest.Load().Rec
	p.mu.Lock()
	all := slices.DeleteFunc(slices.Collect(maps.Values(p.sources)), func(s *source) bool {
		return s.Near() || !chosen(s) || !s.namedBy(rec)
	})
	p.mu.Unlock()
	return fanout.Do(ctx, copiesBehind, len(all), func(ctx context.Context, i int) error {
		if err := all[i].copy(ctx, nil); all[i].refused.Load() {
			return err
		}
		return nil // whoever needs the table names a fault of the store
	})
}

// CopyLoop copies the tables of this instance's vnodes, until it ends. During the start it leaves
// the disk to the scratch tables.
func (p *Pool) CopyLoop() {
	ctx := p.process.Context()
	retry := backoff.Backoff{First: copyAfter, Most: retryCopies}
	for pause := copyAfter / 2; backoff.Pause(ctx, pause) == nil; {
		idleclock.Of(ctx).Wait(ctx)
		k := p.newest.Load()
		due := func(s *source) bool {
			return p.process.Started() && k.Owns(s.vnode) && time.Since(s.since) >= copyAfter
		}
		if err := p.copyAll(ctx, due); err != nil { // copy has named the problem
			pause = retry.Next()
			continue
		}
		pause = copyAfter / 2
		retry.Reset()
	}
}

// SweepLoop closes the files that are not needed any more, and all of them when the instance ends.
func (p *Pool) SweepLoop() {
	for backoff.Pause(p.process.Context(), sweepEvery) == nil {
		idleclock.Of(p.process.Context()).Wait(p.process.Context())
		p.sweep()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, s := range p.all() {
		s.closeFile()
	}
}

func (p *Pool) all() []*source {
	return slices.AppendSeq(slices.Collect(maps.Values(p.sources)), maps.Values(p.scratch))
}

// sweep removes the sources for which the sweep before had no use either: until then, vnodes and reads may not have heard of the newest record.
func (p *Pool) sweep() {
	k := p.newest.Load()
	var here vnode.Set
	_, coming := p.plans.Coming()
	for _, v := range slices.Concat(k.Owned, coming, p.heir.Inheritance().Vnodes) {
		here.Add(v)
	}
	refused := false
	p.mu.Lock()
	defer p.mu.Unlock()
	newest := map[vnode.ID]vnode.Epoch{}
	for _, s := range p.sources {
		newest[s.vnode] = max(newest[s.vnode], s.epoch)
	}
	removes := func(s *source, used bool) bool {
		was := s.spare
		if s.spare = !used || !here.Has(s.vnode); was && s.spare {
			s.closeFile()
		}
		return was && s.spare
	}
	maps.DeleteFunc(p.scratch, func(_ vnode.ID, s *source) bool { return removes(s, !s.done) })
	maps.DeleteFunc(p.sources, func(_ sourceKey, s *source) bool {
		s.wanted = here.Has(s.vnode) && s.namedBy(k.Rec)
		refused = refused || s.wanted && s.refused.Load()
		return removes(s, s.wanted || s.epoch > k.Rec.Epoch && s.epoch == newest[s.vnode]) // the next record may name that
	})
	p.full.Store(refused)
	if !refused {
		p.process.Problems().Fine(keepCopy)
	}
}

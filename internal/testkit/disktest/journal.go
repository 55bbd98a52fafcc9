package disktest

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf/internal/journal"
)

// ErrDisk is the error of a disk that fails, or whose process has crashed.
var ErrDisk = errors.New("input/output error")

// Journal is the directory of a journal on a disk that loses and tears writes which are not synced. It outlives the processes that mount it.
type Journal struct {
	mu     sync.Mutex // guards the fields below, and those of its files and mounts
	chance *rand.Rand
	files  map[string]*cached
	token  *token // the valid one; nil if there is none
	full   bool
	lost   int
}

// cached is a file as programs see it, and as the disk has it.
type cached struct {
	cache, durable []byte
	dirty          [][2]int // ranges of the cache that the next sync writes
	writer         *Mount   // the last that has written it
}

// NewJournal returns an empty directory.
func NewJournal(seed uint64) *Journal {
	return &Journal{chance: rand.New(rand.NewPCG(seed, 22)), files: map[string]*cached{}}
}

// CopyTo replaces the files of another directory with those that programs see here.
func (j *Journal) CopyTo(to *Journal) {
	files := map[string]*cached{}
	j.mu.Lock()
	for name, f := range j.files {
		files[name] = &cached{cache: bytes.Clone(f.cache), durable: bytes.Clone(f.cache)}
	}
	j.mu.Unlock()
	to.mu.Lock()
	defer to.mu.Unlock()
	to.files = files
}

// SetFull says whether new files find no room.
func (j *Journal) SetFull(full bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.full = full
}

// MoveAway takes files from the directory, or without names all that it has, also the token. Those
// that are open stay usable. The result puts back each whose name is free, but no token.
func (j *Journal) MoveAway(names ...string) (putBack func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(names) == 0 {
		names = slices.Collect(maps.Keys(j.files))
		j.token = nil
	}
	away := map[string]*cached{}
	for _, name := range names {
		away[name] = j.files[name]
		delete(j.files, name)
	}
	return func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		for name, f := range away {
			if j.files[name] == nil && f != nil {
				j.files[name] = f
			}
		}
	}
}

// Lost returns how many writes a loss of power has met before their sync.
func (j *Journal) Lost() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.lost
}

// Mount is the directory as one process sees it.
type Mount struct {
	*Journal
	pause func() // takes the time of a sync
	dead  bool
	fails bool
}

// Mount returns the directory for a new process. Each sync calls pause first, unless that is nil.
func (j *Journal) Mount(pause func()) *Mount { return &Mount{Journal: j, pause: pause} }

// After returns a pause that takes some time.
func After(d time.Duration) func() { return func() { <-time.After(d) } }

// FailSync makes the next sync fail. As on Linux, its bytes stay in the cache, and no later sync writes them.
func (m *Mount) FailSync() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fails = true
}

// Crash ends the process. If the power fails with it, the disk keeps all, none or some pieces of each write that is not synced.
func (m *Mount) Crash(power bool) {
	const piece = 16
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dead {
		return
	}
	m.dead = true
	for _, name := range []string{"0", "1"} {
		f := m.files[name]
		if f == nil || !power || f.writer != nil && !f.writer.dead { // a process that lives has power
			continue
		}
		for _, r := range f.dirty {
			m.lost++
			kept := [...]float64{0, .5, .9, 1}[m.chance.IntN(4)]
			for at := r[0]; at < r[1]; at += piece {
				if m.chance.Float64() < kept {
					f.flush(at, min(at+piece, r[1]))
				}
			}
		}
		f.cache, f.dirty = append(f.cache[:0], f.durable...), nil
	}
}

func (f *cached) flush(from, to int) {
	if to = min(to, len(f.cache)); from < to {
		f.durable = put(f.durable, f.cache[from:to], from)
	}
}

func put(file, data []byte, at int) []byte {
	file = append(file, make([]byte, max(0, at+len(data)-len(file)))...)
	copy(file[at:], data)
	return file
}

// do runs a function under the lock, unless the process has crashed.
func (m *Mount) do(f func() error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dead {
		return ErrDisk
	}
	return f()
}

// Open implements [journal.Disk].
func (m *Mount) Open(name string, _ bool) (f journal.File, err error) {
	err = m.do(func() error {
		if m.files[name] == nil {
			return fs.ErrNotExist
		}
		f = mounted{m, m.files[name]}
		return nil
	})
	return f, err
}

// TakeToken implements [journal.Disk].
func (m *Mount) TakeToken() (journal.Token, error) {
	t := &token{m: m, staged: map[string]*cached{}}
	err := m.do(func() error {
		m.token = t
		m.files["lock"] = &cached{}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Revoke implements [journal.Disk].
func (m *Mount) Revoke() error { return m.do(func() error { m.token = nil; return nil }) }

// Remove implements [journal.Disk].
func (m *Mount) Remove() error {
	return m.do(func() error {
		m.token = nil
		clear(m.files)
		return nil
	})
}

// Held implements [journal.Disk].
func (m *Mount) Held() (held bool) {
	_ = m.do(func() error { held = m.token != nil && !m.token.m.dead; return nil })
	return held
}

// token implements [journal.Token].
type token struct {
	m      *Mount
	staged map[string]*cached
}

// do runs a function under the lock, if the token is valid.
func (t *token) do(f func()) error {
	return t.m.do(func() error {
		if t.m.token != t {
			return journal.ErrRevoked
		}
		f()
		return nil
	})
}

func (t *token) Check() error { return t.do(func() {}) }

func (t *token) Stage(name string) (journal.File, error) {
	const usual = 9 << 17 // bytes
	f, full := &cached{cache: make([]byte, 0, usual), durable: make([]byte, 0, usual)}, false
	err := t.do(func() { t.staged[name], full = f, t.m.full })
	if err == nil && full {
		err = syscall.ENOSPC
	}
	return mounted{t.m, f}, err
}

// Install takes the time of a sync, so that a crash may come between two files.
func (t *token) Install(name string) error {
	if t.m.pause != nil {
		t.m.pause()
	}
	return t.do(func() { t.m.files[name] = t.staged[name] })
}

func (t *token) Discard() { _ = t.do(func() { clear(t.staged) }) }

func (t *token) Remove() error {
	return t.do(func() {
		delete(t.m.files, "0")
		delete(t.m.files, "1")
	})
}

func (t *token) Close() error {
	_ = t.do(func() { t.m.token = nil })
	return nil
}

// mounted is an open file.
type mounted struct {
	m *Mount
	f *cached
}

func (x mounted) ReadAt(b []byte, at int64) (n int, err error) {
	err = x.m.do(func() error {
		if n = copy(b, x.f.cache[min(int(at), len(x.f.cache)):]); n < len(b) {
			return io.EOF
		}
		return nil
	})
	return n, err
}

func (x mounted) WriteAt(b []byte, at int64) (int, error) {
	return len(b), x.m.do(func() error {
		x.f.writer = x.m
		x.f.cache, x.f.dirty = put(x.f.cache, b, int(at)), append(x.f.dirty, [2]int{int(at), int(at) + len(b)})
		return nil
	})
}

func (x mounted) Size() (size int64, err error) {
	err = x.m.do(func() error { size = int64(len(x.f.cache)); return nil })
	return size, err
}

func (x mounted) Truncate(size int64) error {
	return x.m.do(func() error {
		x.f.cache, x.f.durable = x.f.cache[:size], x.f.durable[:min(int(size), len(x.f.durable))]
		return nil
	})
}

func (x mounted) Sync() error {
	if x.m.pause != nil {
		x.m.pause()
	}
	return x.m.do(func() error {
		dirty := x.f.dirty
		if x.f.dirty = nil; x.m.fails {
			x.m.fails = false
			return ErrDisk
		}
		for _, r := range dirty {
			x.f.flush(r[0], r[1])
		}
		return nil
	})
}

func (mounted) Close() error { return nil }

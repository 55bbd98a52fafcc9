package disktest

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"sync"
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
	holder *Mount
	lost   int
}

// cached is a file as programs see it, and as the disk has it.
type cached struct {
	cache, durable []byte
	dirty          [][2]int // ranges of the cache that the next sync writes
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
	if m.dead = true; m.holder == m {
		m.holder = nil
	}
	for _, name := range []string{"0", "1"} {
		f := m.files[name]
		if f == nil || !power {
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

// Create implements [journal.Disk].
func (m *Mount) Create(name string) (journal.File, error) {
	const usual = 9 << 17 // bytes
	_ = m.do(func() error {
		m.files[name] = &cached{cache: make([]byte, 0, usual), durable: make([]byte, 0, usual)}
		return nil
	})
	return m.Open(name, true)
}

// Remove implements [journal.Disk].
func (m *Mount) Remove() error { return m.do(func() error { clear(m.files); return nil }) }

// Hold implements [journal.Disk].
func (m *Mount) Hold() (io.Closer, error) {
	return hold{m}, m.do(func() error { m.holder = m; return nil })
}

// Held implements [journal.Disk].
func (m *Mount) Held() (held bool) {
	_ = m.do(func() error { held = m.holder != nil; return nil })
	return held
}

type hold struct{ m *Mount }

func (h hold) Close() error {
	_ = h.m.do(func() error { h.m.holder = nil; return nil })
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

package local

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/timelinekind"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

const (
	firstEvents = 64  // entries of the start, which are kept for ever
	lastEvents  = 192 // newest later entries
)

// Timeline keeps the first entries of an instance and the newest ones, forgets those between, and logs each.
type Timeline struct {
	log   *zap.Logger
	ready atomic.Bool // the start is over

	mu    sync.Mutex // guards the fields below
	n     uint64     // number of the newest entry
	first []api.TimelineEntry
	last  []api.TimelineEntry // a ring buffer
	next  int                 // index of the oldest entry in last, once that is full
}

// NewTimeline returns an empty timeline that logs to log.
func NewTimeline(log *zap.Logger) *Timeline { return &Timeline{log: log} }

// Note adds an entry for something that ends now. If began is zero, the entry has no duration.
func (t *Timeline) Note(began time.Time, kind, format string, args ...any) {
	t.NoteAt(began, time.Now(), kind, format, args...)
}

// NoteAt is Note for something that ended at the given time.
func (t *Timeline) NoteAt(began, over time.Time, kind, format string, args ...any) {
	if kind == timelinekind.Ready {
		t.ready.Store(true)
	}
	t.note(t.levelOf(kind), began, over, kind, fmt.Sprintf(format, args...))
}

// NoteAbout is Note for an entry about the source or the output with a name. The user's log leaves out those that
// Sheaf has for itself, such as the output of calls.
func (t *Timeline) NoteAbout(name string, began time.Time, kind, format string, args ...any) {
	level := zapcore.InfoLevel
	if strings.HasPrefix(name, "sheaf:") && !strings.HasPrefix(name, layout.Inlet) {
		level = zapcore.DebugLevel
	}
	t.note(level, began, time.Now(), kind, fmt.Sprintf(format, args...))
}

func (t *Timeline) note(level zapcore.Level, began, over time.Time, kind, detail string) {
	e := api.TimelineEntry{At: over, Kind: kind, Detail: detail}
	if !began.IsZero() {
		e.Took = over.Sub(began)
	}
	t.add(e)
	t.log.Log(level, kind, zap.String("detail", e.Detail), zap.Duration("took", e.Took))
}

// levelOf keeps the engine's part of a start out of a user's log. Later, the same entries tell of a recovery.
func (t *Timeline) levelOf(kind string) zapcore.Level {
	routine := kind == timelinekind.Probe || kind == timelinekind.Find || kind == timelinekind.TakeOver ||
		kind == timelinekind.Restore
	if routine && !t.ready.Load() {
		return zapcore.DebugLevel
	}
	return zapcore.InfoLevel
}

// add adds an entry that the caller logs.
func (t *Timeline) add(e api.TimelineEntry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.n++
	e.N = t.n
	switch {
	case len(t.first) < firstEvents:
		t.first = append(t.first, e)
	case len(t.last) < lastEvents:
		t.last = append(t.last, e)
	default:
		t.last[t.next] = e
		t.next = (t.next + 1) % lastEvents
	}
}

// Events returns a copy of the kept entries, oldest first.
func (t *Timeline) Events() []api.TimelineEntry {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make([]api.TimelineEntry, 0, len(t.first)+len(t.last))
	out = append(out, t.first...)
	out = append(out, t.last[t.next:]...)
	return append(out, t.last[:t.next]...)
}

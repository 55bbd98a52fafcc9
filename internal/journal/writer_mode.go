package journal

import (
	"context"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/journal/notes"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// Mode says which notes a [Writer] takes. With the zero Mode it only replays those of an earlier program.
type Mode struct {
	// Follows lets an epoch follow each note soon, so that results and views hardly lag behind replies.
	Follows bool
	// Sources lets notes hold unsealed events of the program's sources. After a crash, epochs then wait
	// until those are read again (I22).
	Sources bool
}

// ModeOf returns the mode that a config asks for.
func ModeOf(c backend.Config) Mode { return Mode{Follows: c.FastReplies, Sources: c.Journal} }

// Takes reports whether notes are written.
func (m Mode) Takes() bool { return m != Mode{} }

// followAfter is the time from a note to the request for its epoch. An epoch at once would compete with
// the note's own sync, and hold back the early copies of the chain of commands that it begins.
const followAfter = 40 * time.Millisecond

// Admits reports whether the writer takes a note with these sources. The commands between entities come
// from the store, so they can always be read again.
func (w *Writer) Admits(sources []notes.Position) bool {
	return w.mode.Sources || !slices.ContainsFunc(sources, func(p notes.Position) bool { return p.Name != layout.Sent })
}

// Follow asks for an epoch soon after each note, if the mode says so, until ctx ends.
func (w *Writer) Follow(ctx context.Context, hurry func()) {
	for w.mode.Follows {
		select {
		case <-w.noted:
		case <-ctx.Done():
			return
		}
		if backoff.Pause(ctx, followAfter) != nil {
			return
		}

		// The epoch has every note so far. A later one leaves a new token.
		select {
		case <-w.noted:
		default:
		}
		w.mu.Lock()
		wanted := len(w.pending) > 0
		w.mu.Unlock()
		if wanted {
			hurry()
		}
	}
}

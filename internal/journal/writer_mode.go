package journal

import (
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/journal/notes"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// Mode says which notes a [Writer] takes. With the zero Mode it only replays those of an earlier program.
type Mode struct {
	// Follows lets an epoch follow a note soon if somebody reads epochs; see [Writer.Follow].
	Follows bool
	// Sources lets notes hold unsealed events of the program's sources. After a crash, epochs then wait
	// until those are read again (I22).
	Sources bool
}

// ModeOf returns the mode that a config asks for. Its Journal implies FastReplies.
func ModeOf(c backend.Config) Mode {
	return Mode{Follows: c.FastReplies || c.Journal, Sources: c.Journal}
}

// Takes reports whether notes are written.
func (m Mode) Takes() bool { return m != Mode{} }

// Admits reports whether the writer takes a note with these sources. The commands between entities come
// from the store, so they can always be read again.
func (w *Writer) Admits(sources []notes.Position) bool {
	return w.mode.Sources || !slices.ContainsFunc(sources, func(p notes.Position) bool { return p.Name != layout.Sent })
}

package mirror

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

// This file lets two releases share a database during a rollout, without building it in turns. The tables are those of
// the higher version; at equal versions, those of the last Open. A member of the other release writes no row. It
// leaves a note with the record that it needs, and waits. If nobody takes a step for a while, it takes over.

var errOtherRelease = errors.New("another release keeps the mirror")

// The names in _sheaf_notes.
const (
	askedNote = "asked" // the record that a member of another release needs
	leftNote  = "left"  // the step after which a member of the writing release was closed
)

const (
	takeOverAfter = time.Minute
	// takeOverAfterClose leaves the time in which another member of the writing release finds the note.
	takeOverAfterClose = 5 * time.Second

	shortestWait = 5 * time.Millisecond
	longestWait  = 250 * time.Millisecond
)

// patience is that of a member which waits for another release.
type patience struct {
	steps   uint64 // of the position, when it last changed
	since   time.Time
	isSpent bool
}

// mayWrite reports whether this member may take the next step.
func (m *Mirror) mayWrite(at *position, p *patience) bool {
	if m.dialect.Shared == nil || at.Steps == 0 || at.Release == m.release {
		return true
	}
	if own := m.program.Version; own > at.Version || own == at.Version && m.claims {
		return true
	}
	if at.Steps != p.steps {
		*p = patience{steps: at.Steps, since: time.Now()}
	}
	return p.isSpent
}

// awaitOtherRelease asks for the record of a pass, and pauses before the next look.
func (m *Mirror) awaitOtherRelease(ctx context.Context, p *pass) error {
	if err := m.setNote(ctx, askedNote, p.rec.Seq, "had.value < excluded.value"); err != nil {
		return err
	}
	left, err := m.readNote(ctx, leftNote)
	if err != nil {
		return err
	}
	waited := time.Since(p.waits.since)
	p.waits.isSpent = waited >= takeOverAfter || left == p.waits.steps && waited >= takeOverAfterClose
	return backoff.Pause(ctx, min(shortestWait+waited/4, longestWait))
}

// IsAskedBeyond reports whether a member of another release waits for a later record than one that the mirror has.
func (m *Mirror) IsAskedBeyond(ctx context.Context, seq uint64) (bool, error) {
	if m.dialect.Shared == nil {
		return false, nil
	}
	asked, err := m.readNote(ctx, askedNote)
	return asked > seq, err
}

// Leave lets another release take over soon, unless a member of this one continues.
func (m *Mirror) Leave(ctx context.Context) error {
	if m.dialect.Shared == nil {
		return nil
	}
	at, err := positionIn(ctx, m.engine.Writer())
	if err != nil || at.Release != m.release {
		return err
	}
	return m.setNote(ctx, leftNote, at.Steps, "true")
}

// setNote replaces a note if a condition of SQL holds.
func (m *Mirror) setNote(ctx context.Context, name string, to uint64, condition string) error {
	upsert := "INSERT INTO _sheaf_notes AS had (name, value) VALUES (" + m.parameters(1, 2) + ") " +
		"ON CONFLICT (name) DO UPDATE SET value = excluded.value WHERE " + condition
	_, err := m.engine.Writer().ExecContext(ctx, upsert, name, int64(to))
	return err
}

func (m *Mirror) readNote(ctx context.Context, name string) (value uint64, _ error) {
	text := "SELECT value FROM _sheaf_notes WHERE name = " + m.parameters(1, 1)
	err := m.engine.Writer().QueryRowContext(ctx, text, name).Scan(&value)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, nil
	}
	return value, err
}

package cli

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"
)

// Meter shows the progress of a command in one line of a terminal. Elsewhere it shows nothing.
type Meter struct {
	to io.Writer // nil if there is no terminal

	mu   sync.Mutex // guards the fields below
	step string     // empty while no line is shown
	at   time.Time
}

// NewMeter returns a meter on the notes of a command.
func NewMeter(s Streams) *Meter {
	if notes, is := s.Notes.(*os.File); is && term.IsTerminal(int(notes.Fd())) && os.Getenv("TERM") != "dumb" {
		return &Meter{to: notes}
	}
	return &Meter{}
}

// Show shows a step, and the share of it that is done if the total is known.
func (m *Meter) Show(step string, done, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.to == nil || step == m.step && time.Since(m.at) < 100*time.Millisecond {
		return
	}
	if m.step, m.at = step, time.Now(); total > 0 {
		step = fmt.Sprintf("%s: %s of %s (%d%%)", step, Count(done), Count(total), 100*min(done, total)/total)
	}
	fmt.Fprintf(m.to, "\r\x1b[K%s …", step)
}

// Clear removes the line.
func (m *Meter) Clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.step != "" {
		fmt.Fprint(m.to, "\r\x1b[K")
	}
	m.step = ""
}

// Above returns a writer that clears the line before each write.
func (m *Meter) Above(w io.Writer) io.Writer { return above{m, w} }

type above struct {
	meter *Meter
	to    io.Writer
}

func (a above) Write(b []byte) (int, error) {
	a.meter.Clear()
	return a.to.Write(b)
}

package journal

import (
	"slices"
	"time"
)

// An answer from the journal reaches a continuous backup only with the record that replaces its note.
// This file tells that backup how old the answers are that a record lacks.

// sealing says that the records up to one have replaced notes from a time on.
type sealing struct {
	record uint64
	from   time.Time
}

// mostSealings bounds them (I8). Beyond it, the last one stands for all later records too.
const mostSealings = 64

// noteSealing follows a record that has replaced some runs. It needs the lock.
func (w *Writer) noteSealing(record uint64, from time.Time) {
	switch {
	case from.IsZero():
	case len(w.sealings) == mostSealings:
		w.sealings[mostSealings-1].record = record
	default:
		w.sealings = append(w.sealings, sealing{record, from})
	}
}

// OldestAfter returns the time of the oldest note of this process that a record lacks; zero if it has
// all. The records of successive calls must not go back. The writer may be nil.
func (w *Writer) OldestAfter(record uint64) time.Time {
	if w == nil {
		return time.Time{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sealings = slices.DeleteFunc(w.sealings, func(s sealing) bool { return s.record <= record })
	if len(w.sealings) > 0 {
		return w.sealings[0].from
	}
	for _, run := range w.unreplaced {
		if !run.at.IsZero() {
			return run.at
		}
	}
	return time.Time{}
}

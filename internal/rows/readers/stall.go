package readers

import (
	"context"
	"time"
)

// Patience is how long a read of a log may take before its followers count as stalled. A failover takes less.
const Patience = 30 * time.Second

type stallKey struct{}

// WithStall returns a context whose follower calls a function if a read of its log takes that long. The
// function must not block. The read continues, since other followers may share it.
func WithStall(ctx context.Context, stalled func()) context.Context {
	return context.WithValue(ctx, stallKey{}, stalled)
}

func (t *tail) onStall(stalled func()) (forget func()) {
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	if t.impatient == nil {
		t.impatient = map[*func()]bool{}
	}
	t.impatient[&stalled] = true
	return func() {
		t.readers.mu.Lock()
		defer t.readers.mu.Unlock()
		delete(t.impatient, &stalled)
	}
}

func (t *tail) tellStall() {
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	for stalled := range t.impatient {
		(*stalled)()
	}
}

package steps

import (
	"context"
	"log/slog"
)

// LogOnce returns a handler that drops the lines which another run of the method writes.
func (r *Run) LogOnce(h slog.Handler) slog.Handler { return onceHandler{h, r} }

type onceHandler struct {
	slog.Handler
	run *Run
}

func (h onceHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.run.isNew() && h.Handler.Enabled(ctx, level)
}

func (h onceHandler) WithAttrs(all []slog.Attr) slog.Handler {
	return h.run.LogOnce(h.Handler.WithAttrs(all))
}

func (h onceHandler) WithGroup(name string) slog.Handler {
	return h.run.LogOnce(h.Handler.WithGroup(name))
}

// isNew reports whether the method is at a point that no earlier run has passed, and that the next
// one will pass in the same way.
func (r *Run) isNew() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ended || !r.replays && !r.suspended
}

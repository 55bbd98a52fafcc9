// Package announce tells even a program without a log that its start takes long, or may lose replies.
package announce

import (
	"context"
	"log/slog"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// Warn writes a warning to a log, or to [slog.Default] if that log is silent. The fields are pairs of a key
// and a value.
func Warn(ctx context.Context, log *zap.Logger, text string, fields ...any) {
	if log.Core() == zapcore.NewNopCore() {
		slog.WarnContext(ctx, "sheaf: "+text, fields...)
		return
	}
	log.Sugar().Warnw(text, fields...)
}

// Once is [Warn] for a loop. It leaves out a text that it has written last.
type Once struct {
	Log  *zap.Logger
	last string
}

// Warn writes a text, unless that is a repetition.
func (o *Once) Warn(ctx context.Context, text string, fields ...any) {
	if text != o.last {
		o.last = text
		Warn(ctx, o.Log, text, fields...)
	}
}

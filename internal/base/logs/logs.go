// Package logs joins zap and log/slog, and makes the logs that a program gets if it names none.
package logs

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// Slog returns a logger that writes to one of package slog.
func Slog(to *slog.Logger) *zap.Logger { return zap.New(slogCore{to.Handler()}) }

// linesAMinute is how often the default log repeats one message, so that a million bad events fill no disk.
const linesAMinute = 5

// Default returns the log of a program that names none. A failure must not be silent, and a healthy program must be.
func Default() *zap.Logger {
	core := warnings{slogCore{slog.Default().Handler()}}
	return zap.New(sampled{zapcore.NewSamplerWithOptions(core, time.Minute, linesAMinute, 0)})
}

// sampled marks the core of the default log.
type sampled struct{ zapcore.Core }

// Audit returns the log for what operators do, of which no line may be dropped.
func Audit(log *zap.Logger) *zap.Logger {
	if _, isSampled := log.Core().(sampled); isSampled || !log.Core().Enabled(zap.WarnLevel) {
		return Slog(slog.Default())
	}
	return log
}

// warnings is a core that drops the lower levels. zap.IncreaseLevel would complain of a handler that drops more.
type warnings struct{ zapcore.Core }

func (c warnings) Enabled(l zapcore.Level) bool { return l >= zapcore.WarnLevel && c.Core.Enabled(l) }

func (c warnings) With(fields []zapcore.Field) zapcore.Core { return warnings{c.Core.With(fields)} }

// slogCore is a [zapcore.Core] on a handler.
type slogCore struct{ to slog.Handler }

// slogLevel maps debug, info, warn and error to their namesakes.
func slogLevel(l zapcore.Level) slog.Level { return slog.Level(l) * slog.LevelWarn }

func (c slogCore) Enabled(l zapcore.Level) bool {
	return c.to.Enabled(context.Background(), slogLevel(l))
}

func (c slogCore) With(fields []zapcore.Field) zapcore.Core {
	return slogCore{c.to.WithAttrs(attrsOf(fields))}
}

func (c slogCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(e.Level) {
		return checked.AddCore(e, c)
	}
	return checked
}

func (c slogCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	record := slog.NewRecord(e.Time, slogLevel(e.Level), e.Message, 0)
	record.AddAttrs(attrsOf(fields)...)
	return c.to.Handle(context.Background(), record)
}

func (slogCore) Sync() error { return nil }

func attrsOf(fields []zapcore.Field) (attrs []slog.Attr) {
	for _, f := range fields {
		values := zapcore.NewMapObjectEncoder()
		f.AddTo(values)
		for _, key := range slices.Sorted(maps.Keys(values.Fields)) {
			attrs = append(attrs, slog.Any(key, values.Fields[key]))
		}
	}
	return attrs
}

// Package announce lets a loop say that the start of a program takes long.
package announce

import "go.uber.org/zap"

// Once writes warnings to a log. It leaves out a text that it has written last.
type Once struct {
	Log  *zap.Logger
	last string
}

// Warn writes a text, unless that is a repetition. The fields are pairs of a key and a value.
func (o *Once) Warn(text string, fields ...any) {
	if text != o.last {
		o.last = text
		o.Log.Sugar().Warnw(text, fields...)
	}
}

package sheaftest

import (
	"io"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// newHistory returns a log that writes short lines with their virtual time.
func newHistory(out io.Writer) *zap.Logger {
	lines := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{
		TimeKey: "time", EncodeTime: encodeTime, EncodeDuration: zapcore.StringDurationEncoder,
		NameKey: "member", MessageKey: "message",
	})
	return zap.New(zapcore.NewCore(lines, zapcore.Lock(zapcore.AddSync(brief{out})), zap.InfoLevel))
}

// encodeTime leaves out the date on the first day of a bubble.
func encodeTime(t time.Time, to zapcore.PrimitiveArrayEncoder) {
	layout := "2006-01-02 15:04:05.000"
	if t.UTC().Year() == 2000 && t.UTC().YearDay() == 1 {
		layout = "15:04:05.000"
	}
	to.AppendString(t.Format(layout))
}

// brief shortens lines: the stack of a panic would hide everything else.
type brief struct{ io.Writer }

func (b brief) Write(line []byte) (int, error) {
	if short := 300; len(line) > short {
		_, err := b.Writer.Write(append(line[:short:short], "…\n"...))
		return len(line), err
	}
	return b.Writer.Write(line)
}

package main

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

const logName = "log"

// clockLog is a source that grows by one event in each millisecond, and its reader. It never
// returns io.EOF, which would run all timers at once.
type clockLog[E any] struct {
	event func(number int64) E
	at    int64
}

func (*clockLog[E]) Log() string  { return logName }
func (*clockLog[E]) Close() error { return nil }

func (l *clockLog[E]) Open(_ context.Context, at uint64) (sheaf.Reader[E], error) {
	return &clockLog[E]{l.event, int64(at)}, nil
}

func (l *clockLog[E]) Read(ctx context.Context, events []E, _ []uint64) (int, error) {
	var n int
	for n <= 0 {
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(25 * time.Millisecond):
			n = min(len(events), int(lastEvent()-l.at))
		}
	}
	for i := range n {
		l.at++
		events[i] = l.event(l.at)
	}
	return n, nil
}

// lastEvent returns the number of the newest event in the log.
func lastEvent() int64 {
	last := time.Now().UnixMilli() - *began
	text, err := os.ReadFile(filepath.Join(*folder, drill.EndFile))
	if err != nil {
		return last
	}
	return min(last, must(strconv.ParseInt(string(text), 10, 64)))
}

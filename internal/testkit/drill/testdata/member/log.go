package main

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

const logName = "log"

// clockLog is a source that grows by one event in each millisecond, and its reader. It never
// returns io.EOF, which would run all timers at once.
type clockLog struct{ at int64 }

func (*clockLog) Log() string  { return logName }
func (*clockLog) Close() error { return nil }

func (*clockLog) Open(_ context.Context, at uint64) (sheaf.Reader[entity.Event], error) {
	return &clockLog{int64(at)}, nil
}

func (l *clockLog) Read(ctx context.Context, events []entity.Event, _ []uint64) (int, error) {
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
		events[i] = entity.Telling(drill.AccountOf(l.at), deposit{l.at})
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

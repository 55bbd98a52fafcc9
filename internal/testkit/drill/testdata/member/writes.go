package main

import (
	"context"
	"errors"
	"log"
	"os"
	"sync"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// watchingWrites returns the context for opening the entities, as the flags -writes and -kill-at want it.
func watchingWrites(ctx context.Context) context.Context {
	if !*logsWrites && *killAt == 0 {
		return ctx
	}
	all := new(points)
	return storehook.With(ctx, func(own backend.Objects) backend.Objects { return watched{own, all} })
}

// watched logs the writes to a store. Each has a point before it and one after it.
type watched struct {
	backend.Objects
	points *points
}

// points counts those that the process has passed.
type points struct {
	mu     sync.Mutex // a point is counted and logged in one step, or the kill could come between
	passed int64
}

func (w watched) Create(ctx context.Context, key string, data []byte) error {
	return w.write("create "+key, func() error { return w.Objects.Create(ctx, key, data) })
}

func (w watched) Put(ctx context.Context, key string, data []byte) error {
	return w.write("put "+key, func() error { return w.Objects.Put(ctx, key, data) })
}

func (w watched) Delete(ctx context.Context, key string) error {
	return w.write("delete "+key, func() error { return w.Objects.Delete(ctx, key) })
}

func (w watched) write(what string, do func() error) error {
	w.pass("before " + what)
	err := do()
	if !errors.Is(err, backend.ErrExists) { // a start creates the newest record again, to make it durable
		log.Print(drill.Changed, what)
	}
	w.pass("after " + what)
	return err
}

// pass kills the process at the point of the flag. No goroutine gets beyond that.
func (w watched) pass(point string) {
	w.points.mu.Lock()
	defer w.points.mu.Unlock()
	w.points.passed++
	if w.points.passed <= *killAt {
		log.Print(drill.Passes, point)
	}
	if w.points.passed == *killAt {
		check(must(os.FindProcess(os.Getpid())).Kill())
		select {} // it keeps the lock until the signal arrives
	}
}

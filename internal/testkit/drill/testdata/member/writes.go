package main

import (
	"context"
	"errors"
	"log"
	"os"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// watchingWrites returns the context for opening the entities, as the flags -writes and -kill-at want it.
func watchingWrites(ctx context.Context) context.Context {
	if !*logsWrites && *killAt == 0 {
		return ctx
	}
	points := new(atomic.Int64)
	return storehook.With(ctx, func(own backend.Objects) backend.Objects { return watched{own, points} })
}

// watched logs the writes to a store. Each has a point before it and one after it.
type watched struct {
	backend.Objects
	points *atomic.Int64 // that the process has passed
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
	n := w.points.Add(1)
	if n <= *killAt {
		log.Print(drill.Passes, point)
	}
	if n == *killAt {
		check(must(os.FindProcess(os.Getpid())).Kill())
	}
	if *killAt > 0 && n >= *killAt {
		select {}
	}
}

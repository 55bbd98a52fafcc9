// Package storehook lets Sheaf's own tests, and sheaftest, put a store of their own between an instance and the store
// of its config. Such a store can fail, count requests, or outlive the instance. Tests can also connect the instances by a
// transport of their own. Programs cannot use this package.
package storehook

import (
	"context"
	"path/filepath"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/tables"
	"github.com/sheaf-go/sheaf/internal/partition/cold"
	"github.com/sheaf-go/sheaf/internal/record/journal"
	"github.com/sheaf-go/sheaf/remote"
)

type key struct{}

// With returns a context for opening an instance. The instance then uses the objects that wrap returns.
func With(ctx context.Context, wrap func(own backend.Objects) backend.Objects) context.Context {
	return context.WithValue(ctx, key{}, wrap)
}

// Apply returns the objects that an instance opened with ctx must use.
func Apply(ctx context.Context, own backend.Objects) backend.Objects {
	if wrap, ok := ctx.Value(key{}).(func(backend.Objects) backend.Objects); ok {
		return wrap(own)
	}
	return own
}

// OpenTransport opens the transport of an instance or a client.
type OpenTransport = func(remote.TransportConfig) (remote.Transport, error)

type transportKey struct{}

// WithTransport returns a context for opening an instance or a client, which then uses the transport that open returns.
func WithTransport(ctx context.Context, open OpenTransport) context.Context {
	return context.WithValue(ctx, transportKey{}, open)
}

// Transport returns the function that opens the transport of an instance or a client opened with ctx.
func Transport(ctx context.Context, own OpenTransport) OpenTransport {
	if open, ok := ctx.Value(transportKey{}).(OpenTransport); ok {
		return open
	}
	return own
}

type apartKey struct{}

// WithSegmentsApart returns a context for opening an instance that puts every segment into an object of its own, as it does with large ones.
func WithSegmentsApart(ctx context.Context) context.Context {
	return context.WithValue(ctx, apartKey{}, true)
}

// Apart reports whether an instance opened with ctx does so.
func Apart(ctx context.Context) bool { return ctx.Value(apartKey{}) != nil }

// Tables is what a test changes in an instance with the setting state.memory.
type Tables struct {
	cold.Tuning
	Disk tables.Disk // if set, it holds the copies, whatever the store
}

// File is a file of that disk.
type File = tables.File

type tablesKey struct{}

// WithTables returns a context for opening an instance with these changes.
func WithTables(ctx context.Context, t Tables) context.Context {
	return context.WithValue(ctx, tablesKey{}, t)
}

// TablesOf returns the changes for an instance opened with ctx.
func TablesOf(ctx context.Context) Tables {
	t, _ := ctx.Value(tablesKey{}).(Tables)
	return t
}

type journalKey struct{}

// WithJournal returns a context for instances, views and tools that find the journal of their store on a disk of a test.
func WithJournal(ctx context.Context, d journal.Disk) context.Context {
	return context.WithValue(ctx, journalKey{}, d)
}

// Journal returns the disk of a store's journal; nil if the store is in no directory.
func Journal(ctx context.Context, c backend.Config) journal.Disk {
	if d, ok := ctx.Value(journalKey{}).(journal.Disk); ok {
		return d
	}
	dir, onDisk := c.LocalDir()
	if abs, err := filepath.Abs(dir); onDisk && err == nil {
		return journal.Beside(abs)
	}
	return nil
}

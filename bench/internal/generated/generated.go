// Package generated makes sources whose events are computed, for benchmarks.
package generated

import (
	"context"
	"io"

	"github.com/sheaf-go/sheaf"
)

// Source is a source of a fixed number of events, which are computed as they are read.
type Source[E any] struct {
	Events uint64
	Fill   func(at uint64, into []E) // writes len(into) events, from a position on
}

// Log implements [sheaf.Source].
func (Source[E]) Log() string { return "generated" }

// Open implements [sheaf.Source].
func (g Source[E]) Open(_ context.Context, position uint64) (sheaf.Reader[E], error) {
	return &generating[E]{g, position}, nil
}

type generating[E any] struct {
	from Source[E]
	at   uint64
}

func (r *generating[E]) Read(_ context.Context, into []E, _ []uint64) (int, error) {
	if r.at >= r.from.Events {
		return 0, io.EOF
	}
	n := min(uint64(len(into)), r.from.Events-r.at)
	r.from.Fill(r.at, into[:n])
	r.at += n
	return int(n), nil
}

func (*generating[E]) Close() error { return nil }

// Mix returns bits that look random, and differ for each number. It is the output function of SplitMix64.
func Mix(x uint64) uint64 {
	x *= 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

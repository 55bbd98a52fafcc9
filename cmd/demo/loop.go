package main

import (
	"context"
	"errors"
	"io"

	"github.com/sheaf-go/sheaf"
)

// loop is a part whose rows begin again at their end, for ever.
type loop struct{ part }

// Log differs from that of the part, since the positions do.
func (l loop) Log() string { return l.part.Log() + ", again and again" }

// Open reads all rows of the part into memory.
func (l loop) Open(ctx context.Context, offset uint64) (sheaf.Reader[Flight], error) {
	r := &loopReader{at: offset, pace: l.paceAt(offset)}
	once := l.part
	once.rate = 0
	if err := eachFlight(ctx, once, func(f Flight) { r.all = append(r.all, f) }); err != nil {
		return nil, err
	}
	if len(r.all) == 0 {
		return nil, errors.New("--loop needs at least one row for each source")
	}
	return r, nil
}

type loopReader struct {
	pace
	all []Flight
	at  uint64
}

// Read reads rows that have arrived. It waits for the first.
func (r *loopReader) Read(ctx context.Context, into []Flight, _ []uint64) (int, error) {
	most, err := r.arrived(ctx, len(into))
	n := copy(into[:most], r.all[r.at%uint64(len(r.all)):])
	r.at, r.read = r.at+uint64(n), r.read+n
	return n, err
}

// Close does nothing.
func (*loopReader) Close() error { return nil }

// eachFlight reads a part to its end.
func eachFlight(ctx context.Context, p part, take func(Flight)) error {
	rows, err := p.Open(ctx, 0)
	if err != nil {
		return err
	}
	defer rows.Close()
	for flights := make([]Flight, 1024); ; {
		n, err := rows.Read(ctx, flights, nil)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		for _, f := range flights[:n] {
			take(f)
		}
	}
}

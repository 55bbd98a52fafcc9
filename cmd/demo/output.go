package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

// epochFile is the object that --out gets for each epoch.
type epochFile struct {
	Epoch sheaf.Epoch       `json:"epoch"`
	Cuts  map[string]uint64 `json:"cuts"` // number of rows of each source that the board holds
	Board Board             `json:"board"`
}

func epochFileName(e sheaf.Epoch) string { return fmt.Sprintf("epoch-%020d.json", e) }

// boards returns the sink for the board of each epoch. It prints a line to notes and, unless out is nil, writes an object to out. An object
// that exists with other bytes does not change by itself, so it ends the run.
func boards(notes io.Writer, out *backend.Store, fail func(error)) sheaf.Sink[Board] {
	return sheaf.SinkFunc[Board](func(ctx context.Context, m sheaf.Messages[Board]) error {
		epoch, board := m.Last().Epoch, m.All[0].Value
		fmt.Fprintf(notes, "epoch %d: %s flights\n", epoch, cli.Count(board.total().Flights))
		if out == nil {
			return nil
		}
		file, err := json.Marshal(epochFile{epoch, m.Cuts, board})
		if err == nil {
			err = backend.CreateOnce(ctx, out.Objects(), epochFileName(epoch), file)
		}
		if errors.Is(err, backend.ErrConflict) {
			fail(fmt.Errorf("--out has the results of another run, choose another directory or URL: %w", err))
		}
		return err
	})
}

// delayed returns a sink that holds back each board for some time.
func delayed(sink sheaf.Sink[Board], by time.Duration) sheaf.Sink[Board] {
	return sheaf.SinkFunc[Board](func(ctx context.Context, m sheaf.Messages[Board]) error {
		select {
		case <-time.After(by):
			return sink.Emit(ctx, m)
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

func openOut(ctx context.Context, place string) (*backend.Store, error) {
	url, err := cli.URL(place)
	if err != nil {
		return nil, fmt.Errorf("--out: %w", err)
	}
	out, err := backend.OpenURL(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("--out: %w", err)
	}
	return out, nil
}

// boardOf folds the states of all keys into a board.
func boardOf(all *sheaf.Scan[string, Stats]) (Board, error) {
	var b Board
	for key, s := range all.All() {
		b.count(key, &s)
	}
	return b, all.Err()
}

// write prints the busiest airports, and the sum of all.
func (b Board) write(w io.Writer) error {
	const top = 20
	airports := slices.SortedFunc(maps.Keys(b), func(x, y string) int {
		return cmp.Or(cmp.Compare(b[y].Flights, b[x].Flights), cmp.Compare(x, y))
	})
	text := fmt.Sprintf("%-8s %10s %7s %11s %10s\n", "origin", "flights", "late", "mean delay", "max delay")
	for _, airport := range airports[:min(top, len(airports))] {
		text += b[airport].row(cli.Text(airport))
	}
	if hidden := len(airports) - top; hidden > 0 {
		text += fmt.Sprintf("… and %d more\n", hidden)
	}
	_, err := io.WriteString(w, text+b.total().row(fmt.Sprintf("all %d", len(b))))
	return err
}

func (s Stats) row(name string) string {
	flights := float64(max(s.Flights, 1))
	return fmt.Sprintf("%-8s %10s %6.1f%% %7.1f min %6s min\n",
		name, cli.Count(s.Flights), 100*float64(s.Late)/flights, float64(s.DelaySum)/flights, cli.Count(s.DelayMax))
}

// rowsOf returns the number of rows up to some cuts.
func rowsOf(cuts []sheaf.Cut) (rows int64) {
	for _, c := range cuts {
		rows += int64(c.At)
	}
	return rows
}

package main_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	demo "github.com/sheaf-go/sheaf/cmd/demo"
)

// plain counts the rows of an input without Sheaf. The tests compare the results of runs with its own.
type plain struct {
	rows    []demo.Flight
	total   int // rows of the input, which may repeat those above
	sources int
	cuts    map[string]uint64 // rows counted so far, by source
	states  map[string]demo.Stats
	board   demo.Board

	files int            // files that check has compared
	last  demo.EpochFile // the newest of them
}

func newPlain(t *testing.T, input string, sources int) *plain {
	t.Helper()
	rows, err := demo.ReadPart(t.Context(), input, 0, 1, 0, 1024)
	if err != nil {
		t.Fatal(err)
	}
	return &plain{rows: rows, total: len(rows), sources: sources, cuts: map[string]uint64{}, states: map[string]demo.Stats{}, board: demo.Board{}}
}

// endless lets the input repeat its rows without an end.
func (p *plain) endless() *plain {
	p.total = math.MaxInt
	return p
}

// times ends the input behind so many passes over its rows.
func (p *plain) times(passes int) *plain {
	p.total = passes * len(p.rows)
	return p
}

// advance counts the rows up to a cut, which must not go back.
func (p *plain) advance(cuts map[string]uint64) error {
	for i := range p.sources {
		name := fmt.Sprintf("flights-%d", i)
		if cuts[name] < p.cuts[name] {
			return fmt.Errorf("the cut of %s goes back from %d to %d", name, p.cuts[name], cuts[name])
		}
		for at := p.cuts[name]; at < cuts[name]; at++ {
			row := int(at)*p.sources + i
			if row >= p.total {
				return fmt.Errorf("the cut of %s is %d, beyond the end", name, cuts[name])
			}
			f := p.rows[row%len(p.rows)]
			p.states[f.Origin+"-"+f.Destination+" "+f.Day] = counted(p.states[f.Origin+"-"+f.Destination+" "+f.Day], f)
			p.board[f.Origin] = counted(p.board[f.Origin], f)
		}
		p.cuts[name] = cuts[name]
	}
	return nil
}

func counted(s demo.Stats, f demo.Flight) demo.Stats {
	s.Flights++
	s.DelaySum += f.Delay
	s.DelayMax = max(s.DelayMax, f.Delay)
	if f.Delay > 15 {
		s.Late++
	}
	return s
}

// finish counts all rows.
func (p *plain) finish(t *testing.T) *plain {
	t.Helper()
	all := map[string]uint64{}
	for i := range p.total {
		all[fmt.Sprintf("flights-%d", i%p.sources)]++
	}
	if err := p.advance(all); err != nil {
		t.Fatal(err)
	}
	return p
}

// check compares the new files of --out: each holds the board of exactly the rows that its cut names (I5). Epochs ascend
// and cuts never go back.
func (p *plain) check(t *testing.T, dir string) {
	t.Helper()
	paths := epochFiles(t, dir)
	if p.files > len(paths) || p.files > 0 && filepath.Base(paths[p.files-1]) != demo.EpochFileName(p.last.Epoch) {
		t.Fatalf("files: got %v, of which the first %d were there before, up to epoch %d", paths, p.files, p.last.Epoch)
	}
	for _, path := range paths[p.files:] {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var file demo.EpochFile
		if err := json.Unmarshal(text, &file); err != nil || filepath.Base(path) != demo.EpochFileName(file.Epoch) {
			t.Fatalf("%s: epoch %d, %v", path, file.Epoch, err)
		}
		if err := p.advance(file.Cuts); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if !maps.Equal(file.Board, p.board) {
			t.Fatalf("%s: cut %v: got board %v, want %v", path, file.Cuts, file.Board, p.board)
		}
		p.files, p.last = p.files+1, file
	}
}

// epochFiles lists the files of --out, the oldest epoch first.
func epochFiles(t *testing.T, dir string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "epoch-*.json"))
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// checkAll compares the remaining files, and then the state. Both must hold all rows.
func (p *plain) checkAll(t *testing.T, dir, state string) {
	t.Helper()
	p.check(t, dir)
	if n := sum(p.last.Cuts); n != uint64(p.total) {
		t.Fatalf("last file: got %d rows, cut %v, want all %d", n, p.last.Cuts, p.total)
	}
	call("verify", "--state", state).want(t, 0)
	wantExport(t, p.states, "--state", state)
	ledger, newest := openLedger(t, state)
	if newest.Outputs[0].Epoch != newest.Epoch || newest.Epoch != p.last.Epoch {
		t.Errorf("sealed is epoch %d, the sink has %d, and the last file is of epoch %d", newest.Epoch, newest.Outputs[0].Epoch, p.last.Epoch)
	}
	sealed, oldest := map[string]bool{}, newest.Epoch
	for rec, err := range ledger.Records(t.Context(), newest) {
		if err != nil {
			t.Fatal(err)
		}
		if rec.Epoch > 0 {
			sealed[demo.EpochFileName(rec.Epoch)], oldest = true, rec.Epoch
		}
	}
	emitted := map[string]bool{}
	for _, path := range epochFiles(t, dir) {
		if name := filepath.Base(path); name >= demo.EpochFileName(oldest) {
			emitted[name] = true
		}
	}
	if !maps.Equal(sealed, emitted) {
		t.Errorf("epochs from %d on: sealed are %v, emitted are %v", oldest, sealed, emitted)
	}
	t.Logf("%d files, the last of epoch %d with %d rows", p.files, p.last.Epoch, p.total)
}

func sum(cuts map[string]uint64) (rows uint64) {
	for _, n := range cuts {
		rows += n
	}
	return rows
}

// wantExport checks that the export of a state holds exactly these keys and states.
func wantExport(t *testing.T, want map[string]demo.Stats, place ...string) {
	t.Helper()
	got, lines := map[string]demo.Stats{}, 0
	out := call(append([]string{"export"}, place...)...).want(t, 0).out
	for decoder := json.NewDecoder(strings.NewReader(out)); decoder.More(); lines++ {
		var e struct {
			Key   string
			State demo.Stats
		}
		if err := decoder.Decode(&e); err != nil {
			t.Fatalf("export: %v", err)
		}
		got[e.Key] = e.State
	}
	if !maps.Equal(got, want) || lines != len(want) {
		t.Errorf("export %v: got %d keys on %d lines, want %d keys with the states of a plain program", place, len(got), lines, len(want))
	}
}

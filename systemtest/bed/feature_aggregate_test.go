//go:build slow

package bed_test

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// aggregates adds keys with tumbling or sliding windows.
var aggregates = feature{"aggregate", func(r *pipeline) {
	size := oneOf(r.plan, 2*time.Hour, 6*time.Hour)
	step := oneOf(r.plan, size, size, size/2)
	r.kinds = append(r.kinds, windowKind("aggregate", window.Sliding(size, step), step == size, slide(size, step), nil))
}}

// slide returns a plain program for sliding windows.
func slide(size, step time.Duration) func([]fact) map[span]tally {
	return func(facts []fact) map[span]tally {
		all := map[span]tally{}
		for _, f := range facts {
			for start := f.time().Truncate(step); f.time().Before(start.Add(size)); start = start.Add(-step) {
				addTo(all, span{start.UnixMilli(), start.Add(size).UnixMilli()}, f)
			}
		}
		return all
	}
}

// sessions adds keys with sessions.
var sessions = feature{"sessions", func(r *pipeline) {
	gap := oneOf(r.plan, time.Hour, 5*time.Hour)
	r.kinds = append(r.kinds, windowKind("session", window.Sessions(gap), true, func(facts []fact) map[span]tally {
		all := map[span]tally{}
		for _, run := range runsOf(facts, gap) {
			all[span{run[0].At, run[len(run)-1].At + gap.Milliseconds()}] = tallyOf(run...)
		}
		return all
	}, nil))
}}

type aggregate = window.Aggregate[string, fact, tally]

type span struct{ start, end int64 }

func addTo(all map[span]tally, w span, f fact) {
	sum := all[w]
	sum.add(f)
	all[w] = sum
}

// runsOf splits facts wherever two are a gap or more apart.
func runsOf(facts []fact, gap time.Duration) (runs [][]fact) {
	for i, f := range facts {
		if i == 0 || f.At-facts[i-1].At >= gap.Milliseconds() {
			runs = append(runs, nil)
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], f)
	}
	return runs
}

// windowKind returns the kind of keys that emit the tally of each window. The function more, unless it is nil, changes the aggregate.
func windowKind(name string, windows window.Windows, straggling bool, plain func([]fact) map[span]tally, more func(turn, *aggregate)) *kind {
	part := func(t turn) aggregate {
		a := aggregate{
			Windows: windows, Grace: t.grace(), Add: (*tally).add, Merge: (*tally).merge,
			Close: func(_ *sheaf.Turn, _ string, w window.Span, sum tally) {
				t.emit(fmt.Sprint("from ", w.Start.UnixMilli()), w.End.UnixMilli(), sum)
			},
		}
		if more != nil {
			more(t, &a)
		}
		return a
	}
	return &kind{
		name: name, straggling: straggling,
		update: func(t turn, s *holding, f fact) error { return part(t).Update(t.Turn, &s.Windows, f) },
		wake:   func(t turn, s *holding) error { return part(t).Wake(t.Turn, t.key(), &s.Windows) },
		plain: func(facts []fact, emit func(string, int64, tally)) (none tally) {
			for w, sum := range plain(facts) {
				emit(fmt.Sprint("from ", w.start), w.end, sum)
			}
			return none
		},
	}
}

//go:build slow

package buckets_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

func budget(records float64) func(*sheaf.Config) {
	return func(cfg *sheaf.Config) { cfg.RecordsPerSecond = records }
}

// records returns the number of records since the last look at the requests.
func (w *world) records() int {
	return count(w.take("ledger/0"), func(r request) bool { return r.verb == "PUT" })
}

func timed(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

// spendBudget gives commands until one has waited for the budget.
func (w *world) spendBudget() {
	for range 20 {
		if timed(func() { w.credit("ann") }) > 5*time.Second {
			return
		}
	}
	w.t.Fatal("no command has waited for the budget")
}

func TestBudgetBoundsTheRecordsAndAllowsABurst(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		wantOver := func(over bool) {
			t.Helper()
			for n, in := range w.members {
				if st := in.Status(); st.OverBudget != over || len(st.Problems) > 0 {
					t.Errorf("member %d: got %v and the problems %v, want %v and none", n, st.OverBudget, st.Problems, over)
				}
			}
		}
		w.credit("ann")
		w.records()
		took := arrive(100, 20, func(n int) { w.credit(fmt.Sprint(n % 20)) })
		atMost(t, "records in 20 s", w.records(), 2*21+10)
		atMost(t, "99 % of the answers", took[len(took)*99/100], 600*time.Millisecond)
		wantOver(true)

		<-time.After(10 * time.Second)
		for range 8 {
			atMost(t, "an answer after a quiet time", timed(func() { w.credit("ann") }), 150*time.Millisecond)
		}
		wantOver(false)
	}, budget(2))
}

func TestClosingAndFailoverDoNotWaitForTheBudget(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		term := w.members[0].Status().Term
		w.spendBudget()
		if now := w.members[1].Status().Term; now != term {
			t.Errorf("a coordinator that waited was replaced: got term %d, want %d", now, term)
		}
		closing := func(in *entity.Instance[kinds]) {
			p, err := in.Producer(t.Context(), "last")
			must(t, err)
			_, err = p.Send(t.Context(), entity.Telling("ann", credit{}))
			must(t, err)
			atMost(t, "closing", timed(func() { must(t, in.Close(t.Context())) }), 5*time.Second)
		}
		closing(w.members[2])

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		_ = w.members[0].Close(ended)
		w.members = w.members[1:2]
		atMost(t, "the failover", timed(func() { w.credit("ann") }), 10*time.Second)
		w.spendBudget()
		closing(w.members[0])
	}, budget(0.02))
}

func TestFullMemoryDoesNotWaitForTheBudget(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		p, err := w.members[0].Producer(t.Context(), "bulk")
		must(t, err)
		w.spendBudget()
		w.records()
		atMost(t, "sending", timed(func() {
			for range 20_000 {
				_, err := p.Send(t.Context(), entity.Telling(strings.Repeat("k", 200), credit{}))
				must(t, err)
			}
		}), 10*time.Second)
		if n := w.records(); n < 2 {
			t.Errorf("got %d records, want the history full several times", n)
		}
	}, budget(0.02), func(cfg *sheaf.Config) { cfg.State.Cluster.Limits.History = 1 << 20 })
}

func TestLoneCommandWritesOneRecord(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		w.credit("ann")
		w.records()
		for range 10 {
			w.credit("ann")
			<-time.After(5 * time.Second)
		}
		atMost(t, "records for ten commands", w.records(), 10)
	})
}

func TestBudgetIsReadFromTheFileAndChecked(t *testing.T) {
	for text, records := range map[string]float64{"2": 2, "0.5": 0.5, "-1": 0, "nan": 0, "inf": 0, "0.001": 0, `"2"`: 0} {
		state, err := backend.Parse([]byte("[state]\nbackend = \"in_process\"\nrecords_per_second = " + text))
		refused := err != nil && strings.Contains(err.Error(), "state.records_per_second")
		if refused != (records == 0) || !refused && state.RecordsPerSecond != records {
			t.Errorf("%s: got %v and %v, want %v", text, state.RecordsPerSecond, err, records)
		}
	}
	if err := (sheaf.Config{RecordsPerSecond: -1}).Validate(); !strings.Contains(fmt.Sprint(err), "RecordsPerSecond") {
		t.Errorf("got %v, want the setting named", err)
	}
}

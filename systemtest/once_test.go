//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestRepeatedRequestGetsItsFirstOutcome(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), answering())
		once := func(id, content string, e event) (receipt, error) {
			return sheaf.AskOnce[receipt](t.Context(), producer(t, in, "p"), sheaf.Once{ID: id, Content: []byte(content)}, e)
		}
		for try := range 3 {
			got, err := once("first", "", event{Key: "a", Add: 1})
			wantReceipt(t, "the first request", got, err, "a", 1)
			got, err = once("second", "", event{Key: "a", Add: 2})
			wantReceipt(t, "the second request", got, err, "a", 3)
			e := event{Key: "a", Add: 100}
			if try == 0 {
				e.Do = refuse
			}
			_, err = once("refused", "", e)
			wantError(t, "a refusal", err, errRefused)
			_, err = once("first", "another", e)
			wantError(t, "another content", err, sheaf.ErrIDReused)
			s.crash(in)
			in = s.open(small(), answering())
		}
		wantTallies(t, "sealed", collect(t, in.At(t.Context(), in.Status().Epoch)), map[string]int64{"a": 3})
		_, err := once("", "", event{Key: "a", Add: 1})
		wantError(t, "no id", err, sheaf.ErrNoID)
		closeAll(t, in)
		s.writeByTool(func(rec *ledger.Record) error {
			if rec.Identity.Format < 4 {
				return fmt.Errorf("a store with receipts has format %d", rec.Identity.Format)
			}
			return nil
		})
		in = s.open(small(), answering())
		quiet(time.Hour + time.Second)
		got, err := once("first", "", event{Key: "a", Add: 1})
		wantReceipt(t, "after its time", got, err, "a", 4)
		closeAll(t, in)
	})
}

func TestAnotherBatchUnderAnOldIDCountsForNoneOfItsKeys(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), answering())
		p, a, b := producer(t, in, "p"), event{Key: "a", Add: 1}, event{Key: "b", Add: 1}
		for i, events := range [][]event{{a, b}, {b, a}, {a, a, b, b}} {
			for _, o := range sheaf.AskAll[sheaf.Ignored](t.Context(), p, sheaf.Once{ID: "id", Content: fmt.Append(nil, events)}, events) {
				if errors.Is(o.Err, sheaf.ErrIDReused) != (i > 0) {
					t.Errorf("batch %d: got %v", i, o.Err)
				}
			}
		}
		wantTallies(t, "the first batch", live(t, in), map[string]int64{"a": 1, "b": 1})
	})
}

// Requests are given up at any step of their epoch, the process crashes, and chains are compacted.
func TestRequestsCountOnceThroughCrashes(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		random, answers := rand.New(rand.NewPCG(1, 2)), map[int]receipt{}
		in := s.open(small(), answering())
		p := producer(t, in, "p")
		ask := func(id int, patience time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			got, err := sheaf.AskOnce[receipt](ctx, p, sheaf.Once{ID: fmt.Sprint(id)}, event{Key: fmt.Sprint(id % 2), Add: 1})
			if errors.Is(err, context.DeadlineExceeded) {
				return
			}
			if first, known := answers[id]; err != nil || known && got != first {
				t.Fatalf("request %d: got %v, %v after %v", id, got, err, first)
			}
			answers[id] = got
		}
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: 10 * time.Millisecond})
		for i := range 300 {
			if ask(random.IntN(1+i/3), time.Duration(random.IntN(60))*time.Millisecond); random.IntN(10) == 0 {
				s.crash(in)
				in = s.open(small(), answering())
				p = producer(t, in, "p")
			}
		}
		for id := range 100 {
			ask(id, time.Minute)
		}
		wantTallies(t, "each once", live(t, in), map[string]int64{"0": 50, "1": 50})
		closeAll(t, in)
	})
}

func TestReceiptsMoveWithTheirVnodes(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		events := []event{{Key: strings.Repeat("long", 1<<20)}, {Key: "0", Do: refuse}}
		for i := range 60 {
			events = append(events, event{Key: fmt.Sprint(i % 20), Add: 1})
		}
		var before *tallyInstance
		for _, id := range []string{"n0", "n1", "n2"} {
			in := c.running(id, answering(), backend.Limits{})
			all := sheaf.AskAll[receipt](t.Context(), producer(t, in, id), sheaf.Once{ID: "batch"}, events)
			wantError(t, "an unusable key", all[0].Err, sheaf.ErrTooLarge)
			wantRefused(t, all[1].Err, 1, errRefused.Error())
			for i, o := range all[2:] {
				wantReceipt(t, id, o.Answer, o.Err, fmt.Sprint(i%20), int64(1+i/20))
			}
			if before != nil {
				abort(before)
			}
			before = in
		}
	})
}

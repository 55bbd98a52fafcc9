//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// answering is an app whose updates answer with the new tally of the key.
func answering() tallyApp {
	app := tallies()
	add := app.Update
	app.Update = func(t *sheaf.Turn, s *int64, e event) error {
		sheaf.Answer(t, "an answer that an error or a later one replaces")
		if err := add(t, s, e); err != nil {
			return err
		}
		if e.Key != "silent" {
			sheaf.Answer(t, receipt{e.Key, *s})
		}
		return nil
	}
	return app
}

type receipt struct {
	Key   string
	Tally int64
}

// wantReceipt checks the answer to an event.
func wantReceipt(t *testing.T, what string, got receipt, err error, key string, tally int64) {
	t.Helper()
	if err != nil || got != (receipt{key, tally}) {
		t.Errorf("%s: got %+v, %v, want the tally %d of %s", what, got, err, tally, key)
	}
}

func wantRefused(t *testing.T, err error, position uint64, text string) {
	t.Helper()
	if e, ok := errors.AsType[*sheaf.RefusedError](err); !ok || e.Position != position || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want event %d refused: %s", err, position, text)
	}
}

// TestAskReturnsWhatTheUpdateAnswers: the answer comes with the next epoch, which does not wait for its time, or at once.
func TestAskReturnsWhatTheUpdateAnswers(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(hourly(), answering())
		p := producer(t, in, "p")
		got, err := sheaf.Ask[receipt](t.Context(), p, event{Key: "a", Add: 1})
		wantReceipt(t, "the first event", got, err, "a", 1)
		s.crash(in)
		in = s.open(hourly(), answering())
		p = producer(t, in, "p")
		got, err = sheaf.Ask[receipt](t.Context(), p, event{Key: "a", Add: 2})
		wantReceipt(t, "after a crash", got, err, "a", 3)

		before := in.Status().Epoch
		got, err = sheaf.AskNow[receipt](t.Context(), p, event{Key: "a", Add: 3})
		wantReceipt(t, "at once", got, err, "a", 6)
		if after := in.Status().Epoch; after != before {
			t.Errorf("an answer at once waited for epoch %d", after)
		}
		_, err = sheaf.Ask[receipt](t.Context(), p, event{Key: "a", Do: refuse})
		wantRefused(t, err, 3, errRefused.Error())
		wantError(t, "a refused event", err, errRefused)
		flush(t, p) // nobody else hears of the refusal
		_, err = sheaf.Ask[int](t.Context(), p, event{Key: "a"})
		if err == nil {
			t.Error("a receipt was decoded as a number")
		}
		_, err = sheaf.Ask[struct{ hidden int }](t.Context(), p, event{Key: "a"})
		if err == nil {
			t.Error("a type with a part that is never sent was accepted")
		}
		closeAll(t, in)
		_, err = sheaf.Ask[receipt](t.Context(), p, event{Key: "a"})
		wantError(t, "closed", err, sheaf.ErrClosed)
	})
}

// TestRefusalOfAnAskerWhoLeftIsTold: nobody waits for the answer any more, so the next flush reports the refusal.
func TestRefusalOfAnAskerWhoLeftIsTold(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(hourly(), answering())
		p := producer(t, in, "p")
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Delay: time.Second})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		_, err := sheaf.Ask[receipt](ctx, p, event{Key: "a", Do: refuse})
		wantError(t, "a call that gave up", err, context.DeadlineExceeded)
		wantRejected(t, "the next flush", p.Flush(t.Context()), "p", 1, 1)
		closeAll(t, in)
	})
}

// TestAskWithoutAnAnswer: the update counts the event and says nothing.
func TestAskWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := answering()
		add := app.Update
		app.Update = func(turn *sheaf.Turn, s *int64, e event) error { return add(&sheaf.Turn{}, s, e) }
		in := s.open(small(), app)
		_, err := sheaf.Ask[receipt](t.Context(), producer(t, in, "p"), event{Key: "a", Add: 1})
		wantError(t, "no answer", err, sheaf.ErrNoAnswer)
		wantTallies(t, "it counts", live(t, in), map[string]int64{"a": 1})
		closeAll(t, in)
	})
}

// TestAskersShareEpochs: many ask at the same time, and the store is asked seldom.
func TestAskersShareEpochs(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), answering())
		p := producer(t, in, "p")
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: 10 * time.Millisecond})
		const askers, each = 200, 5
		var all sync.WaitGroup
		for i := range askers {
			all.Go(func() {
				key := fmt.Sprint("key ", i)
				for n := range int64(each) {
					got, err := sheaf.Ask[receipt](t.Context(), p, event{Key: key, Add: 1})
					wantReceipt(t, "one of many", got, err, key, n+1)
				}
			})
		}
		all.Wait()
		if got := in.Status().Epoch; got > 4*each {
			t.Errorf("%d epochs for %d rounds of questions", got, each)
		}
		closeAll(t, in)
	})
}

// TestQuestionsAreSentAtOnce: unlike other events, they do not wait for more while earlier ones are on their way.
func TestQuestionsAreSentAtOnce(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, goOn := answering(), make(chan struct{})
		update := app.Update
		app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
			if e.Key == "slow" {
				<-goOn
			}
			return update(turn, s, e)
		}
		p := producer(t, s.open(small(), app), "p")
		send(t, p, event{Key: "slow"})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		got, err := sheaf.AskNow[receipt](ctx, p, event{Key: "c", Add: 1}) // of another vnode
		wantReceipt(t, "meanwhile", got, err, "c", 1)
		if waited := time.Since(began); waited > time.Millisecond { // after which another runner wakes
			t.Errorf("the question waited for %v", waited)
		}
		close(goOn)
	})
}

// TestLargeAnswersCrossTheCluster: the answers of one vnode for one epoch do not fit into a message together, and an answer that is too
// large for any is refused.
func TestLargeAnswersCrossTheCluster(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realPatience)
	defer cancel()
	app := tallies()
	app.Update = func(t *sheaf.Turn, s *int64, e event) error {
		*s += e.Add
		sheaf.Answer(t, make([]byte, e.Add))
		return nil
	}
	cfg := elastic("file://"+t.TempDir(), "a")
	cfg.Membership = &managedBy{m: &manager{}}
	in, err := sheaf.Open(ctx, cfg, app)
	if err != nil {
		t.Fatal(err)
	}
	at := in.Status().Member
	p, err := dialedWith(ctx, t, at.Instance+"="+at.Address, tallies(), backend.Limits{}).Producer(ctx, "client")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for range 600 {
		all.Go(func() {
			got, err := sheaf.Ask[[]byte](ctx, p, event{Key: "a", Add: 60_000})
			if err != nil || len(got) != 60_000 {
				t.Errorf("got %d bytes, %v", len(got), err)
			}
		})
	}
	all.Wait()
	_, err = sheaf.Ask[[]byte](ctx, p, event{Key: "a", Add: 1 << 20})
	wantRefused(t, err, 601, "at most 65536 are allowed")
	if err := in.Close(ctx); err != nil {
		t.Error(err)
	}
}

// TestAnswersCrossTheCluster: members and clients ask while vnodes move. Each answer is that of one of the events, and no event counts
// twice.
func TestAnswersCrossTheCluster(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realPatience)
	defer cancel()
	var m manager
	url := "file://" + t.TempDir()
	join := func(id string) *tallyInstance {
		cfg := elastic(url, id)
		cfg.Membership = &managedBy{m: &m}
		in, err := sheaf.Open(ctx, cfg, answering())
		if err != nil {
			t.Fatal(err)
		}
		return in
	}
	a := join("a")
	at := a.Status().Member
	from := map[string]*tallyProducer{"member": producer(t, a, "member")}
	var err error
	if from["client"], err = dialed(ctx, t, at.Instance+"="+at.Address).Producer(ctx, "client"); err != nil {
		t.Fatal(err)
	}
	moved := make(chan struct{})
	var all sync.WaitGroup
	for name, p := range from {
		all.Go(func() {
			lost := 0
			for n := int64(0); ; n++ {
				select {
				case <-moved:
					if int64(lost) == n { // on a busy machine, a vnode that moves may answer too late
						t.Errorf("%s: %d questions, %d answers lost", name, n, lost)
					}
					return
				default:
				}
				key := fmt.Sprint(name, n%10)
				got, err := sheaf.Ask[receipt](ctx, p, event{Key: key, Add: 1})
				if errors.Is(err, sheaf.ErrAnswerLost) {
					lost++
					continue
				}
				if wantReceipt(t, name, got, err, key, n/10+1); err != nil {
					return
				}
			}
		})
	}
	b := join("b")
	await(ctx, t, "even shares", func() bool { return evenly(a, b) })
	c := join("c")
	await(ctx, t, "even shares", func() bool { return evenly(a, b, c) })
	if err := b.Close(ctx); err != nil {
		t.Error(err)
	}
	<-time.After(300 * time.Millisecond)
	close(moved)
	all.Wait()
	if err := c.Close(ctx); err != nil {
		t.Error(err)
	}
	if err := a.Close(ctx); err != nil {
		t.Error(err)
	}
}

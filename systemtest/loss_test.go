//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// lose deletes the objects whose keys begin with a prefix.
func (s *store) lose(prefix string) {
	s.t.Helper()
	var keys []string // collected first, and without a read: the collector may delete some of them meanwhile
	err := s.objects.List(s.t.Context(), prefix, func(key string, _ int64) bool {
		keys = append(keys, key)
		return true
	})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, key := range keys {
		if err := s.objects.Delete(s.t.Context(), key); err != nil {
			s.t.Fatal(err)
		}
	}
}

// sendFor sends an event every few seconds, and so lets epochs be sealed meanwhile.
func sendFor(t *testing.T, p *tallyProducer, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); quiet(5 * time.Second) {
		send(t, p, event{Key: "late", Add: 1})
	}
}

// TestLostObjectsAreWrittenAgain: somebody deletes objects under a running instance. It has the state in memory, so it
// writes everything again, and another process finds it.
func TestLostObjectsAreWrittenAgain(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	segmentsApart(t)
	for name, lost := range map[string]string{"everything": "", "the segments": "segment/", "the ledger": "ledger/"} {
		for _, epochs := range []int{3, 40} { // before the first floor, and after some
			t.Run(fmt.Sprintf("%s after %d epochs", name, epochs), func(t *testing.T) {
				t.Parallel()
				bubble(t, func(t *testing.T, s *store) {
					cfg := small()
					cfg.Retain = 4
					in := s.open(cfg, tallies(&inbox{}))
					p := producer(t, in, "p")
					for i := range epochs {
						send(t, p, event{Key: fmt.Sprint("key ", i%5), Add: 1})
						flush(t, p)
					}
					if lost == "" {
						if _, err := in.Pin(t.Context(), "pinned"); err != nil {
							t.Fatal(err)
						}
					}
					eventually(t, "the sink has all messages", func() bool { // those that only the store has would be lost
						st := in.Status()
						return st.Outputs[0].Epoch == st.Epoch
					})
					s.lose(lost)
					sendFor(t, p, 3*time.Minute)
					flush(t, p)
					quiet(time.Minute)
					healthy(t, in)
					want := live(t, in)
					s.crash(in)
					s.lose("ledger/head")
					verify(t, s.objects)
					again := s.open(cfg, tallies())
					wantTallies(t, "opened again", live(t, again), want)
					closeAll(t, again)
				})
			})
		}
	}
}

// sealEach sends events, each of which gets an epoch of its own.
func sealEach(t *testing.T, p *tallyProducer, events int) {
	t.Helper()
	for range events {
		send(t, p, event{Key: "a", Add: 1})
		flush(t, p)
	}
}

// TestNewestRecordIsFoundAboveLostOnes: all records are lost, and the program crashes long before the floor would have risen above them.
// Nothing but the floor leads to the newest record.
func TestNewestRecordIsFoundAboveLostOnes(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p := producer(t, in, "p")
		sealEach(t, p, 5)
		s.lose("ledger/")
		quiet(2 * time.Minute) // the store is looked at with the next record
		for range 4 {
			send(t, p, event{Key: "a", Add: 1})
			flush(t, p)
			quiet(time.Second)
		}
		want := live(t, in)
		s.crash(in)
		s.lose("ledger/head")
		again := s.open(small(), tallies())
		wantTallies(t, "opened again", live(t, again), want)
		s.crash(again)
	})
}

// TestCloseMakesALossGood: somebody deletes objects, and then an idle instance closes.
func TestCloseMakesALossGood(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	for name, lost := range map[string]string{"everything": "", "the segments": "segment/", "the ledger": "ledger/"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble(t, func(t *testing.T, s *store) {
				in := s.open(hourly(), tallies())
				p := producer(t, in, "p")
				sealEach(t, p, 5)
				want := live(t, in)
				s.lose(lost)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if err := in.Close(ctx); err != nil {
					t.Errorf("%v; %v", err, in.Status().Problems)
				}
				again := s.open(small(), tallies())
				wantTallies(t, "opened again", live(t, again), want)
				_ = again.Close(ctx)
			})
		})
	}
}

// TestLostStateIsWrittenThoughMessagesWait: a sink is down, and so many epochs wait for it that no other is opened.
func TestLostStateIsWrittenThoughMessagesWait(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		down := sheaf.SinkFunc[total](func(context.Context, sheaf.Messages[total]) error { return errors.New("the sink is down") })
		cfg := small()
		cfg.Backlog = 5
		in := s.open(cfg, tallies(down))
		p := producer(t, in, "p")
		sendFor(t, p, time.Minute)
		want := live(t, in)
		s.lose("segment/")
		soon, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := in.Close(soon); err == nil {
			t.Error("close: got no error, though the sink is down")
		}
		again := s.open(cfg, tallies(down))
		wantTallies(t, "opened again", live(t, again), want)
		s.crash(again)
	})
}

// TestReplacedStoreGetsNothing: another cluster began a store in the emptied place.
func TestReplacedStoreGetsNothing(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p := producer(t, in, "p")
		sealEach(t, p, 20)
		s.lose("")
		other := s.open(small(), tallies())
		closeAll(t, other)
		sendFor(t, p, 2*time.Minute)
		err := problem(t, in, "keep the state in the store")
		if _, ok := errors.AsType[*backend.ReplacedError](err); !ok {
			t.Errorf("got the problem %v, want a ReplacedError", err)
		}
		before := in.Status().Record
		sendFor(t, p, 10*time.Minute)
		if after := in.Status().Record; after != before {
			t.Errorf("the instance created %d records in the place of the other store", after-before)
		}
		s.lose("")
		sendFor(t, p, 2*time.Minute)
		flush(t, p)
		quiet(time.Minute)
		healthy(t, in)
		want := live(t, in)
		s.crash(in)
		again := s.open(small(), tallies())
		wantTallies(t, "opened again", live(t, again), want)
		closeAll(t, again)
	})
}

// TestClusterWritesALostStateAgain: somebody empties the store of an idle cluster, and then its coordinator leaves. The other member
// can load nothing, until the loss is found and made good.
func TestClusterWritesALostStateAgain(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		member := func(id string) *tallyInstance {
			in, err := c.newcomer(t.Context(), id)
			if err != nil {
				t.Fatal(err)
			}
			return in
		}
		first, second := member("n0"), member("n1")
		p, want := producer(t, second, "p"), map[string]int64{}
		for i := range 20 {
			key := fmt.Sprint("key", i)
			send(t, p, event{Key: key, Add: 1})
			want[key] = 1
		}
		flush(t, p)
		quiet(time.Second)
		c.s.lose("")
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		if err := first.Close(ctx); err != nil {
			t.Fatal(err)
		}
		wantTallies(t, "the member that is left", live(t, second), want)
		closeAll(t, second)
		wantTallies(t, "opened again", live(t, member("n2")), want)
	})
}

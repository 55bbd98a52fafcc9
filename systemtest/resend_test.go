//go:build slow

package systemtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	parcels "github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// talk seals epochs of two words each, of which every fifth has none.
type talk struct {
	words  []string
	epochs []spoken
}

// spoken is an epoch of a talk.
type spoken struct {
	sheaf.Epoch
	at     time.Time
	before int                   // words before it
	after  sheaf.MessagePosition // of the last of these
}

func (k *talk) goOn(t *testing.T, in *tallyInstance, sink *memory, epochs int, pause time.Duration) {
	t.Helper()
	p := producer(t, in, "p")
	for range epochs {
		sink.mu.Lock()
		e := spoken{before: len(k.words), after: sink.last}
		sink.mu.Unlock()
		if n := len(k.epochs); n%5 != 4 {
			k.words = append(k.words, fmt.Sprint("a", n), fmt.Sprint("b", n))
		}
		sayEach(t, p, strings.Join(k.words[e.before:], " "))
		e.Epoch, e.at = in.Status().Epoch, time.Now()
		k.epochs = append(k.epochs, e)
		quiet(pause)
	}
}

// wantAgain has the words from an epoch on sent again by a copy of a store, to a sink that takes only what follows the word before.
func (k *talk) wantAgain(s *store, cfg sheaf.Config, from spoken) {
	s.t.Helper()
	copied, sink := s.clone(), &memory{last: from.after}
	copied.resend("words", from.Epoch)
	if got := copied.opened().Newest.Outputs[0].Last; got.Epoch != from.after.Epoch || got.N != from.after.N {
		s.t.Errorf("epoch %d is sent again after %v, want %v", from.Epoch, got, from.after)
	}
	in := copied.open(cfg, echoes(sink))
	sink.want(s.t, k.words[from.before:]...)
	closeAll(s.t, in)
}

// outOfReach returns why an epoch cannot be sent again.
func (s *store) outOfReach(e sheaf.Epoch) *parcels.ReachError {
	s.t.Helper()
	o := s.opened()
	_, err := parcels.Before(s.t.Context(), o.Ledger, ledger.Restorer{Objects: s.objects, Record: o.Newest}, "words", e)
	short, is := errors.AsType[*parcels.ReachError](err)
	if !is {
		s.t.Fatalf("resend epoch %d: got %v, want that it is out of reach", e, err)
	}
	return short
}

func (k *talk) from(e sheaf.Epoch) spoken {
	return k.epochs[slices.IndexFunc(k.epochs, func(x spoken) bool { return x.Epoch >= e })]
}

func TestResendReachesBackTheHistoryAtAnyRate(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	for _, c := range []struct {
		perSecond        int
		history, runsFor time.Duration
	}{{1, time.Minute, 110 * time.Second}, {6, time.Minute, 100 * time.Second}, {400, time.Second, 2 * time.Second}} {
		bubble(t, func(t *testing.T, s *store) {
			cfg, sink, k := small(), &memory{}, &talk{}
			if c.history != time.Minute {
				cfg.Retain, cfg.History = 64, c.history // by default all records of these seconds would stay
			}
			epochs, pause := c.perSecond*int(c.runsFor/time.Second), time.Second/time.Duration(c.perSecond)
			in := s.open(cfg, echoes(sink))
			k.goOn(t, in, sink, epochs*2/3, pause)
			quiet(cfg.Epoch)
			s.crash(in)
			in = s.open(cfg, echoes(sink))
			k.goOn(t, in, sink, epochs/3, pause)
			closeAll(t, in)

			rec, oldest := s.opened().Newest, k.from(s.outOfReach(1).Oldest)
			if reach := time.Since(oldest.at); reach < c.history-pause || rec.Seq-rec.Floor.Seq > 140 {
				t.Errorf("%d epochs a second: the reach is %v, and %d records are retained", c.perSecond, reach, rec.Seq-rec.Floor.Seq)
			}
			if all := s.keys("parcel/"); len(all) > 10 || c.perSecond == 1 && len(all) > 0 {
				t.Errorf("%d epochs a second: the store has the parcels %v", c.perSecond, all)
			}
			k.wantAgain(s, cfg, oldest)
			k.wantAgain(s, cfg, k.from(oldest.Epoch+21))
		})
	}
}

// TestCopiesCostFewRequests: and they are resent beside the program, whose sink is down and has parked messages meanwhile.
func TestCopiesCostFewRequests(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		const epochs = 400
		sink, k := &memory{}, &talk{}
		in := s.open(small(), echoes(sink))
		k.goOn(t, in, sink, 1, time.Millisecond)
		before := len(s.faults.Journal())
		k.goOn(t, in, sink, epochs, time.Millisecond)
		paid := slices.DeleteFunc(s.faults.Journal()[before:], func(e backendtest.Entry) bool { return e.Op == backendtest.Delete })
		if n := len(paid); n < epochs || n > epochs*115/100 {
			t.Errorf("%d epochs took %d puts and gets", epochs, n)
		}
		sink.failWith(errSinkDown)
		k.goOn(t, in, sink, 140, time.Millisecond)
		s.resend("words", k.epochs[0].Epoch)
		sink.mu.Lock()
		sink.all, sink.last, sink.fail = nil, sheaf.MessagePosition{}, nil
		sink.mu.Unlock()
		k.goOn(t, in, sink, 140, time.Millisecond)
		sink.want(t, k.words...)

		quiet(2 * time.Minute)
		k.goOn(t, in, sink, 3, time.Second)
		if all := s.keys("parcel/"); len(all) > 0 {
			t.Errorf("after the history the store has the parcels %v", all)
		}
	})
}

func TestResendStopsAtALostCopyAndAtARollback(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink, k := &memory{}, &talk{}
		in := s.open(small(), echoes(sink))
		k.goOn(t, in, sink, 270, 100*time.Millisecond)
		closeAll(t, in)

		back := s.clone()
		back.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Time: k.epochs[150].at}})
		if short := back.outOfReach(k.epochs[10].Epoch); short.Oldest <= k.epochs[269].Epoch {
			t.Errorf("after a rollback: %v", short)
		}
		lost := s.opened().Newest.Copies[0]
		valueOf(0, s.objects.Delete(t.Context(), lost.Parcel.Key()))(t)
		short := s.outOfReach(k.epochs[10].Epoch)
		if short.Oldest != lost.Through+1 || !strings.Contains(short.Error(), lost.Parcel.Key()) {
			t.Errorf("without the epochs up to %d: %v", lost.Through, short)
		}
		k.wantAgain(s, small(), k.from(short.Oldest))
	})
}

func TestReaderThatWentBackGetsTheMessagesOfTheHistory(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		const events = 240
		u := newUpstream(t)
		u.emitUpTo(20)
		u.wantRead(s, 20)
		older, first := s.clone(), u.open(small(), feeding())
		second, p := u.followedBy(s), producer(t, first, "p")
		for n := 20; n < events; n++ {
			sealSerials(t, p, n, n+1)
			quiet(10 * time.Millisecond)
		}
		settle(t, second)
		closeAll(t, second)
		quiet(15 * time.Second)
		closeAll(t, first)
		second = u.followedBy(older)
		u.resend(passedOn().Name(), advised(t, second, "sheaf resend-output").First)
		settle(t, second)
		wantTallies(t, "once they are resent", live(t, second), talliesUpTo(events))
	})
}

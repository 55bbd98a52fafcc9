//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	parcels "github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// pipeline is an app with a feed and its reader, both running.
type pipeline struct {
	t             *testing.T
	first, second *tallyInstance
	till          *sheaf.Resumable[event]
	sent          int
}

func (u upstream) runWith(s *store, cfg sheaf.Config) *pipeline {
	u.t.Helper()
	p := u.runAlone(cfg)
	p.second = u.followedBy(s)
	return p
}

func (u upstream) runAlone(cfg sheaf.Config) *pipeline {
	u.t.Helper()
	cfg.Retain, cfg.State.VnodeCapacity = 4, u.opened().Newest.Identity.Capacity
	p := &pipeline{t: u.t, first: u.open(cfg, feeding())}
	p.till = valueOf(p.first.Resumable(u.t.Context(), "till"))(u.t)
	p.sent = int(p.till.Sealed())
	return p
}

// sell sends the log of serials up to a position, ten events an epoch.
func (p *pipeline) sell(n int) {
	p.t.Helper()
	for _, e := range serials(p.sent, n) {
		p.sent++
		if valueOf(0, p.till.Send(p.t.Context(), uint64(p.sent), e))(p.t); p.sent%10 == 0 {
			valueOf(0, p.till.Flush(p.t.Context()))(p.t)
			quiet(300 * time.Millisecond)
		}
	}
}

// pass sells, and waits until the reader has everything once and the feed has released it.
func (p *pipeline) pass(n int) {
	p.t.Helper()
	p.sell(n)
	settle(p.t, p.second)
	wantTallies(p.t, fmt.Sprint("the reader after ", n), live(p.t, p.second), talliesUpTo(n))
	eventually(p.t, "the release of all messages", func() bool { return passed(p.first) })
	quiet(time.Minute)
	healthy(p.t, p.first)
}

func (p *pipeline) stop() {
	closeAll(p.t, p.second)
	closeAll(p.t, p.first)
}

// cutToGoBackTo returns the cut that the reader's problem names, in its fields and in its commands.
func (p *pipeline) cutToGoBackTo() lifecycle.Cut {
	p.t.Helper()
	e, is := errors.AsType[*sheaf.FeedError](problem(p.t, p.second, "read source first"))
	if !is || !e.Undone || !strings.Contains(e.Error(), fmt.Sprintf(`--cut "first=%d"`, e.Holds)) {
		p.t.Fatalf("got %+v, want the cut to go back to", e)
	}
	return lifecycle.Cut{Source: e.Source, At: e.Holds}
}

// kept returns the parcels that the feed keeps, though its reader has them.
func (u upstream) kept() []ledger.Parcel {
	rec := u.opened().Newest
	kept, _ := parcels.Split(rec, parcels.OutputOf(rec, passedOn().Name()))
	return kept
}

func TestTwoAppsReturnFromTheirOwnBackups(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u, firsts, seconds := newUpstream(t), newStore(t), newStore(t)
		p := u.runWith(s, small())
		for round := range 3 {
			p.pass(300*round + 100)
			s.backUp(seconds.objects, 2)
			p.pass(300*round + 200)
			p.sell(300*round + 250) // these are not parked yet
			u.backUp(firsts.objects, 1)
		}
		p.pass(1000)
		s.backUp(seconds.objects, 2)
		p.stop()

		u.store, _ = firsts.restored(0)
		s, _ = seconds.restored(0)
		p = u.runWith(s, small())
		p.sell(1100)
		cut := p.cutToGoBackTo()
		p.stop()
		s = newStore(t)
		if o := valueOf(lifecycle.Restore(t.Context(), seconds.objects, s.objects, lifecycle.RestoreOptions{Cut: cut}))(t); o.Cuts["first"] != 700 {
			t.Errorf("for %+v the reader went back to %v, want 700", cut, o.Cuts)
		}
		u.runWith(s, small()).pass(1200)
		u.wantWhole()
	})
}

func TestTwoAppsRollBackToPinsOfDifferentTimes(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		p := u.runWith(s, small())
		p.pass(100)
		valueOf(p.second.Pin(t.Context(), "early"))(t)
		p.sell(200)
		valueOf(p.first.Pin(t.Context(), "good"))(t)
		p.pass(1300)
		p.sell(1330)
		settle(t, p.second)
		p.stop()
		u.rewrite(lifecycle.RewriteOptions{Capacity: 5})
		u.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "good"}})
		p = u.runWith(s, small())
		cut := p.cutToGoBackTo()
		p.stop()
		if o := s.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Cut: cut}}); o.Cuts["first"] != 100 {
			t.Errorf("for %+v the reader went back to %v, want 100", cut, o.Cuts)
		}
		u.runWith(s, small()).pass(400)
		u.wantWhole()
	})
}

func TestFeedKeepsOnlyWhatIsWantedAndWithinItsBound(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u, cfg := newUpstream(t), small()
		p := u.runWith(s, cfg)
		p.pass(100)
		if len(u.kept()) > 0 {
			t.Fatalf("for a reader without pins the feed keeps %v", u.kept())
		}
		valueOf(p.second.Pin(t.Context(), "old"))(t)
		p.pass(2000)
		kept := u.kept()
		if len(kept) == 0 || len(kept) > 3 || kept[0].After != 100 || kept[len(kept)-1].Through != 2000 ||
			u.opened().Newest.Identity.Format < 5 {
			t.Fatalf("the feed keeps %+v, want positions 101 to 2000 in few parcels, and format 5 or later", kept)
		}
		if o := p.first.Status().Outputs[0]; o.Behind != 0 || o.Bytes != 0 || len(u.keys(layout.Parcel)) > 3 {
			t.Errorf("what is kept counts as a backlog, or leaves objects: %+v, %v", o, u.keys(layout.Parcel))
		}
		p.stop()

		bounded, behind := upstream{u.clone(), u.feed}, s.clone()
		cfg.FeedHistory = 100
		p = bounded.runWith(behind, cfg)
		p.pass(2100)
		p.stop()
		behind.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "old"}})
		wantFeedError(t, problem(t, bounded.followedBy(behind), "read source first"), "Config.FeedHistory")

		p = u.runWith(s, small())
		valueOf(0, p.second.Unpin(t.Context(), "old"))(t)
		if p.pass(2100); len(u.kept()) > 0 {
			t.Errorf("without the pin the feed keeps %+v", u.kept())
		}
	})
}

func TestKeptMessagesDoNotBarANewType(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		p := u.runWith(s, small())
		p.pass(100)
		valueOf(p.second.Pin(t.Context(), "old"))(t)
		p.pass(200)
		p.stop()
		app := tallies()
		app.Name, app.Outputs = "first", []sheaf.Outlet{sheaf.NewOutput[string](passedOn().Name()).ToFeed()}
		if closeAll(t, u.open(small(), app)); len(u.kept()) > 0 {
			t.Errorf("the feed keeps messages of its old type: %+v", u.kept())
		}
	})
}

func TestTrialRestoreOfAReaderTakesNothingFromTheRealOne(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u, archive := newUpstream(t), newStore(t)
		p := u.runWith(s, small())
		p.pass(50)
		valueOf(p.second.Pin(t.Context(), "older"))(t)
		p.pass(200)
		s.backUp(archive.objects, 0)
		p.stop()
		trial, _ := archive.restored(0)
		p = u.runWith(trial, small())
		p.pass(300)
		p.stop()
		s.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "older"}}) // now neither continues the other
		u.runWith(s, small()).pass(400)
	})
}

func TestSnapshotOfAFeedIsNoticedAfterItHasOvertakenItsReader(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		never := upstream{u.clone(), u.feed} // no reader has written to this one
		p := u.runWith(s, small())
		p.pass(100)
		valueOf(p.second.Pin(t.Context(), "then"))(t)
		quiet(time.Second)
		snapshot := upstream{u.clone(), u.feed} // in the middle of a term
		p.pass(200)
		p.stop()
		for holds, copied := range map[uint64]upstream{0: never, 100: snapshot} {
			alone := copied.runAlone(small())
			alone.sell(300)
			closeAll(t, alone.first)
			for range 2 { // a refused reader leaves nothing that would excuse it
				p = copied.runWith(s, small())
				if cut := p.cutToGoBackTo(); cut.At != holds {
					t.Errorf("the copy holds up to %d, want %d", cut.At, holds)
				}
				quiet(time.Minute)
				p.stop()
			}
		}
		s.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Cut: lifecycle.Cut{Source: "first", At: 100}}})
		snapshot.runWith(s, small()).pass(400)
	})
}

func TestAdviceForARefusedRescaleIsAboutTheOutputThatLacksMessages(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u, app, receipts := newUpstream(t), feeding(), sheaf.NewOutput[string]("receipts")
		down := sheaf.SinkFunc[string](func(context.Context, sheaf.Messages[string]) error { return errors.New("down") })
		update := app.Update
		app.Outputs, app.Update = append(app.Outputs, receipts.To(down)), func(turn *sheaf.Turn, s *int64, e event) error {
			receipts.Emit(turn, e.Key)
			return update(turn, s, e)
		}
		first := u.open(small(), app)
		p := producer(t, first, "p")
		send(t, p, serials(0, 10)...)
		flush(t, p)
		u.crash(first)
		u.wantRead(s, 10)
		_, err := lifecycle.Rewrite(t.Context(), u.opened(), "test", lifecycle.RewriteOptions{Capacity: 5})
		if text := fmt.Sprint(err); !strings.Contains(text, `"receipts"`) || !strings.Contains(text, "until the sink has them") {
			t.Errorf("got %v, want advice about the sink", err)
		}
	})
}

// The copy has run elsewhere, in a term with the number of one that the reader knows, and replaces the files between two looks of the reader.
func TestSnapshotOfAFeedIsNoticedByAReaderThatKeepsRunning(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		u.emitUpTo(100)
		p := &pipeline{t: t, second: u.followedBy(s)}
		settle(t, p.second)
		quiet(time.Second)
		snapshot := upstream{u.clone(), u.feed}
		snapshot.emitUpTo(600)
		u.emitUpTo(200)
		settle(t, p.second)
		synctest.Wait()
		for _, key := range u.keys("") {
			valueOf(0, u.objects.Delete(t.Context(), key))(t)
		}
		for _, key := range snapshot.keys("") {
			valueOf(0, u.objects.Put(t.Context(), key, valueOf(snapshot.objects.Get(t.Context(), key, backend.Range{}))(t)))(t)
		}
		if cut := p.cutToGoBackTo(); cut.At != 100 {
			t.Errorf("the copy holds up to %d, want 100", cut.At)
		}
		closeAll(t, p.second)
	})
}

func TestRollbackToACutThatTheFeedCannotServeIsRefused(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		for _, n := range []int{100, 200} {
			u.emitUpTo(n)
			u.wantRead(s, n)
		}
		_, err := s.opened().At(t.Context(), lifecycle.Moment{Cut: lifecycle.Cut{Source: "first", At: 101}})
		if !strings.Contains(fmt.Sprint(err), "no savepoint or backup that old") {
			t.Errorf("got %v, want a refusal", err)
		}
		valueOf(s.opened().At(t.Context(), lifecycle.Moment{Cut: lifecycle.Cut{Source: "first", At: 100}}))(t) // this one needs no old message
	})
}

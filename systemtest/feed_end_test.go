//go:build slow

package systemtest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

// readToTheEnd ends the log of the app with a feed after n events, and returns a reader that has sealed the end of the feed.
func (u upstream) readToTheEnd(s *store, n int) *tallyInstance {
	u.t.Helper()
	first := u.open(small(), feeding())
	<-attach(u.t, first, "log", &script{events: serials(0, n), chunk: 20})
	closeAll(u.t, first)
	second := s.open(small(), tallies())
	<-valueOf(u.tryFollow(second, u.feed.UntilEnd()))(u.t)
	quiet(time.Second)
	return second
}

func TestReaderOfAFeedThatHasEndedNoticesARollback(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		u.emitUpTo(100)
		before := u.opened().Newest.Epoch
		second := u.readToTheEnd(s, 200)
		healthy(t, second)
		u.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Epoch: before}})

		// The next run opens the feed again, and so its reader notices.
		for _, doing := range []string{"release the messages of source first", "read source first"} {
			e, is := errors.AsType[*sheaf.FeedError](problem(t, second, doing))
			if !is || !e.Undone || e.Holds != 100 {
				t.Errorf("got %+v, want to go back to position 100", e)
			}
			wantFeedError(t, second.Settle(t.Context()), `--cut "first=100"`)
			closeAll(t, second)
			second = u.followedBy(s)
		}
		closeAll(t, second)
	})
}

func TestMissingParcelDoesNotHideARestoreFromSettle(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		u.emitUpTo(100)
		archive := newStore(t)
		u.backUp(archive.objects, 0)
		closeAll(t, u.readToTheEnd(s, 200))
		u.store, _ = archive.restored(0)
		p := u.runAlone(small())
		p.sell(300)
		closeAll(t, p.first)
		u.lose("parcel/")
		wantFeedError(t, u.followedBy(s).Settle(t.Context()), `--cut "first=100"`)
	})
}

func TestReaderOfAFeedThatHasEndedDoesNotNeedTheOtherStore(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		second := u.readToTheEnd(s, 100)
		for _, key := range u.keys("") {
			valueOf(0, u.objects.Delete(t.Context(), key))(t)
		}
		quiet(time.Minute)
		healthy(t, second)
		closeAll(t, second)
	})
}

// A restore makes the positions of a feed jump. A reader whose source has ended stays before the jump, and lacks nothing.
func TestRestoredFeedThatWasReadToItsEndAllowsARescale(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		closeAll(t, u.readToTheEnd(s, 100))
		for range 2 {
			archive := newStore(t)
			u.backUp(archive.objects, 0)
			u.store, _ = archive.restored(0)
		}
		if _, err := lifecycle.Rewrite(t.Context(), u.opened(), "test", lifecycle.RewriteOptions{Capacity: 5}); !errors.Is(err, lifecycle.ErrWaiting) {
			t.Fatalf("got %v, want a refusal until the reader has said how far it is", err)
		}
		second := u.followedBy(s)
		settle(t, second)
		closeAll(t, second)
		u.rewrite(lifecycle.RewriteOptions{Capacity: 5})
	})
}

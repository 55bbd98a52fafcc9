//go:build slow

package buckets_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	hallKinds struct{ Hall *Hall }
	Hall      struct{ Guests int }
	enter     struct{}
	// linger blocks its turn.
	linger struct{ For time.Duration }
)

var arrivals = entity.NewCollection[Hall, entity.Seq, int]("arrivals")

func (enter) Apply(t *entity.Turn, h *Hall) error {
	h.Guests++
	entity.Append(t, arrivals, h.Guests)
	return nil
}

func (c linger) Apply(*entity.Turn, *Hall) error {
	<-time.After(c.For)
	return nil
}

// venue is a world whose halls are only in tables, so that each read of one is a request.
type venue struct {
	*world
	members []*entity.Instance[hallKinds]
	halls   int
}

func inVenue(t *testing.T, members, halls int, test func(venue)) {
	t.Helper()
	inSerialWorld(t, 0, func(_ *testing.T, w *world) {
		w.elastic = members > 1
		v := venue{world: w, halls: halls}
		for n := range members {
			app := entity.NewApp[hallKinds]("venue", arrivals.Part(), entity.Applies[enter](), entity.Applies[linger]())
			app.TurnTimeout = time.Hour // a vnode that is stuck stays so
			v.members = append(v.members, open(w, n, app))
		}
		<-time.After(10 * time.Second)
		v.enterAll(0)
		<-time.After(time.Minute)
		test(v)
	}, func(cfg *sheaf.Config) { cfg.State.Memory = 1 << 40 })
}

func (v venue) enterAll(member int) {
	var all sync.WaitGroup
	for hall := range v.halls {
		all.Go(func() {
			if err := entity.Tell(v.t.Context(), v.members[member], fmt.Sprint(hall), enter{}); err != nil {
				v.t.Error(err)
			}
		})
	}
	all.Wait()
}

// stale stands for [entity.ErrStale] in place of a number of guests.
const stale = -1

// board has the number of guests that some loops have got last.
type board []atomic.Int64

func (b board) count(guests int64) (n int) {
	for i := range b {
		if b[i].Load() == guests {
			n++
		}
	}
	return n
}

func (v venue) wantAll(b board, when string, guests int64) {
	v.t.Helper()
	if got := b.count(guests); got != len(b) {
		v.t.Errorf("%s: %d of %d loops show %d", when, got, len(b), guests)
	}
}

// watchAll watches the state of each hall on a member.
func (v venue) watchAll(member int) board {
	b := make(board, v.halls)
	for hall := range b {
		go func() {
			for h, err := range entity.States[Hall](v.t.Context(), v.members[member], fmt.Sprint(hall)) {
				switch {
				case errors.Is(err, entity.ErrStale):
					b[hall].Store(stale)
				case err == nil:
					b[hall].Store(int64(h.Guests))
				}
			}
		}()
	}
	return b
}

// followAll follows the log of each hall on a member.
func (v venue) followAll(member int) board {
	b := make(board, v.halls)
	for hall := range b {
		go func() {
			for row, err := range entity.Follow(v.t.Context(), v.members[member], arrivals, fmt.Sprint(hall), "") {
				if err == nil {
					b[hall].Store(int64(row.Value))
				}
			}
		}()
	}
	return b
}

// copyAll follows the log of each hall as a map, and counts its rows.
func (v venue) copyAll(member int) board {
	b := make(board, v.halls)
	for hall := range b {
		go func() {
			for change, err := range entity.FollowMap(v.t.Context(), v.members[member], arrivals, fmt.Sprint(hall)) {
				if err == nil {
					b[hall].Add(int64(len(change.Set)))
				}
			}
		}()
	}
	return b
}

func (v venue) requestsIn(span time.Duration) int {
	v.take("")
	<-time.After(span)
	return len(v.take(""))
}

func TestIdleWatchersMakeNoRequest(t *testing.T) {
	const halls, span = 1000, 3 * time.Minute
	for _, members := range []int{1, 3} {
		t.Run(fmt.Sprint(members), func(t *testing.T) {
			t.Parallel()
			inVenue(t, members, halls, func(v venue) {
				unwatched := v.requestsIn(span)
				var boards []board
				for member := range members {
					boards = append(boards, v.watchAll(member), v.followAll(member), v.copyAll(member))
				}
				if first := v.requestsIn(time.Minute); first < halls {
					v.t.Fatalf("the first reads made %d requests, so the halls are not cold", first)
				}

				// The span may have one poll of the ledger more or less, of up to three requests.
				v.t.Log("requests without watchers", unwatched)
				atMost(v.t, "requests with watchers", v.requestsIn(span), unwatched+3)
				for _, b := range boards {
					v.wantAll(b, "while idle", 1)
				}
				v.enterAll(0)
				<-time.After(3 * time.Second)
				for _, b := range boards {
					v.wantAll(b, "after a change", 2)
				}
			})
		})
	}
}

func TestWatchersThatBeginTogetherShareTheirProofs(t *testing.T) {
	t.Parallel()
	inVenue(t, 3, 300, func(v venue) {
		v.take("")
		b := v.watchAll(1)
		<-time.After(3 * time.Second)
		v.wantAll(b, "at first", 1)
		atMost(v.t, "requests to the ledger", len(v.take("ledger/")), 12)
	})
}

// eachPhase runs a test at several moments between two renewals and two proofs.
func eachPhase(t *testing.T, members int, test func(v venue, boards []board)) {
	t.Parallel()
	for idle := 50 * time.Second; idle < 75*time.Second; idle += 4 * time.Second {
		inVenue(t, members, 24, func(v venue) {
			var boards []board
			for member := range members {
				boards = append(boards, v.watchAll(member))
			}
			<-time.After(idle)
			test(v, boards)
		})
	}
}

// Such a member never learns that it has lost its vnodes. Two of them also go on answering each other.
func TestIdleWatchersOfMembersThatAreCutOffAreStale(t *testing.T) {
	for name, c := range map[string]struct {
		isolated string
		cut      []int // the members on the side without the bucket
	}{"a member": {"n1", []int{1}}, "the coordinator": {"n0", []int{0}}, "both": {"n2", []int{0, 1}}} {
		t.Run(name, func(t *testing.T) {
			eachPhase(t, 3, func(v venue, boards []board) {
				heal, cut := v.net.Isolate(c.isolated), c.cut
				for _, member := range cut {
					v.lost.Store(member, true)
				}
				<-time.After(20 * time.Second)
				for _, member := range cut {
					v.wantAll(boards[member], "20 s after the cut", stale)
				}

				v.enterAll(2)
				<-time.After(time.Minute)
				v.wantAll(boards[2], "on the other side", 2)
				v.wantAll(boards[cut[0]], "while the cut lasts", stale)

				heal()
				v.lost.Clear()
				<-time.After(time.Minute)
				for _, b := range boards {
					v.wantAll(b, "after the cut", 2)
				}
			})
		})
	}
}

func TestIdleWatchersOfOneProcessAreStaleWithoutItsBucket(t *testing.T) {
	eachPhase(t, 1, func(v venue, boards []board) {
		v.lost.Store(0, true)
		<-time.After(20 * time.Second)
		v.wantAll(boards[0], "in the outage", stale)
		v.lost.Clear()
		<-time.After(time.Minute)
		v.wantAll(boards[0], "after the outage", 1)
	})
}

func TestIdleWatchersOfAStuckVnodeAreStale(t *testing.T) {
	eachPhase(t, 3, func(v venue, boards []board) {
		go entity.Tell(v.t.Context(), v.members[0], "0", linger{time.Minute}) //nolint:errcheck // it only blocks
		<-time.After(20 * time.Second)
		for member, b := range boards {
			if got := b[0].Load(); got != stale {
				v.t.Errorf("member %d shows %d guests of the hall that is stuck", member, got)
			}
		}
		<-time.After(time.Minute)
		for _, b := range boards {
			v.wantAll(b, "after the turn", 1)
		}
	})
}

func TestRenewalMakesUpForALostHint(t *testing.T) {
	const answerFrame = "\x06\xa1\x0a" // a control frame with the field of a wire.Answer
	eachPhase(t, 3, func(v venue, boards []board) {
		v.net.Lose(answerFrame, 2*v.halls) // each hall has watchers on two other members
		v.enterAll(0)
		<-time.After(28 * time.Second)
		for _, b := range boards {
			v.wantAll(b, "after a renewal", 2)
		}
	})
}

package main

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func Example() {
	main()
	// Output:
	// two events each: 1000 endpoints, 1932 delivered, 68 pending, 0 refused
	//   sound hosts took 1800
	//   slow hosts took 66
	//   busy hosts took 66
	//   dead hosts took 0
	// a dead one is removed: 999 endpoints, 1932 delivered, 66 pending, 0 refused
	// a new one subscribes: 1000 endpoints, 1932 delivered, 66 pending, 0 refused
	// it answers 410: 999 endpoints, 1932 delivered, 66 pending, 0 refused
	// it has another event: 999 endpoints, 1932 delivered, 66 pending, 1 refused
	// the dead hosts return: 999 endpoints, 1998 delivered, 0 pending, 1 refused
}

// direct reaches a handler without a socket, so that it can run in virtual time.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	recorder := httptest.NewRecorder()
	d.ServeHTTP(recorder, r)
	err := r.Context().Err()
	if err != nil {
		return nil, err
	}
	return recorder.Result(), nil
}

type cluster = sheaftest.Cluster[string, entity.Event, entity.State[kinds]]

// withOneEvent returns a cluster in which the only customer has an endpoint and an event.
func withOneEvent(t *testing.T, host http.Handler) *cluster {
	c := sheaftest.NewCluster(t, newApp(direct{host}), 1)
	c.Send(entity.Telling("0", subscribe{"hook", "http://127.0.0.1/0"}))
	c.Send(entity.Telling("0", publish{event{ID: "first"}}))
	return c
}

func wantTotals(t *testing.T, c *cluster, want totals) {
	t.Helper()
	got := totalsOf(maps.All(c.States()))
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRetryAfterSetsThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tries atomic.Int64
		c := withOneEvent(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			try := tries.Add(1)
			if try == 1 {
				w.Header().Set("Retry-After", "100")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}))
		<-time.After(99 * time.Second)
		wantTotals(t, c, totals{endpoints: 1, pending: 1})
		<-time.After(15 * time.Second)
		wantTotals(t, c, totals{endpoints: 1, delivered: 1})

		// An endpoint with nothing to deliver is not silent.
		<-time.After(patience)
		wantTotals(t, c, totals{endpoints: 1, delivered: 1})
	})
}

func TestSilentEndpointIsRemovedWithItsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mock := newHosts()
		c := withOneEvent(t, mock) // customer 0 is dead
		<-time.After(patience - time.Minute)
		wantTotals(t, c, totals{endpoints: 1, pending: 1})
		<-time.After(2 * time.Minute)
		wantTotals(t, c, totals{})

		// The host returns too late, for the old event and for a new one.
		close(mock.revived)
		c.Send(entity.Telling("0", publish{event{ID: "second"}}))
		<-time.After(time.Minute)
		wantTotals(t, c, totals{refused: 1})
		got := mock.seen(dead)
		if len(got) != 1 || taken(got) != 0 {
			t.Errorf("the host has seen %+v, want only the first event, and that not taken", got)
		}
	})
}

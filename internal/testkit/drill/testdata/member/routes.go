package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"regexp"
	"sync"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// route answers the requests for a path with JSON, or with the text of an error.
func route[T any](path string, answer func(r *http.Request) (T, error)) {
	http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		x, err := answer(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		_ = json.NewEncoder(w).Encode(x) // the drill may have stopped waiting
	})
}

func routeView(v *entity.View[kinds]) {
	route("/entities/status", func(*http.Request) (drill.Status, error) {
		st := v.Status()
		return drill.Status{Epoch: uint64(st.Epoch)}, st.Err
	})
	route("/states", func(r *http.Request) (drill.States, error) {
		err := v.Sync(r.Context())
		return summarize(v.Snapshot().All()), err
	})
}

func routeMember(in *entity.Instance[kinds]) {
	route("/states", func(r *http.Request) (drill.States, error) {
		if err := in.Flush(r.Context()); err != nil {
			return drill.States{}, err
		}
		scan := in.Scan(r.Context())
		states := summarize(scan.All())
		return states, scan.Err()
	})
	routeTrips(in)
	routeShelves(in)
}

func routeStatus(path string, status func() sheaf.Status) {
	route(path, func(*http.Request) (drill.Status, error) {
		st := status()
		return drill.Status{
			Epoch:       uint64(st.Epoch),
			Level:       st.Level.Current,
			Coordinator: st.Coordinator.Instance,
			Members:     len(st.Members),
			Moving:      st.Moving,
			Owned:       st.Owned,
			Restored:    st.Restored,
			Unreadable:  st.Refused["handler"],
			Problems:    fmt.Sprint(st.Problems),
		}, nil
	})
}

func routePeer(p peer, id string) {
	routeStatus("/entities/status", p.Status)
	a := &asker{peer: p, name: "asks-" + id}
	route("/take", func(r *http.Request) (int64, error) {
		return a.take(r.Context(), r.FormValue("till"), r.FormValue("id"))
	})
}

// asker asks through one producer, and opens another if that is fenced.
type asker struct {
	peer peer
	name string

	mu       sync.Mutex // guards producer
	producer *sheaf.Producer[string, entity.Event]
}

func (a *asker) take(ctx context.Context, till, id string) (int64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.producer == nil {
		p, err := a.peer.Producer(ctx, a.name)
		if err != nil {
			return 0, err
		}
		a.producer = p
	}
	n, err := entity.AskOnce(ctx, a.producer, sheaf.Once{ID: id}, till, take{})
	if errors.Is(err, sheaf.ErrFenced) {
		a.producer = nil
	}
	return n, err
}

func summarize(states iter.Seq2[string, state]) drill.States {
	all := drill.States{
		Accounts: map[string]drill.Balance{},
		Tills:    map[string]int64{},
		Trips:    map[string]drill.Trip{},
		Tours:    map[string]string{},
		Jobs:     map[string]drill.Job{},
		Naps:     map[string]drill.Nap{},
		Desks:    map[string]drill.Desk{},
		Parcels:  map[string]drill.Parcel{},
		Rooms:    map[string]drill.Room{},
	}
	for key, s := range states {
		if a := s.Of.Account; a != nil {
			all.Accounts[entity.ID(key)] = a.Balance
			all.Crossings += a.Crossings
		}
		if t := s.Of.Till; t != nil {
			all.Tills[entity.ID(key)] = t.N
		}
		if x := s.Of.Trip; x != nil {
			all.Trips[entity.ID(key)] = x.summary()
		}
		summarizeClock(&all, key, s)
		summarizeJobs(&all, key, s)
		summarizeDesks(&all, key, s)
		summarizeBookings(&all, key, s)
		all.Calls += len(pendingCall.FindAllString(fmt.Sprintf("%+v", s.Pending), -1))
	}
	return all
}

// pendingCall finds one in the text of the field Pending, whose type differs between the releases.
var pendingCall = regexp.MustCompile(` Call:\S`)

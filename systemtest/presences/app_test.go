//go:build slow

package presences_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/presences"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestMain(m *testing.M) {
	work.CheckAll(func(broken error) { panic(broken) })
	m.Run()
}

const grace = presences.Grace

type (
	kinds    struct{ Room *Room }
	instance = entity.Instance[kinds]
	app      = sheaf.App[string, entity.Event, entity.State[kinds]]
	cluster  = sheaftest.Cluster[string, entity.Event, entity.State[kinds]]
)

type Room struct {
	Log    []string
	LastAt time.Time // of the last line
	Editor string    // the presence that has the lock
}

func (r *Room) say(t *entity.Turn, words ...string) {
	r.Log = append(r.Log, strings.Join(words, " "))
	r.LastAt = t.Now()
}

var errTaken = errors.New("somebody else edits")

type guest struct {
	Name     string
	Edits    bool // it takes the lock
	IsBarred bool // its own Join ends it
}

func (g guest) Join(t *entity.Turn, r *Room) error {
	if g.Edits && r.Editor != "" {
		return errTaken
	}
	if g.Edits {
		r.Editor = t.Presence()
	}
	if g.IsBarred {
		t.EndPresence(t.Presence())
	}
	r.say(t, g.Name, "joined")
	return nil
}

func (g guest) Leave(t *entity.Turn, r *Room) {
	if r.Editor == t.Presence() {
		r.Editor = ""
	}
	r.say(t, g.Name, "left")
}

// lurker leaves its entity without a state.
type lurker struct{ Name string }

func (lurker) Join(*entity.Turn, *Room) error { return nil }
func (lurker) Leave(*entity.Turn, *Room)      {}

// kick ends a presence, and may then sleep and refuse.
type kick struct {
	ID      string
	Sleeps  time.Duration
	Refuses bool
}

func (k kick) Apply(t *entity.Turn, _ *Room) error {
	t.EndPresence(k.ID)
	t.EndPresence(k.ID)
	if k.Sleeps > 0 {
		if err := t.Sleep(k.Sleeps); err != nil {
			return err
		}
	}
	if k.Refuses {
		return errTaken
	}
	return nil
}

// purge kicks a presence of another room within a transaction.
type purge struct {
	Room, ID string
	Refuses  bool
}

func (purge) Atomic() {}

func (p purge) Apply(t *entity.Turn, _ *Room) error {
	for range 2 {
		if _, err := entity.TellStep(t, p.Room, kick{ID: p.ID}).Wait(); err != nil {
			return err
		}
	}
	if p.Refuses {
		return errTaken
	}
	return nil
}

type nap struct{ For time.Duration }

func (n nap) Apply(t *entity.Turn, r *Room) error {
	err := t.Sleep(n.For)
	r.say(t, "awake")
	return err
}

// save needs the lock.
type save struct{ Presence string }

func (s save) Apply(t *entity.Turn, r *Room) error {
	if r.Editor != s.Presence {
		return errTaken
	}
	r.say(t, "saved")
	return nil
}

type demolish struct{}

func (demolish) Apply(t *entity.Turn, _ *Room) error {
	t.Delete()
	return nil
}

func newApp(more ...entity.Part) app {
	parts := []entity.Part{
		entity.Joins[guest](), entity.Joins[lurker](), entity.Applies[kick](), entity.Applies[purge](),
		entity.Applies[nap](), entity.Applies[save](), entity.Applies[demolish](),
	}
	a := entity.NewApp[kinds]("rooms", append(parts, more...)...)
	a.Errors = []error{errTaken}
	return a
}

func inCluster(t *testing.T, test func(*testing.T, *cluster)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, sheaftest.NewCluster(t, newApp(), 3)) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tab is a presence whose key is its name. It shows nothing at first, and keeps what its peers show.
type tab struct {
	*entity.Presence
	drop context.CancelFunc // breaks its connection

	mu    sync.Mutex
	peers map[string]string
}

func open(t *testing.T, in *instance, room, name string) *tab {
	t.Helper()
	return openAs(t, in, room, guest{Name: name})
}

func openAs(t *testing.T, in *instance, room string, g guest) *tab {
	t.Helper()
	ctx, drop := context.WithCancel(t.Context())
	p, err := entity.Join(ctx, in, room, g.Name, g)
	x := &tab{Presence: p, drop: drop}
	must(t, err)
	go func() {
		for all := range entity.Peers[string](p) {
			x.mu.Lock()
			x.peers = all
			x.mu.Unlock()
		}
	}()
	return x
}

func (x *tab) wantPeers(t *testing.T, want map[string]string) {
	t.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	if !maps.Equal(x.peers, want) {
		t.Errorf("%s sees %.300v, want %.300v", x.ID(), fmt.Sprint(x.peers), fmt.Sprint(want))
	}
}

// wantEnd waits for the end of the connection, and returns how long that has taken.
func (x *tab) wantEnd(t *testing.T, want error) time.Duration {
	t.Helper()
	began := time.Now()
	select {
	case <-x.Context().Done():
	case <-time.After(time.Minute):
	}
	if got := context.Cause(x.Context()); !errors.Is(got, want) {
		t.Errorf("the connection has ended with %v, want %v", got, want)
	}
	return time.Since(began)
}

// wantLog returns the time of the last line.
func wantLog(t *testing.T, in *instance, room, want string) time.Time {
	t.Helper()
	r, err := entity.Get[Room](t.Context(), in, room)
	if !errors.Is(err, entity.ErrNotFound) {
		must(t, err)
	}
	if got := strings.Join(r.Log, ", "); got != want {
		t.Errorf("room %s has the log %.300q, want %.300q", room, got, want)
	}
	return r.LastAt
}

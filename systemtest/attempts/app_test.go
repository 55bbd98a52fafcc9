//go:build slow

package attempts_test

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
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	kinds struct {
		Chat  *Chat
		Hotel *Hotel
	}
	Chat struct {
		Draft     []string
		Call, End string
	}
	Hotel struct{ Booked int }

	app      = sheaf.App[string, entity.Event, entity.State[kinds]]
	instance = entity.Instance[kinds]
	cluster  = sheaftest.Cluster[string, entity.Event, entity.State[kinds]]
)

// script is the method of the command run, which each test provides.
type script func(*entity.Turn) (string, error)

type run struct{}

func (run) Answer(t *entity.Turn, _ *Chat) (string, error) { return entity.Use[script](t)(t) }

// model replies with its time after that has passed. Without one it fails.
type model struct {
	entity.Returns[string]
	Takes time.Duration
}

func think(ctx context.Context, _ string, m model) (string, error) {
	if m.Takes == 0 {
		return "", entity.Final(errors.New("overloaded"))
	}
	select {
	case <-time.After(m.Takes):
		return m.Takes.String(), nil
	case <-ctx.Done():
		return "", entity.Final(ctx.Err()) // as careless functions do
	}
}

type (
	book struct {
		Rooms int
		Takes time.Duration
	}
	nap   struct{ Takes time.Duration }
	stop  struct{}
	await struct{ Words int }
)

func (c book) Apply(t *entity.Turn, h *Hotel) error {
	h.Booked += c.Rooms
	return t.Sleep(c.Takes)
}

func (nap) Failed(*entity.Turn, *Chat, error) {}

func (c nap) Apply(t *entity.Turn, _ *Chat) error { return t.Sleep(c.Takes) }

func (c await) Apply(t *entity.Turn, chat *Chat) error {
	return t.Until(len(chat.Draft) >= c.Words, time.Hour)
}

func (stop) Passes() {}

func (stop) Apply(t *entity.Turn, _ *Chat) error {
	t.Abort(errors.New("halted"))
	return nil
}

func newApp(method script, more ...entity.Part) app {
	return entity.NewApp[kinds]("chats", append(more,
		entity.Provide(method), entity.Answers[run](), entity.Applies[book](), entity.Applies[nap](),
		entity.Applies[stop](), entity.Applies[await](),
		entity.Calls(think, entity.CallLimits{Timeout: 10 * time.Minute}),
	)...)
}

func inBubble(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

// open starts a single process on a new store.
func open(t *testing.T, a app) *instance {
	cfg := sheaf.Config{State: backend.InProcess(), Epoch: 100 * time.Millisecond}
	cfg.State.VnodeCapacity = 4
	in, err := sheaf.Open(t.Context(), cfg, a)
	must(t, err)
	t.Cleanup(func() {
		if !errors.Is(in.Err(), sheaf.ErrClosed) { // or else the test has judged its close
			must(t, in.Close(context.Background()))
		}
	})
	return in
}

// coordinator returns the member that makes the calls.
func coordinator(t *testing.T, c *cluster) int {
	pass(time.Second)
	for i := range 3 {
		if len(c.Member(i).Status().Calls) > 0 {
			return i
		}
	}
	t.Fatal("no member makes calls")
	return 0
}

func problems(in *instance) (all string) {
	for _, p := range in.Status().Problems {
		all += fmt.Sprintln(p.Err)
	}
	return all
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[T comparable](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %v, want %v", what, got, wanted)
	}
}

func wantIn(t *testing.T, got any, part string) {
	t.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, part) {
		t.Errorf("got %q, want %q in it", text, part)
	}
}

// pass waits for some virtual time.
func pass(d time.Duration) { <-time.After(d) }

//go:build slow

package bridge_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	diaries struct{ Diary *Diary }
	Diary   struct{}
	jot     struct{ Texts []string }
)

var entries = entity.NewCollection[Diary, entity.Seq, string]("entries")

func (c jot) Apply(t *entity.Turn, _ *Diary) error {
	for _, text := range c.Texts {
		entity.Append(t, entries, text)
	}
	return nil
}

// diaryReader is an actor that keeps its cursor through a restart. It handles a message only once the
// test has taken its line.
type diaryReader struct {
	in     *entity.Instance[diaries]
	cursor string
	lines  chan string
}

func (r *diaryReader) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		bridge.Follow(c, r.in, entries, "ann", r.cursor)
	case bridge.Appended[string]:
		r.cursor = m.Cursor
		r.lines <- fmt.Sprintf("%s %d %s", m.ID, m.Key, m.Value)
		if m.Value == "panic" {
			panic(m.Value)
		}
	case bridge.Interrupted[string]:
		gap, closed := errors.Is(m.Err, entity.ErrGap), errors.Is(m.Err, sheaf.ErrClosed)
		r.lines <- fmt.Sprintf("%s gap=%t closed=%t", m.Key, gap, closed)
	case string:
		r.lines <- m
	}
}

// wants checks all that the actor gets until it is idle.
func (r *diaryReader) wants(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for idle := false; !idle; {
		select {
		case line := <-r.lines:
			got = append(got, line)
		case <-time.After(patience):
			idle = true
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the actor gets %q, want %q", got, want)
	}
}

func TestFollowerGetsEachRowOnceAtItsOwnPace(t *testing.T) {
	bubble(t, func(t *testing.T) {
		app := entity.NewApp[diaries]("diaries", entries.Part(), entity.Applies[jot]())
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 2}}, app)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(context.Background())
		write := func(texts ...string) { wantError(t, "write", entity.Tell(t.Context(), in, "ann", jot{texts}), nil) }
		root := newSystem().Root
		r := &diaryReader{in: in, cursor: "7-other", lines: make(chan string)}

		write("a")
		pid := root.Spawn(actor.PropsFromFunc(r.Receive))
		defer root.Stop(pid)
		r.wants(t, "ann gap=true closed=false", "ann 1 a")

		// While the actor handles one row, the next is not in its mailbox.
		write("b", "c")
		<-time.After(patience)
		root.Send(pid, "overtakes")
		r.wants(t, "ann 2 b", "overtakes", "ann 3 c")

		write("panic", "d")
		r.wants(t, "ann 4 panic", "ann 5 d")

		wantError(t, "close", in.Close(t.Context()), nil)
		r.wants(t, "ann gap=false closed=true")
	})
}

//go:build slow

package attempts_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

type mail struct {
	entity.Returns[string]
	To string
}

type (
	greet   struct{}
	confirm struct{}
)

func (greet) Apply(t *entity.Turn, _ *Chat) error {
	entity.Call(t, mail{To: "nobody"})
	return nil
}

func (confirm) Answer(t *entity.Turn, _ *Hotel) (string, error) {
	return entity.CallStep(t, mail{To: "ann"}).Undo(nil).Wait()
}

func mailing() app {
	send := func(_ context.Context, _ string, m mail) (string, error) {
		pass(5 * time.Second)
		if m.To == "nobody" {
			return "", entity.Final(errors.New("no such address"))
		}
		return "sent to " + m.To, nil
	}
	return newApp(nil, entity.Applies[greet](), entity.Answers[confirm](),
		entity.Calls(send, entity.CallLimits{Parallel: 1}))
}

func TestKindsShareOneTypeOfCalls(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		in, began := open(t, mailing()), time.Now()
		must(t, entity.Tell(t.Context(), in, "a", greet{}))
		wantIn(t, fmt.Sprint(entity.Ask(t.Context(), in, "h", confirm{})), "sent to ann")
		want(t, "the time of both calls", time.Since(began).Truncate(5*time.Second), 10*time.Second)
		wantIn(t, problems(in), "no such address")

		want(t, "the type in the status", in.Status().Calls[0].Type, "*.mail")
		_, types := agenda.Types(inside.PartsOf[entity.State[kinds]](in).Newest())
		want(t, "the types that can be paused", fmt.Sprint(types), "[*.mail *.model]")
	})
}

// forChats gives a request the method Done of one kind.
type forChats struct{}

func (forChats) Done(*entity.Turn, *Chat, string, error) {}

func mailingForChats() app {
	type mail struct {
		forChats
		To string
	}
	send := func(context.Context, string, mail) (string, error) { return "", errors.New("down") }
	return newApp(func(t *entity.Turn) (string, error) {
		entity.Call(t, mail{To: "nobody"})
		return "", nil
	}, entity.Calls(send, entity.CallLimits{}))
}

func TestRequestAdoptsReturnsWithItsCallsAndItsPause(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		store, err := backend.InProcess().Open(t.Context())
		must(t, err)
		defer func() { must(t, store.Close()) }()
		ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return store.Objects() })
		in, err := sheaf.Open(ctx, sheaf.Config{}, mailingForChats())
		must(t, err)
		order := func(edit func(*steer.Steering)) {
			parts := inside.PartsOf[entity.State[kinds]](in)
			operator := in.Status().Member
			operator.Instance = "operator"
			_, err := parts.Ledger.Amend(ctx, operator, parts.Newest(), func(n, _ *ledger.Record) error {
				edit(&n.Steering)
				return nil
			})
			must(t, err)
			pass(20 * time.Second)
		}
		_, err = entity.Ask(ctx, in, "a", run{})
		must(t, err)
		order(func(s *steer.Steering) { s.Pause(steer.Pause{Type: "Chat.mail", Why: "ann"}) })
		must(t, in.Close(ctx))

		next := mailing()
		next.Version = 1
		in, err = sheaf.Open(ctx, sheaf.Config{}, next)
		must(t, err)
		pass(20 * time.Second)
		wantIn(t, problems(in), "under the name Chat.mail")
		order(func(s *steer.Steering) { s.Resume("Chat.mail") })
		wantIn(t, problems(in), "no such address")
		must(t, in.Close(ctx))
	})
}

//go:build slow

package bridge_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

func wantMayCount(t *testing.T, what string, err error, want bool) {
	t.Helper()
	if err == nil || errors.Is(err, sheaf.ErrMayCount) != want {
		t.Errorf("%s: got %v, want an error for which ErrMayCount is %v", what, err, want)
	}
}

// way asks a bridge. The id may be empty.
type way func(ctx context.Context, id string, w word) error

// inBothWays runs a test with a client on another node, and with messages in the bridge's system.
func inBothWays(t *testing.T, newApp func() app, test func(t *testing.T, r *rig, ask way)) {
	run := func(name string, wayTo func(r *rig, there *actor.ActorSystem) way) {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				here, there, _ := nodes(t)
				r := serving(t, here, newApp(), bridge.Config{Asks: 1})
				test(t, r, wayTo(r, there))
			})
		})
	}
	run("client", func(r *rig, there *actor.ActorSystem) way {
		c := bridge.NewClient[word](there, afar(r.pid))
		return func(ctx context.Context, id string, w word) (err error) {
			if id == "" {
				_, err = sheaf.Ask[int](ctx, c, w)
			} else {
				_, err = sheaf.AskOnce[int](ctx, c, sheaf.Once{ID: id}, w)
			}
			return err
		}
	})
	run("messages", func(r *rig, _ *actor.ActorSystem) way {
		return func(ctx context.Context, id string, w word) (err error) {
			if id == "" {
				_, err = bridge.Request[int](ctx, r.system, r.pid, bridge.Ask[int, word]{Event: w})
			} else {
				_, err = bridge.Request[int](ctx, r.system, r.pid, bridge.AskOnce[int, word]{Once: sheaf.Once{ID: id}, Event: w})
			}
			return err
		}
	})
}

// slowly is [answering] with updates that take a minute.
func slowly() app {
	a := answering()
	update := a.Update
	a.Update = func(turn *sheaf.Turn, s *[]int, w word) error {
		<-time.After(time.Minute)
		return update(turn, s, w)
	}
	return a
}

func (r *rig) wantSealed(want ...int) {
	r.t.Helper()
	err := r.in.Flush(r.t.Context())
	got, _, _, unread := r.in.GetSealed(r.t.Context(), "a")
	if err = errors.Join(err, unread); err != nil || !slices.Equal(got, want) {
		r.t.Errorf("sealed are %v (%v), want %v", got, err, want)
	}
}

func TestFullBridgeDoesNotDenyAnEarlierTry(t *testing.T) {
	inBothWays(t, slowly, func(t *testing.T, r *rig, ask way) {
		wantMayCount(t, "the first try", ask(t.Context(), "x", word{"a", 1}), true)
		err := ask(t.Context(), "x", word{"a", 1})
		wantMayCount(t, "the second try", err, true)
		wantType[*bridge.BoundError](t, "the second try", err, "asks = 1")
		wantType[*bridge.UndeliveredError](t, "the second try", err, "may have been applied")
		wantMayCount(t, "a try of an actor",
			r.refused(bridge.AskOnce[int, word]{Once: sheaf.Once{ID: "x"}, Event: word{"a", 1}}), true)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		wantMayCount(t, "a try that is not sent", ask(ended, "x", word{"a", 1}), true)
		wantMayCount(t, "a request that is not sent", ask(ended, "", word{"a", 2}), false)
		wantMayCount(t, "a request without an id", ask(t.Context(), "", word{"a", 3}), false)
		r.wantSealed(1)
	})
}

func TestBridgeThatStopsSaysThatRequestsMayCount(t *testing.T) {
	for _, id := range []string{"", "x"} {
		inBothWays(t, slowly, func(t *testing.T, r *rig, ask way) {
			outcome := make(chan error)
			go func() { outcome <- ask(t.Context(), id, word{"a", 1}) }()
			synctest.Wait()
			r.stop(r.pid)
			err := <-outcome
			wantMayCount(t, "the stop", err, true)
			wantError(t, "the stop", err, sheaf.ErrClosed)
			wantType[*bridge.UndeliveredError](t, "the stop", err, "has stopped")
			r.wantSealed(1)
		})
	}
}

func TestBridgePassesOnWhetherARequestMayCount(t *testing.T) {
	inBothWays(t, answering, func(t *testing.T, r *rig, ask way) {
		wantMayCount(t, "a refusal", ask(t.Context(), "", word{"a", -1}), false)
		wantMayCount(t, "a refusal with an id", ask(t.Context(), "x", word{"a", -1}), false)
		wantMayCount(t, "no answer", ask(t.Context(), "", word{"a", 0}), true)
		_, err := bridge.Request[string](t.Context(), r.system, r.pid, update{word{"a", 1}})
		wantMayCount(t, "an answer of another type", err, true)
		r.wantSealed(0, 1)
		if err := r.in.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantMayCount(t, "closed", ask(t.Context(), "", word{"a", 2}), false)
		wantMayCount(t, "closed, with an id", ask(t.Context(), "y", word{"a", 2}), true)
	})
}

func TestRequestWhoseReplyIsUnusableMayCount(t *testing.T) {
	bubble(t, func(t *testing.T) {
		system := newSystem()
		for what, reply := range map[string]string{
			"the failure of an earlier release": "\xa1\x67Failure\xa1\x64Text\x66closed",
			"a damaged reply":                   "\xa1",
		} {
			pid := system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
				if c.Sender() != nil {
					c.Respond(&anypb.Any{TypeUrl: "sheaf/bridge.reply", Value: []byte(reply)})
				}
			}))
			_, err := sheaf.Ask[int](t.Context(), bridge.NewClient[word](system, pid), word{"a", 1})
			wantMayCount(t, what, err, true)
		}

		a := lists()
		a.Update = func(turn *sheaf.Turn, _ *[]int, _ word) error { sheaf.Answer(turn, make([]byte, 60<<10)); return nil }
		r := serving(t, system, a, bridge.Config{})
		all := sheaf.AskAll[[]byte](t.Context(), bridge.NewClient[word](system, r.pid), sheaf.Once{}, make([]word, 60))
		wantMayCount(t, "a reply that is too large", all[0].Err, true)
		wantError(t, "a reply that is too large", all[0].Err, sheaf.ErrTooLarge)
	})
}

//go:build slow

package workers_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/vnode"
)

// In these programs a step has an attempt with a Timeout of an hour, whose member is lost (I30).

// beginStep returns once the third member of a new trio makes that attempt.
func (f *farm) beginStep(step submitStep) (callID string, ended chan error) {
	ids := make(chan string, 10)
	f.addTrio(func(ctx context.Context, id string, r render) (string, error) {
		ids <- id
		return takes(time.Hour)(ctx, id, r)
	})
	in, ended := f.nodes[1].instance, make(chan error, 1)
	go func() {
		ended <- entity.TellOnce(f.t.Context(), in, sheaf.Once{ID: "a", Keep: time.Hour}, "0", step)
	}()
	return <-ids, ended
}

func (n *node) failCall(t *testing.T, key, id, failure string) {
	t.Helper()
	parts := inside.PartsOf[entity.State[kinds]](n.instance)
	operator := vnode.Member{Instance: "operator", Incarnation: uuid.Must(uuid.NewV7())}
	_, err := parts.Ledger.Amend(t.Context(), operator, parts.Newest(), func(next, _ *ledger.Record) error {
		_, err := agenda.OrderByID(next, key, id, failure)
		return err
	})
	must(t, err)
}

func TestAbortSaysThatItWaitsForALostAttemptUntilAnOperatorEndsThat(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		id, ended := f.beginStep(submitStep{Stays: true})
		first := f.nodes[0]
		f.nodes[2].crash()
		pass(15 * time.Second)
		must(t, entity.Tell(t.Context(), first.instance, "0", abort{}))
		pass(5 * time.Second)
		want(t, "it has ended", len(ended) > 0, false)
		wantIn(t, first.warnings(), id, `"Job/0"`, `member "n2"`, "sheaf fail-pending")
		wantIn(t, first.page(firstJob), "an attempt of a lost member has timed out")
		wantIn(t, first.page("/stuck"), "an attempt of a lost member has timed out")

		first.failCall(t, "Job/0", id, "its machine is off")
		pass(5 * time.Second)
		want(t, "it has ended after the order", len(ended) > 0, true)
		want(t, "the warning stays", strings.Contains(first.warnings(), "sheaf fail-pending"), false)
		wantIn(t, first.warnings(), id, "may have had its effect")
	})
}

func TestAbortEndsWhenTheLostMemberReturns(t *testing.T) {
	// A member that is left out cancels its attempts after 10 s, and then has none to name.
	for name, away := range map[string]time.Duration{"with its attempt": 0, "without it": 30 * time.Second} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				_, ended := f.beginStep(submitStep{})
				first, heal := f.nodes[0], f.net.Isolate("n2")
				for first.Status().Calls[1].Running > 0 {
					pass(100 * time.Millisecond)
				}
				must(t, entity.Tell(t.Context(), first.instance, "0", abort{}))
				pass(time.Second + away)
				want(t, "it has ended", len(ended) > 0, false)
				heal()
				pass(time.Minute)
				want(t, "it has ended after the return", len(ended) > 0, true)
				want(t, "attempts", f.attempts(), "[0 0 1]")
			})
		})
	}
}

// The service knows the id once it has answered, so the lost attempt can have no further effect.
func TestResultOfARetryDoesNotWaitForTheLostAttempt(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		lostID, ended := f.beginStep(submitStep{})
		f.add(func(_ context.Context, id string, _ render) (string, error) {
			want(t, "the id of the retry", id, lostID)
			return "", nil
		}, withCards(1))
		began := time.Now()
		f.nodes[2].crash()
		must(t, <-ended)
		want(t, "it has ended within a minute", time.Since(began) < time.Minute, true)
	})
}

func TestAbortDoesNotWaitForALostAttemptThatWasDismissed(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		_, ended := f.beginStep(submitStep{})
		spare := f.add(takes(time.Hour), withCards(1))
		heal := f.net.Isolate("n2")
		for spare.attempts.Load() == 0 {
			pass(100 * time.Millisecond)
		}
		heal()
		pass(time.Minute)
		must(t, entity.Tell(t.Context(), spare.instance, "0", abort{}))
		pass(5 * time.Second)
		want(t, "it has ended", len(ended) > 0, true)
	})
}

//go:build slow

package failures_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
)

const secret = "made-up-key"

func unreachable(address string) error { return &url.Error{Op: "Post", URL: address, Err: errDeclined} }

func TestErrorOfACallKeepsOnlyTheSchemeAndHostOfAURL(t *testing.T) {
	whole := unreachable("https://ann:" + secret + "@bank.invalid:8443/" + secret + "?key=" + secret)
	const short = `Post "https://bank.invalid:8443": declined`
	cases := map[string]struct {
		err  error
		want string
	}{
		"wrapped":   {fmt.Errorf("charge /ann: %w", whole), "charge /ann: " + short},
		"as a text": {errors.New("charge: " + whole.Error()), "charge: " + short},
		"quoted":    {fmt.Errorf("%q: %w", whole.Error(), whole), fmt.Sprintf("%q: %s", short, short)},
		"no scheme": {unreachable("bank/" + secret), `Post "…": declined`},
	}
	onEachMember(t, func(t *testing.T, limits entity.CallLimits) {
		limits.GiveUpAfter = time.Minute
		c := sheaftest.NewCluster(t, shop(limits, func(_ context.Context, c charge) error { return cases[c.Order].err }), 3)
		for id := range cases {
			must(t, entity.Tell(t.Context(), c.Member(0), id, begin{}))
		}
		<-time.After(20 * time.Second)
		seen := problemsOf(membersOf(c)...)
		wantText(t, seen, "declined")
		<-time.After(time.Minute)
		for id, x := range cases {
			wantText(t, failureOf(t, c.Member(0), id), x.want)
			seen += failureOf(t, c.Member(0), id)
		}
		if strings.Contains(seen, secret) {
			t.Errorf("the status or a state has the secret: %s", seen)
		}
	})
}

func TestLogHasTheWholeURLAFewTimes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		core, logs := observer.New(zap.WarnLevel)
		in := open(t, shop(entity.CallLimits{}, failing(entity.Final(unreachable("https://a/"+secret)))), zap.New(core))
		for i := range 50 {
			must(t, entity.Tell(t.Context(), in, fmt.Sprint(i), begin{}))
		}
		<-time.After(time.Second)
		hasSecret := func(e observer.LoggedEntry) bool { return strings.Contains(fmt.Sprint(e.ContextMap()), secret) }
		if got := logs.Filter(hasSecret).Len(); got != 10 {
			t.Errorf("%d lines have the whole URL, want 10", got)
		}
	})
}

func TestMissedHeartbeatIsTheTimeOutOfItsAttempt(t *testing.T) {
	onEachMember(t, func(t *testing.T, limits entity.CallLimits) {
		limits.Heartbeat, limits.GiveUpAfter = 5*time.Second, 20*time.Second
		released := make(chan struct{})
		defer close(released)
		c := sheaftest.NewCluster(t, shop(limits, func(context.Context, charge) error {
			<-released
			return errDeclined
		}), 3)
		for i := range 6 {
			must(t, entity.Tell(t.Context(), c.Member(0), fmt.Sprint(i), begin{}))
		}
		<-time.After(40 * time.Second)
		for i := range 6 {
			wantText(t, failureOf(t, c.Member(0), fmt.Sprint(i)), "gave up")
		}
	})
}

func TestAttemptThatHasWaitedForItsOwnHolderIsFinal(t *testing.T) {
	onEachMember(t, func(t *testing.T, limits entity.CallLimits) {
		limits.Timeout = 5 * time.Second
		var attempts atomic.Int32
		c := sheaftest.NewCluster(t, shop(limits, func(ctx context.Context, c charge) error {
			attempts.Add(1)
			return entity.Tell(ctx, entity.InstanceOf[kinds](ctx), c.Order, peek{})
		}), 3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		wantText(t, entity.Tell(ctx, c.Member(0), "a", relay{}), "has waited for the entity that is held")
		if got := attempts.Load(); got != 1 {
			t.Errorf("got %d attempts, want 1", got)
		}
	})
}

func TestStatusNamesACallByTheIDThatItsServiceSees(t *testing.T) {
	onEachMember(t, func(t *testing.T, limits entity.CallLimits) {
		var seen atomic.Value
		var isUp atomic.Bool
		defer isUp.Store(true)
		book := func(_ context.Context, id string, _ *Trip) error {
			seen.Store(id)
			if isUp.Load() {
				return nil
			}
			return errDeclined
		}
		a := entity.NewApp[kinds]("trips", saga.New(time.Hour, saga.Call("book", book, nil, limits)))
		c := sheaftest.NewCluster(t, a, 3)
		must(t, entity.Tell(t.Context(), c.Member(0), "ann", saga.Start[Trip]{}))
		<-time.After(10 * time.Second)
		wantText(t, problemsOf(membersOf(c)...), fmt.Sprint("call ", seen.Load(), " of entity"))
	})
}

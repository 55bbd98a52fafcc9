//go:build slow

package workers_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// inFarmWithHeartbeat runs a test with calls on the coordinator, and with calls on any member.
func inFarmWithHeartbeat(t *testing.T, do renderer, test func(*testing.T, *node)) {
	for name, slots := range map[string]*int{"on the coordinator": nil, "on any member": new(1)} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				limits := entity.CallLimits{Heartbeat: time.Minute}
				limits.PerMember = slots
				f.parts = partsWith(0)
				test(t, f.add(do, limits))
			})
		})
	}
}

// reportFor reports twice a minute.
func reportFor(ctx context.Context, d time.Duration) error {
	for began := time.Now(); time.Since(began) < d; pass(30 * time.Second) {
		if err := entity.Report(ctx, frame{}); err != nil {
			return err
		}
	}
	return nil
}

func TestStreamWithAHeartbeatNeedsNoTimeout(t *testing.T) {
	stream := func(ctx context.Context, _ string, _ render) (string, error) {
		return "", reportFor(ctx, 4*time.Minute)
	}
	inFarmWithHeartbeat(t, stream, func(t *testing.T, n *node) {
		must(t, submitAll(t.Context(), n.instance, 1))
		pass(3 * time.Minute)
		want(t, "warnings", n.warnings(), "")
		must(t, awaitAll(t.Context(), n.instance, 1))
		want(t, "attempts", n.attempts.Load(), 1)
	})
}

func TestAttemptThatStopsReportingIsRetried(t *testing.T) {
	hangsTwice := func(ctx context.Context, _ string, _ render) (string, error) {
		if err := reportFor(ctx, time.Second); err != nil || entity.Try(ctx) > 2 {
			return "", err
		}
		<-ctx.Done()
		return "", context.Cause(ctx)
	}
	inFarmWithHeartbeat(t, hangsTwice, func(t *testing.T, n *node) {
		must(t, submitAll(t.Context(), n.instance, 1))
		pass(59 * time.Second)
		want(t, "attempts within the heartbeat", n.attempts.Load(), 1)
		pass(10 * time.Second)
		want(t, "attempts after it", n.attempts.Load(), 2)
		wantIn(t, n.warnings(), "has not reported within its Heartbeat of 1m0s", context.DeadlineExceeded.Error())
		must(t, awaitAll(t.Context(), n.instance, 1))
	})
}

func TestFunctionThatIgnoresItsHeartbeatIsNamed(t *testing.T) {
	deaf := func(context.Context, string, render) (string, error) {
		pass(2 * time.Minute)
		return "", nil
	}
	inFarmWithHeartbeat(t, deaf, func(t *testing.T, n *node) {
		must(t, submitAll(t.Context(), n.instance, 1))
		pass(90 * time.Second)
		wantIn(t, n.warnings(), `"Job/0"`, "pass the context on")
		must(t, awaitAll(t.Context(), n.instance, 1))
		want(t, "attempts", n.attempts.Load(), 1)
		want(t, "warnings", n.warnings(), "")
	})
}

func TestStepIgnoresTheHeartbeat(t *testing.T) {
	timeLeft := make(chan time.Duration, 1)
	look := func(ctx context.Context, _ string, _ render) (string, error) {
		deadline, _ := ctx.Deadline()
		timeLeft <- time.Until(deadline)
		return "", nil
	}
	inFarmWithHeartbeat(t, look, func(t *testing.T, n *node) {
		must(t, entity.Tell(t.Context(), n.instance, "0", submitStep{}))
		want(t, "its time", (<-timeLeft).Round(10*time.Second), 30*time.Second)
	})
}

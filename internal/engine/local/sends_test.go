package local

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/vnode"
)

func TestLoopIsAProblemUntilLongAfterItsLastRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess(Config{Log: zap.NewNop(), Timeline: NewTimeline(zap.NewNop())})
		sends := &Sends{log: p.Log(), problems: p.Problems(), limit: 1}
		for range 2 {
			sends.Multiplied("loop")
			<-time.After(loopNamedFor - time.Second)
			if all := p.Problems().List(); len(all) != 1 || !errors.Is(all[0].Err, vnode.ErrMultiplied) {
				t.Errorf("got the problems %v, want the loop", all)
			}
		}
		if err := p.WithProblems(context.DeadlineExceeded); errors.Is(err, vnode.ErrMultiplied) {
			t.Errorf("a time-out looks like a rejection: %v", err)
		}
		<-time.After(2 * time.Second)
		wantNoProblem(t, "after the loop", p.Problems())
	})
}

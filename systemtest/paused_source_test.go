//go:build slow

package systemtest_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// timedLog is a source whose events come at set times, and which takes some time to open.
type timedLog struct {
	name   string
	events []timedKey
	opens  time.Duration
	at     uint64
}

type timedKey struct {
	key   string
	comes time.Time
}

func (l timedLog) Log() string { return l.name }

func (l timedLog) Open(_ context.Context, at uint64) (sheaf.Reader[event], error) {
	<-time.After(l.opens)
	l.at = at
	return &l, nil
}

func (l *timedLog) Close() error { return nil }

func (l *timedLog) Read(ctx context.Context, into []event, _ []uint64) (int, error) {
	var comes <-chan time.Time
	if l.at < uint64(len(l.events)) {
		comes = time.After(time.Until(l.events[l.at].comes))
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-comes:
	}
	into[0] = event{Key: l.events[l.at].key}
	l.at++
	return 1, nil
}

// An update of source b times out while an epoch is open, so its vnode restarts and b is read again.
// Sources a and c wait at their cuts meanwhile. The next attempt moves only the cut of c.
func TestSourceThatWaitsAtItsCutGoesOnAlthoughAnotherOneMayNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := tallyApp{
			Name: "paused", TurnTimeout: time.Second, KeyOf: func(e event) string { return e.Key },
			Update: func(_ *sheaf.Turn, n *int64, e event) error {
				*n++
				if e.Key == "hangs" {
					<-t.Context().Done()
				}
				return nil
			},
		}
		state := backend.ObjectStore("mem://", "one")
		state.VnodeCapacity = 1
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state, Epoch: 100 * time.Millisecond}, app)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = in.Close(t.Context()) // it has ended
			<-time.After(time.Minute)
		})

		hangs := time.Now().Add(2 * time.Second)
		at := func(millis int) time.Time { return hangs.Add(time.Duration(millis) * time.Millisecond) }
		early := []timedKey{{"early", at(-70)}, {"early", at(-30)}, {"hangs", hangs}}
		for _, l := range []timedLog{
			{name: "a"},
			{name: "b", events: early, opens: 300 * time.Millisecond},
			{name: "c", events: []timedKey{{"sound", at(700)}}},
		} {
			if _, err := in.Attach(t.Context(), l.name, l); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Until(at(2700)))
		if n, _, _, err := in.GetSealed(t.Context(), "sound"); n != 1 || err != nil {
			t.Errorf("2 s after its event, the sealed state of the key is %d, %v, want 1", n, err)
		}
	})
}

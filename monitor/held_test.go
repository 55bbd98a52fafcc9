//go:build slow

package monitor_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/monitor"
)

// Each caller gives up after a second, so no single wait is long.
func TestWaitOfAllSendersIsTimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &bed{T: t}
		ctx := storehook.With(t.Context(), func(own backend.Objects) backend.Objects {
			b.store = backendtest.NewFaults(own, 1)
			return b.store
		})
		app := sheaf.App[string, string, int64]{
			Name: "counts", KeyOf: func(k string) string { return k },
			Update: func(_ *sheaf.Turn, n *int64, _ string) error { *n++; return nil },
		}
		in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Config{VnodeCapacity: 8, Memory: 64 << 10}}, app)
		b.must(err)
		b.handler = monitor.Handler(in, monitor.Options{})
		p, err := in.Producer(ctx, "p")
		b.must(err)
		want := func(seconds string, code int, reason string) {
			t.Helper()
			metric := regexp.MustCompile(`(?m)^sheaf_held_seconds (.*)`).FindStringSubmatch(b.get("metrics").Body.String())
			ready := b.get("readyz")
			timed := regexp.MustCompile(seconds).MatchString(metric[1])
			if !timed || ready.Code != code || !strings.Contains(ready.Body.String(), reason) {
				t.Errorf("got %s, and %d: %s", metric[0], ready.Code, ready.Body)
			}
		}

		down := b.store.Add(backendtest.Rule{})
		for n, began := 0, time.Now(); time.Since(began) < 95*time.Second; n++ {
			patience, cancel := context.WithTimeout(ctx, time.Second)
			_, _ = p.Send(patience, fmt.Sprint(n))
			cancel()
		}
		want(`^9\d\b`, http.StatusServiceUnavailable, "all senders have waited for 1m3")
		b.store.Remove(down)
		b.must(p.Flush(ctx))
		synctest.Wait()
		want(`^0$`, http.StatusOK, "ok")
		b.must(in.Close(ctx))
		<-time.After(time.Minute) // for the timers of the actors
	})
}

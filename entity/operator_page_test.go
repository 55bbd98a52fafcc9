//go:build slow

package entity_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// markup is a key and an error that must stay text.
const markup = `<img src=x onerror="window.ran=1">`

func route(h http.Handler, name string) string {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/"+name, http.NoBody))
	return w.Body.String()
}

// troubled returns an app whose hooks fail, unless they hang.
func troubled() bankApp {
	s := &hosts{behave: func(ctx context.Context, h hook) (string, error) {
		if h.Memo == "hangs" {
			return takes(time.Hour)(ctx, h)
		}
		return "", errDown
	}}
	return s.app(entity.CallLimits{Timeout: time.Hour})
}

// shown is what the monitor of a member has answered.
type shown struct {
	overview, metrics string
	files             http.Handler
}

func shownBy(in *bankInstance) shown {
	h := monitor.Handler(in, monitor.Options{})
	return shown{route(h, "overview"), route(h, "metrics"), h}
}

// open shows it in a browser.
func (s shown) open(t *testing.T, browser *browsertest.Browser) {
	routes := http.NewServeMux()
	routes.Handle("/", s.files)
	routes.HandleFunc("/overview", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(s.overview)) })
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	browser.Open(server.URL + "/")
}

func TestPageAndMetricsShowCalls(t *testing.T) {
	var follower, coordinator, paused shown
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, troubled(), 2)
		c.Send(entity.Telling(markup, deliver{Times: 3}), entity.Telling("b", deliver{Hook: hook{Memo: "hangs"}}))
		pass(150 * time.Second)
		follower, coordinator = shownBy(c.Member(0)), shownBy(c.Member(1))
		if st := c.Member(0).Status(); st.Coordinator == st.Member {
			follower, coordinator = coordinator, follower
		}
	})
	wantIn(t, "the overview of a follower", follower.overview, `"Account.hook"`)
	const label = `{type="Account.hook"} `
	wantIn(t, "the metrics", coordinator.metrics, "sheaf_calls_waiting"+label+"3\n", "sheaf_calls_running"+label+"1\n",
		"sheaf_calls_failing"+label+"3\n", "sheaf_calls_oldest_seconds"+label+"1", "sheaf_calls_paused"+label+"0\n",
		"sheaf_call_tries_total"+label, "sheaf_call_failures_total"+label, "sheaf_timers_overdue_seconds 0\n")

	// A turn that hangs delays a timer.
	t.Run("paused and late", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { pass(time.Second) }) // for the goroutines that follow a crash
			b := &branch{t: t, vnodes: 1}
			b.objects = operator{b}.emptyPlace()
			b.open(troubled())
			operator{b}.pause(steer.AllTypes)
			b.step("a", Step{Sends: []Later{
				{To: "a", After: 5 * time.Second, Step: Step{Bug: hangOf(t)}},
				{To: "a", After: 6 * time.Second},
			}})
			pass(12 * time.Second)
			paused = shownBy(b.in)
			b.crash()
		})
	})
	wantIn(t, "the metrics", paused.metrics, "sheaf_calls_paused"+label+"1\n", "sheaf_timers_overdue_seconds 7\n")

	browser := browsertest.Start(t)
	follower.open(t, browser)
	browser.Await("#calls", `Account.hook\s+3\s+1\s+3\s+2\.\d min\s+\d\d\s+\d\d\s+Account.payment\s+0`)
	browser.Await("#timers", "No timer is late")
	want(t, "a key has become markup", browser.Eval(`[window.ran, document.images.length]`), ",1")
	browser.Photograph("calls")
	paused.open(t, browser)
	browser.Await("#calls", `Account.hook\s+paused`)
	browser.Await("#timers", `Timers are late: 7.* s on `)
	for name, width := range map[string]int{"small phone": 320, "desk": 1280} {
		browser.SetWidth(width)
		browser.WantNothingCutOff()
		browser.Photograph("paused calls on a " + name)
	}
	browser.WantNoErrors()
}

//go:build slow

package workers_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

func (n *node) dashboard() http.Handler {
	return monitor.Handler(n.instance, monitor.Options{States: true})
}

func (n *node) page(path string) string {
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(context.Background(), http.MethodGet, "http://localhost"+path, nil)
	n.dashboard().ServeHTTP(w, r)
	return w.Body.String()
}

const firstJob = "/entity?key=Job/0"

func TestOperatorSeesWhyACallWaitsAndWhereItRuns(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		first := f.add(nil, withCards(0))
		must(t, submitAll(t.Context(), first.instance, 1))
		pass(5 * time.Second)
		wantIn(t, first.warnings(), "no member takes it", "PerMember")
		wantIn(t, first.page(firstJob), "It waits for a member")

		f.add(func(context.Context, string, render) (string, error) {
			pass(5 * time.Second)
			return "", entity.RetryAfter(errors.New("out of memory"), time.Minute)
		}, withCards(1))
		pass(2 * time.Second)
		want(t, "the warnings", first.warnings(), "")
		wantIn(t, first.page(firstJob), "Attempt 1 is running on member n1.")
		pass(5 * time.Second)
		wantIn(t, first.warnings(), `on member "n1": out of memory`)
		wantIn(t, first.page(firstJob), "Attempt 1 failed on member n1: out of memory")
	})
}

func TestOperatorSeesTheSlotsOfEachMember(t *testing.T) {
	routes := http.NewServeMux()
	inFarm(t, func(t *testing.T, f *farm) {
		first, second := f.add(takes(time.Hour), withCards(2)), f.add(takes(time.Hour), withCards(6))
		must(t, submitAll(t.Context(), first.instance, 4))
		pass(time.Second)
		own := api.CallStatus{Type: "Job.render", Spread: true, Slots: 6, RunningHere: 3}
		want(t, "the status of the other member", second.Status().Calls[0], own)
		metrics := second.page("/metrics")
		wantIn(t, metrics, `sheaf_call_slots{type="Job.render"} 6`, `sheaf_call_slots_used{type="Job.render"} 3`)
		want(t, "it counts the cluster's calls", strings.Contains(metrics, "sheaf_calls_running"), false)

		overview := second.page("/overview")
		routes.Handle("/", monitor.Handler(second.instance, monitor.Options{}))
		routes.HandleFunc("/overview", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, overview) })
		routes.Handle("/stuck", http.NotFoundHandler()) // the instance ends with its bubble
	})

	browser := browsertest.Start(t)
	server := httptest.NewServer(routes)
	defer server.Close()
	browser.Open(server.URL + "/")
	browser.Await("#slots", `n0\s+Job.render\s+1\s+2\s+n1\s+Job.render\s+3\s+6`)
	browser.SetWidth(320)
	browser.WantNothingCutOff()
}

func TestLogSaysWhatHasBecomeOfACall(t *testing.T) {
	downFor := func(attempts int) renderer {
		return func(ctx context.Context, _ string, _ render) (string, error) {
			if entity.Try(ctx) <= attempts {
				return "", errors.New("it is down")
			}
			return "", nil
		}
	}
	for name, c := range map[string]struct {
		do  renderer
		log string
	}{
		"recovered": {downFor(1), "failed, trying again; went well again"},
		"given up":  {downFor(100), "failed, trying again; no longer trying"},
		"aborted":   {takes(time.Hour), ""},
	} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				core, logged := observer.New(zap.InfoLevel)
				f.log = zap.New(core)
				f.parts = partsWith(0)
				n := f.add(c.do, entity.CallLimits{GiveUpAfter: 4 * time.Second, PerMember: new(1)})
				go func() { _ = entity.Tell(t.Context(), n.instance, "0", submitStep{}) }()
				pass(6 * time.Second)
				must(t, entity.Tell(t.Context(), n.instance, "0", abort{}))
				pass(2 * time.Second)

				var lines []string
				for _, line := range logged.FilterField(zap.String("doing", "call Job.render")).All() {
					lines = append(lines, line.Message)
				}
				want(t, "the log", strings.Join(lines, "; "), c.log)
			})
		})
	}
}

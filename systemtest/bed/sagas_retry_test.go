//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/monitor"
)

// retryNow goes from the dashboard's front page to an entity that is stuck, and clicks "Retry now". The
// request arrives twice, and checkTry lets it cut only one pause short.
func (m *market) retryNow() {
	var stuck explain.Stuck
	if m.dashboard(http.MethodGet, "/stuck", nil, &stuck); len(stuck.Groups) == 0 {
		return
	}
	var e explain.Entity
	key := oneOf(m.chance, oneOf(m.chance, stuck.Groups...).Oldest...).Key
	m.dashboard(http.MethodGet, "/entity?key="+url.QueryEscape(key), nil, &e)
	for _, x := range e.Pending {
		if len(x.Offers) == 0 || x.Offers[0].Action.Verb != explain.Retry {
			continue
		}
		m.count("retries", 1)
		m.tracef("OPERATION retry %s of %s now: %v", x.Type, key, e)
		if x.CallID != "" {
			m.outside.locked(x.CallID, func(b *booking) { b.retries++ })
		}
		request, _ := json.Marshal(struct {
			explain.Action
			ID string
		}{x.Offers[0].Action, fmt.Sprint(time.Now().UnixNano())})
		m.dashboard(http.MethodPost, "/action", request, new(struct{}))
		m.watchFor(retryPause / 2)
		m.dashboard(http.MethodPost, "/action", request, new(struct{}))
	}
}

// dashboard asks members until one can answer. What it is about may have ended meanwhile.
func (m *market) dashboard(method, route string, body []byte, reply any) {
	anybody := monitor.OperatorFunc(func(*http.Request) (string, bool) { return "ann", true })
	m.throughAMember("the dashboard answers", func(ctx context.Context, j *job) error {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, method, route, bytes.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		monitor.Handler(j.p.program.(*broker).sagas, monitor.Options{States: true, Operator: anybody}).ServeHTTP(w, r)
		switch w.Code {
		case http.StatusOK:
			return json.Unmarshal(w.Body.Bytes(), reply)
		case http.StatusNotFound, http.StatusConflict:
			return nil
		}
		return errors.New(w.Body.String())
	})
}

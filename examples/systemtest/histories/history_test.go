package histories_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	registers = 24
	unknown   = int64(-1) // the output of a request without an answer
)

// history has the requests of all clients, with the times of one monotonic clock.
type history struct {
	at      ports
	began   time.Time
	values  atomic.Int64          // each Ask stores a new one
	swapped [members]atomic.Int64 // answered Asks

	mu   sync.Mutex // guards byID
	byID map[string][]porcupine.Operation
}

// client sends one request after another to a member. It soon gives one up, so a suspended member
// wakes to requests that began after its successor had answered others.
func (h *history) client(ctx context.Context, id, member int, v verb) {
	web := &http.Client{Transport: new(http.Transport), Timeout: time.Second}
	if v == ask {
		web.Timeout = 3 * time.Second
	}
	defer web.CloseIdleConnections()
	seen := map[string]int64{}
	for ; ctx.Err() == nil; <-time.After(rand.N(60 * time.Millisecond)) {
		q := request{v, fmt.Sprint(rand.IntN(registers)), unknown}
		if v == ask {
			q.Value = h.values.Add(1)
		} else if v == await && rand.IntN(8) == 0 { // the others hold at once, also for a stale state
			q.Value = seen[q.ID]
		}
		op := porcupine.Operation{ClientId: id, Input: q, Call: int64(time.Since(h.began))}
		got := post(ctx, web, h.at.service(member), q)
		op.Output = got
		op.Return = int64(time.Since(h.began))
		seen[q.ID] = got
		if v == ask && got != unknown {
			h.swapped[member].Add(1)
		}
		h.mu.Lock()
		h.byID[q.ID] = append(h.byID[q.ID], op)
		h.mu.Unlock()
	}
}

func post(ctx context.Context, web *http.Client, address string, q request) (got int64) {
	body, _ := json.Marshal(q)
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address, bytes.NewReader(body))
	response, err := web.Do(r)
	if err != nil {
		return unknown
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK || json.NewDecoder(response.Body).Decode(&got) != nil {
		return unknown
	}
	return got
}

// settle deals with the requests without an answer, which would make the search explode. Such an Ask
// may count at any later time, but before its value is first seen. If nobody has seen that, the
// history is as right without it.
func settle(all []porcupine.Operation) (kept []porcupine.Operation) {
	firstSeen := map[any]int64{}
	for _, op := range all {
		if at, seen := firstSeen[op.Output]; !seen || op.Return < at {
			firstSeen[op.Output] = op.Return
		}
	}
	for _, op := range all {
		if q := op.Input.(request); op.Output == unknown {
			at, seen := firstSeen[q.Value]
			if q.Verb != ask || !seen {
				continue
			}
			op.Return = max(at, op.Call)
		}
		kept = append(kept, op)
	}
	return kept
}

func registerModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return int64(0) },
		Step: func(state, input, output any) (bool, any) {
			q := input.(request)
			if q.Verb == ask {
				return output == state || output == unknown, q.Value
			}
			return output == state && output != q.Value, state
		},
	}
}

// check needs all clients to have ended.
func (h *history) check(t *testing.T) {
	counts := map[verb]int{}
	for id, all := range h.byID {
		ops := settle(all)
		for _, op := range ops {
			counts[op.Input.(request).Verb]++
		}
		result, info := porcupine.CheckOperationsVerbose(registerModel(), ops, 0)
		if result != porcupine.Ok {
			page := filepath.Join(t.ArtifactDir(), "history.html")
			must(t, porcupine.VisualizePath(registerModel(), info, page))
			t.Fatalf("the history of register %s is not linearizable; -artifacts keeps %s\n%s",
				id, page, aroundFailure(ops, info))
		}
	}
	t.Log("checked", counts)
	if min(counts[ask], counts[get], counts[await]) == 0 {
		t.Error("want some requests of each kind")
	}
}

// aroundFailure lists the requests near the end of the longest order that is right.
func aroundFailure(ops []porcupine.Operation, info porcupine.LinearizationInfo) string {
	longest := 0
	for _, order := range info.PartialLinearizations()[0] {
		longest = max(longest, len(order))
	}
	var text bytes.Buffer
	for _, op := range ops[max(0, longest-8):min(len(ops), longest+8)] {
		fmt.Fprintf(&text, "%v to %v, member %d: %v = %v\n",
			time.Duration(op.Call), time.Duration(op.Return), op.ClientId%members, op.Input, op.Output)
	}
	return text.String()
}

//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// wantMayCount checks that there is an error, and what it says of its request.
func wantMayCount(t *testing.T, what string, err error, want bool) {
	t.Helper()
	if err == nil || errors.Is(err, sheaf.ErrMayCount) != want {
		t.Errorf("%s: got %v, want an error for which ErrMayCount is %v", what, err, want)
	}
}

// briefly returns a context that ends after a second, with a cause.
func briefly(t *testing.T, cause error) context.Context {
	ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, cause)
	t.Cleanup(cancel)
	return ctx
}

// TestOnlyRequestsThatNeverCountLackErrMayCount calls while the store is away, and looks at what counts
// once it is back.
func TestOnlyRequestsThatNeverCountLackErrMayCount(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), answering())
		p, once := producer(t, in, "p"), sheaf.Once{ID: "x"}
		r, err := in.Resumable(t.Context(), "r")
		if err != nil {
			t.Fatal(err)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()

		outage := s.faults.Add(backendtest.Rule{Err: backendtest.ErrThrottled})
		wantMayCount(t, "an ask", errorOf(sheaf.Ask[receipt](briefly(t, nil), p, event{Key: "ask", Add: 1})), true)
		wantMayCount(t, "a first try", errorOf(sheaf.AskOnce[receipt](briefly(t, nil), p, once, event{Key: "once", Add: 1})),
			true)
		wantMayCount(t, "a second try", errorOf(sheaf.AskOnce[receipt](ended, p, once, event{Key: "once", Add: 1})), true)
		wantMayCount(t, "an ask that is not taken", errorOf(sheaf.Ask[receipt](ended, p, event{Key: "never", Add: 1})), false)
		wantMayCount(t, "a send", errorOf(p.Send(ended, event{Key: "never", Add: 1})), false)
		wantMayCount(t, "a batch", errorOf(p.SendBatch(ended, []event{{Key: "never", Add: 1}})), false)
		if err := r.Send(t.Context(), 1, event{Key: "position", Add: 1}); err != nil {
			t.Fatal(err)
		}
		wantMayCount(t, "a position again", r.Send(ended, 1, event{Key: "position", Add: 1}), true)
		wantMayCount(t, "positions again", r.SendBatch(ended, 1, []event{{Key: "position", Add: 1}}), true)
		for i, call := range []func(context.Context) error{
			p.Flush, r.Flush, in.Flush, in.Settle, p.Close, r.Finish,
			r.Close,
		} {
			err := call(briefly(t, nil))
			wantMayCount(t, fmt.Sprint("wait ", i), err, true)
			wantError(t, fmt.Sprint("wait ", i), err, context.DeadlineExceeded)
		}
		wantMayCount(t, "closed", errorOf(sheaf.Ask[receipt](t.Context(), p, event{Key: "never", Add: 1})), false)
		wantMayCount(t, "closed, with an id",
			errorOf(sheaf.AskOnce[receipt](t.Context(), p, once, event{Key: "once", Add: 1})), true)

		s.faults.Remove(outage)
		flush(t, in)
		wantTallies(t, "in the end", live(t, in), map[string]int64{"ask": 1, "once": 1, "position": 1})
		send(t, producer(t, in, "q"), event{Key: "last", Add: 1})
		wantMayCount(t, "the close of the instance", in.Close(ended), true)
	})
}

// TestAnswersOfAnotherMemberSayWhetherTheRequestMayCount asks for keys of the asker's member and of another one.
func TestAnswersOfAnotherMemberSayWhetherTheRequestMayCount(t *testing.T) {
	t.Parallel()
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		ctx, p := t.Context(), producer(t, c.all[0], "p")
		for member := range 2 {
			good, bad := event{Key: c.keyOf(member), Add: 1}, event{Key: c.keyOf(member), Do: refuse}
			wantMayCount(t, "a refusal", errorOf(sheaf.Ask[int](ctx, p, bad)), false)
			for range 2 {
				wantMayCount(t, "a refusal with an id", errorOf(sheaf.AskOnce[int](ctx, p, sheaf.Once{ID: "x"}, bad)), false)
			}
			wantMayCount(t, "a reused id", errorOf(sheaf.AskOnce[int](ctx, p, sheaf.Once{ID: "x", Content: []byte{1}}, good)),
				false)
			wantMayCount(t, "no answer", errorOf(sheaf.Ask[int](ctx, p, good)), true)
			err := errorOf(sheaf.AskNow[int](ctx, p, bad))
			wantMayCount(t, "a refusal that is not sealed", err, true)
			wantError(t, "a refusal that is not sealed", err, errRefused)
		}

		// These events count through the owner of their key, and cannot travel to it from the other member.
		for _, prefix := range []string{"unsent", "unread"} {
			strangers := 0
			for n := range 8 {
				e, once := event{Key: fmt.Sprint(prefix, n)}, sheaf.Once{ID: "y"}
				if _, err := sheaf.Ask[sheaf.Ignored](ctx, p, e); err != nil {
					strangers++
					wantMayCount(t, e.Key, err, false)
					if _, err := sheaf.AskOnce[sheaf.Ignored](ctx, producer(t, c.all[1], "owner"), once, e); err != nil {
						t.Fatal(err)
					}
					wantMayCount(t, e.Key+" after a try that counts", errorOf(sheaf.AskOnce[sheaf.Ignored](ctx, p, once, e)), true)
				}
			}
			if strangers == 0 {
				t.Errorf("no key %s belongs to the other member", prefix)
			}
		}
	}, func(c *virtualCluster) {
		c.change = func(app *tallyApp) {
			app.Errors, app.EventCodec = []error{errRefused}, choosyEvents{sheaf.CBOR[event]()}
		}
	})
}

// TestAnswerToAnotherRequestIsNotTakenForThisOne: an errgroup makes the error of one call the cause
// with which the others end.
func TestAnswerToAnotherRequestIsNotTakenForThisOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), answering())
		p := producer(t, in, "p")
		outage := s.faults.Add(backendtest.Rule{Err: backendtest.ErrThrottled})
		for _, cause := range []error{&sheaf.RefusedError{Err: errRefused}, sheaf.ErrNoAnswer, sheaf.ErrAnswerType} {
			ctx, once := briefly(t, cause), sheaf.Once{ID: cause.Error()}
			for _, try := range []string{"a try that waits", "a try that is not taken"} {
				_, err := sheaf.AskOnce[sheaf.Ignored](ctx, p, once, event{Key: "a", Add: 1})
				wantMayCount(t, try, err, true)
				wantError(t, try, err, context.DeadlineExceeded)
				if errors.Is(err, cause) || errors.Is(err, errRefused) {
					t.Errorf("%s: got the answer %v", try, err)
				}
			}
		}
		s.faults.Remove(outage)
		flush(t, in)
		wantTallies(t, "in the end", live(t, in), map[string]int64{"a": 3})
		closeAll(t, in)
	})
}

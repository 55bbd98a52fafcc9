//go:build slow

package monitor_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

type coin struct {
	Box   string
	Cents int64 `cbor:"Cents" json:"-"` // only the stored letter has it
	Flaw  string
}

// boxes is a stream app in which the key hostile has two waiting events, and the key "ann" a letter.
type boxes struct {
	t       *testing.T
	in      *sheaf.Instance[string, coin, int64]
	handler http.Handler
	accepts atomic.Bool // the letter
	onApply atomic.Pointer[context.CancelFunc]
}

func openBoxes(t *testing.T) *boxes {
	b := &boxes{t: t}
	b.in = openKeeping(t, sheaf.App[string, coin, int64]{
		Name: "boxes", KeyOf: func(d coin) string { return d.Box },
		Update: func(_ *sheaf.Turn, sum *int64, d coin) error {
			if d.Flaw == "bug" {
				panic("SECRET_panic")
			}
			if d.Flaw != "" && !b.accepts.Load() {
				return errors.New("SECRET_refusal" + nasty)
			}
			*sum += d.Cents
			if then := b.onApply.Load(); then != nil {
				(*then)()
				<-time.After(time.Second) // so the caller does not see the answer
			}
			return nil
		},
	}, coin{hostile, 1, "bug"}, coin{hostile, 20, ""}, coin{"ann", 300, hostile})
	b.handler = monitor.Handler(b.in, forAnn())
	return b
}

// openKeeping returns an instance that has sealed some events, which may fail.
func openKeeping[E, S any](t *testing.T, app sheaf.App[string, E, S], events ...E) *sheaf.Instance[string, E, S] {
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 4}}, app)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(context.Background()) }) // it tells of the kept work
	p, err := in.Producer(t.Context(), "desk")
	for i := 0; err == nil && i < len(events); i++ {
		_, err = p.Send(t.Context(), events[i])
	}
	if err != nil {
		t.Fatal(err)
	}
	err = p.Flush(t.Context())
	if _, is := errors.AsType[*sheaf.RejectedError](err); !is {
		t.Fatalf("got %v, want a rejection", err)
	}
	return in
}

func inVirtualTime(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // for the timers of the actors
		test(t)
	})
}

func (b *boxes) wantSum(box string, want int64) {
	b.t.Helper()
	if got, _, err := b.in.Get(b.t.Context(), box); got != want || err != nil {
		b.t.Errorf("%s: got the sum %d and %v, want %d", box, got, err, want)
	}
}

// keptAction is the body of a POST to the route kept.
type keptAction struct {
	explain.Action
	ID      string
	Attempt int
}

// firstOffer returns the first action for the first item of a key.
func firstOffer(t *testing.T, h http.Handler, key string) keptAction {
	t.Helper()
	var list struct {
		Items []struct{ Offers []explain.Offer }
	}
	body := ask(h, http.MethodGet, "/kept?key="+key).Body
	if err := json.Unmarshal(body.Bytes(), &list); err != nil || len(list.Items) == 0 {
		t.Fatalf("no item of %s in %s: %v", key, body, err)
	}
	return keptAction{Action: list.Items[0].Offers[0].Action, ID: "any"}
}

func (x keptAction) want(t *testing.T, h http.Handler, route string, status int, text string) {
	t.Helper()
	body, _ := json.Marshal(x) // none of its types can fail
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, route, strings.NewReader(string(body)))
	r.Header.Set("Content-Type", "application/json")
	h.ServeHTTP(w, r)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%+v: got %d and %s, want %d and %s", x, w.Code, w.Body, status, text)
	}
}

func TestLetterIsSentOnceHoweverOftenAnOperatorClicks(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := openBoxes(t)
		send := firstOffer(t, b.handler, "ann")
		send.want(t, b.handler, "/guest/kept", http.StatusForbidden, "operator")
		send.want(t, b.handler, "/kept", http.StatusUnprocessableEntity, "SECRET_refusal")
		b.accepts.Store(true)
		send.want(t, b.handler, "/kept", http.StatusUnprocessableEntity, "confirm again")

		// The caller leaves after the event is applied, and before the letter is dropped.
		left, leave := context.WithCancel(t.Context())
		defer leave()
		b.onApply.Store(&leave)
		send.Attempt = 1
		impatient := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			b.handler.ServeHTTP(w, r.WithContext(left))
		})
		send.want(t, impatient, "/kept", http.StatusServiceUnavailable, "safely send it again")
		send.Attempt = 2
		send.want(t, b.handler, "/kept", http.StatusOK, "is applied")
		send.want(t, b.handler, "/kept", http.StatusConflict, "no longer kept")
		b.wantSum("ann", 300)
		<-time.After(10 * time.Second)
		if got := b.in.Status().Kept.Letters; got != 0 {
			t.Errorf("got %d letters, want none", got)
		}
	})
}

func TestWaitingEventIsDroppedButNeverSent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := openBoxes(t)
		wantEach(t, "the metrics", ask(b.handler, http.MethodGet, "/metrics").Body.String(),
			"sheaf_kept_waiting 2\n", "sheaf_kept_keys 1\n", "sheaf_kept_letters 1\n", `sheaf_problems{kind="kept"} 1`)
		x := firstOffer(t, b.handler, url.QueryEscape(hostile))
		x.Verb = "send"
		x.want(t, b.handler, "/kept", http.StatusConflict, "only a dead letter")
		x.Verb = "drop"
		x.want(t, b.handler, "/kept", http.StatusOK, "drop")
		<-time.After(10 * time.Second)
		b.wantSum(hostile, 20)

		x.Target = "0-0"
		x.want(t, b.handler, "/kept", http.StatusBadRequest, "ID of an item")
	})
}

type (
	gates struct{ Gate *Gate }
	Gate  struct{ Open, Passed int }

	unlock struct{}
	pass   struct{ People int }
)

func (unlock) Apply(_ *entity.Turn, g *Gate) error {
	g.Open++
	return nil
}

func (c pass) Apply(_ *entity.Turn, g *Gate) error {
	if g.Open == 0 {
		return errors.New("locked")
	}
	g.Passed += c.People
	return nil
}

func TestLetterOfAnEntityIsSent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		app := entity.NewApp[gates]("gates", entity.Applies[unlock](), entity.Applies[pass]())
		in := openKeeping(t, app, entity.Telling("north", pass{3}), entity.Telling("north", unlock{}))
		h := monitor.Handler(in, forAnn())
		firstOffer(t, h, "Gate/north").want(t, h, "/kept", http.StatusOK, "is applied")
		if s, _, err := in.Get(t.Context(), "Gate/north"); err != nil || s.Of.Gate.Passed != 3 {
			t.Errorf("got %+v and %v, want 3 people", s.Of.Gate, err)
		}
	})
}

// badRecord is a source whose first record cannot be decoded.
type badRecord struct{}

func (badRecord) Log() string  { return "bad" }
func (badRecord) Close() error { return nil }

func (badRecord) Open(context.Context, uint64) (sheaf.Reader[coin], error) { return badRecord{}, nil }

func (badRecord) Read(context.Context, []coin, []uint64) (int, error) {
	return 0, &sheaf.UndecodableError{Position: 1, Err: errors.New("SECRET_record: SECRET_cell")}
}

func TestReasonsOfKeptWorkAreHidden(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		b := openBoxes(t)
		if _, err := b.in.Attach(t.Context(), "bad", badRecord{}); err != nil {
			t.Fatal(err)
		}
		<-time.After(10 * time.Second)
		shown := wantKept(t, b.in, "overview", "SECRET_panic", "SECRET_refusal", "SECRET_record")
		wantEach(t, "the overview", shown,
			`"Waiting":2`, `"Letters":1`, "sheaf pending lists", "sheaf skip-event")
		wantKept(t, b.in, "kept", "SECRET_panic", "SECRET_refusal")
	})
}

func TestPageSendsAndDropsKeptWork(t *testing.T) {
	browser, b := browsertest.Start(t), openBoxes(t)
	server := httptest.NewServer(b.handler)
	defer server.Close()
	browser.Open(server.URL + "/")
	browser.Await("#kept-figures", "2 waiting for a fix.*1 dead letter")
	browser.Click("#kept-form button")
	browser.Await("#kept .event", regexp.QuoteMeta(hostile)+".*SECRET_panic")
	browser.Await("#kept .letter", "ann.*SECRET_refusal"+regexp.QuoteMeta(hostile))
	if got := browser.Eval(`[window.ran, document.querySelectorAll("body script, body img").length]`); got != ",1" {
		t.Errorf("a text has become markup: %s", got)
	}
	(&site{Browser: browser, t: t}).look("kept")
	browser.WantNoErrors()

	browser.Click("#kept .send")
	browser.Click("#confirm")
	browser.Await("#refusal", "attempt 1 was refused")
	b.accepts.Store(true)
	browser.Click("#confirm")
	browser.Await("#notice", "is applied")
	b.wantSum("ann", 300)

	browser.Await("#kept-items", "^waiting event.*behind other work of its key.\\s*Drop\\s*$")
	browser.Await("#kept-figures", "key held up$")
	browser.Click("#kept .event .drop")
	browser.Click("#confirm")
	browser.Await("#verdict", "healthy|recovered")
	b.wantSum(hostile, 20)
}

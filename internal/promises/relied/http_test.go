package relied

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/view"
)

func quietly() web.Config[entity.Event] { return web.Config[entity.Event]{Logger: zap.NewNop()} }

func quietServer() *http.Server { return &http.Server{ErrorLog: log.New(io.Discard, "", 0)} }

// request serves one without a network. The header has names and values.
func request(ctx context.Context, h http.Handler, line, body string, header ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(line, " ")
	ctx = context.WithValue(ctx, http.ServerContextKey, quietServer())
	r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func route(pattern string, h http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle(pattern, h)
	return mux
}

// giftAway gives a cent to whom a lottery draws.
type giftAway struct{}

type lottery struct{ draw func() string }

func (giftAway) Apply(t *entity.Turn, a *Account) error {
	winner := entity.Remember(t, entity.Use[lottery](t).draw())
	if _, err := entity.TellStep(t, winner, deposit{1}).Wait(); err != nil {
		return err
	}
	a.Cents--
	return nil
}

// The guide says to return ErrBusy, and to let the caller retry. The retry draws again.
func TestClientRetriesACommandThatHasDrawnItsOwnEntity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		draw := func() string {
			if time.Since(began) < time.Second {
				return "ann"
			}
			return "bob"
		}
		in := open(t, inMemory(), newApp(entity.Applies[giftAway](), entity.Provide(lottery{draw})))
		h := route("POST /gifts/{id}", web.Tell[giftAway](in, quietly()))

		for range 5 {
			got := request(t.Context(), h, "POST /gifts/ann", "{}", "Idempotency-Key", "1")
			if got.Code != http.StatusServiceUnavailable {
				break
			}
			pass(time.Second)
		}
		want(t, "bob's cents", balance(t, in, "bob"), 1)
	})
}

// A program that gives a bad cursor its own response does that before WriteError.
func TestHandlerStartsAgainAfterABrokenCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp())
		all, err := view.Of(t.Context(), in, nil)
		must(t, err)
		defer all.Close()
		byCents := entity.NewIndex(all, func(a *Account) (string, int, bool) { return "", a.Cents, true })
		list := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, err := byCents.Page("", r.FormValue("after"), 20)
			if errors.Is(err, view.ErrCursor) {
				http.Redirect(w, r, "/accounts", http.StatusSeeOther)
			} else if err != nil {
				quietly().WriteError(w, r, err)
			}
		})
		want(t, "the status", request(t.Context(), list, "GET /accounts?after=!", "").Code, http.StatusSeeOther)
	})
}

func TestLongestIDOfTheManualIsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp(notes.Part(), entity.Applies[write]()))
		deposits := route("POST /{id}", web.Tell[deposit](in, quietly()))
		id := strings.Repeat("x", 4095-len("Account"))
		want(t, "the status", request(t.Context(), deposits, "POST /"+id, `{"Cents": 5}`).Code, http.StatusNoContent)
		want(t, "the cents", balance(t, in, id), 5)

		id = strings.Repeat("y", 4074-len("Account/"))
		must(t, entity.Tell(t.Context(), in, id, write{Rows: 1, Text: "hello"}))
		got := request(within(t, time.Second), followNotes(in), "GET /"+id, "")
		want(t, "the stream has the row", strings.Contains(got.Body.String(), "hello"), true)
	})
}

// pipes is a listener without a network.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if conn, isOpen := <-p; isOpen {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error {
	close(p)
	return nil
}

func (pipes) Addr() net.Addr { return &net.UnixAddr{} }

// uploadWithPause is a script that pipes the result of a query of 40 s into curl. It returns the cents.
func uploadWithPause(t *testing.T, readTimeout time.Duration) int {
	in := open(t, inMemory(), newApp())
	server := quietServer()
	server.Handler = route("PUT /{id}", web.Tell[deposit](in, quietly()))
	server.ReadTimeout = readTimeout
	listener := make(pipes)
	go func() { _ = server.Serve(listener) }()
	defer server.Close()

	client, served := net.Pipe()
	defer client.Close()
	listener <- served
	go func() { _, _ = io.Copy(io.Discard, client) }()
	fmt.Fprint(client, "PUT /ann HTTP/1.1\r\nHost: shop\r\nContent-Length: 12\r\n\r\n")
	pass(40 * time.Second)
	fmt.Fprint(client, `{"Cents": 5}`)
	pass(time.Second)
	return balance(t, in, "ann")
}

func TestBodyMayPauseWithinTheReadTimeoutOfTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { want(t, "the cents", uploadWithPause(t, 5*time.Minute), 5) })
}

func TestBodyMayPauseIfTheServerHasNoReadTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { want(t, "the cents", uploadWithPause(t, 0), 5) })
}

// A browser connects again three seconds after a stream has ended, but gives up after any status but 200.
// So the page of such a program polls the state.
func TestPageShowsItsStateBehindMiddlewareThatHidesFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp())
		all, err := view.Of(t.Context(), in, nil)
		must(t, err)
		defer all.Close()
		watch := route("GET /{id}", web.Watch(all, func(a *Account) int { return a.Cents }))
		logged := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			watch.ServeHTTP(struct{ http.ResponseWriter }{w}, r)
		})

		for cents := 1; cents <= 2; cents++ {
			must(t, entity.Tell(t.Context(), in, "ann", deposit{1}))
			pass(3 * time.Second)
			got := request(within(t, time.Minute), logged, "GET /ann", "")
			want(t, "the status", got.Code, http.StatusOK)
			want(t, "the event", got.Body.String(), fmt.Sprintf("data: %d\n\n", cents))
		}
	})
}

func followNotes(in *instance) http.Handler {
	show := func(row entity.Item[entity.Seq, string]) string { return row.Value }
	return route("GET /{id}", web.Follow(in, notes, show))
}

// The client is a script that does not connect again.
func TestStreamOfAQuietLogOutlastsMinutesAndAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newApp(notes.Part(), entity.Applies[write]()), 3)
		lost := c.Coordinator()
		in := c.Member((lost + 1) % 3)
		body := make(chan string)
		ctx := within(t, 2*time.Minute)
		go func() { body <- request(ctx, followNotes(in), "GET /ann", "").Body.String() }()

		pass(50 * time.Second)
		c.Crash(lost)
		pass(50 * time.Second)
		must(t, entity.Tell(t.Context(), in, "ann", write{Rows: 1, Text: "hello"}))
		want(t, "the rows", strings.Count(<-body, "hello"), 1)
	})
}

// tagsBehind serves the tags of the id that a hook sets, by a router below /my/. A tag may have a slash.
func tagsBehind(t *testing.T, name func(id string) string) string {
	show := func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.PathValue("id"), " ", r.PathValue("tag"))
	}
	inner := http.StripPrefix("/my", route("GET /tags/{tag}", http.HandlerFunc(show)))
	signedIn := func(_ *http.Request, id *string, _ any) (string, error) {
		*id = name(*id)
		return "ann", nil
	}
	return request(t.Context(), route("/my/", web.Guard(inner, signedIn)), "GET /my/tags/ci%2Fcd", "").Body.String()
}

func TestHookNamesTheUserForATreeWhosePathsHaveEscapedSlashes(t *testing.T) {
	want(t, "the response", tagsBehind(t, func(string) string { return "acme/ann" }), "acme/ann ci/cd")
}

func TestHookNamesTheTenantForATreeWhosePathsHaveEscapedSlashes(t *testing.T) {
	opposed(t, "a router with the wildcard {id} looks the same, and would give away another tenant's entity")
	want(t, "the response", tagsBehind(t, func(id string) string { return "acme/" + id }), "acme/ ci/cd")
}

var errPayment = errors.New("the payment has failed")

// pay adds an error of the app to that of its call.
type pay struct{}

func (pay) Apply(t *entity.Turn, _ *Order) error {
	if _, err := entity.CallStep(t, charge{}).Wait(); err != nil {
		return fmt.Errorf("%w: %w", errPayment, err)
	}
	return nil
}

// By the manual, a 422 says that nothing has happened, and a 500 that the steps stay. So after a 422 this
// client pays again with a new key, and after a 500 it asks a person.
func TestClientDoesNotPayAgainAfterAChargeThatWasGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var charged witness
		loseResponse := func(_ context.Context, id string, _ charge) (string, error) {
			charged.note(id)
			return "", errors.New("connection reset")
		}
		app := newApp(entity.Applies[pay](), entity.Calls(loseResponse, entity.CallLimits{GiveUpAfter: 5 * time.Second}))
		app.Errors = []error{errPayment}
		h := route("POST /{id}", web.Tell[pay](open(t, inMemory(), app), quietly()))

		if request(t.Context(), h, "POST /17", "{}", "Idempotency-Key", "1").Code == http.StatusUnprocessableEntity {
			request(t.Context(), h, "POST /17", "{}", "Idempotency-Key", "2")
		}
		ids := charged.all()
		want(t, "the id of the last charge", ids[len(ids)-1], ids[0])
	})
}

func TestClientSeesNoTextOfACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := func(context.Context) error { return entity.Final(errors.New("bad key sk_live_17")) }
		app := newApp(entity.Applies[pay](), entity.Applies[checkout](), bank(entity.CallLimits{}, fail))
		app.Errors = []error{errPayment}
		in := open(t, inMemory(), app)

		plain := request(t.Context(), route("POST /{id}", web.Tell[checkout](in, quietly())), "POST /17", "{}")
		listed := request(t.Context(), route("POST /{id}", web.Tell[pay](in, quietly())), "POST /17", "{}")
		want(t, "the status of the call's own error", plain.Code, http.StatusInternalServerError)
		want(t, "a response has the key", strings.Contains(plain.Body.String()+listed.Body.String(), "sk_live"), false)
	})
}

// The client drops an event after a 4xx, and keeps it after a 5xx.
func TestClientKeepsItsEventUntilTheDecoderIsFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp())
		var isFixed atomic.Bool
		config := quietly()
		config.Decode = func(*http.Request, []byte) (entity.Event, error) {
			if !isFixed.Swap(true) {
				panic("a bug")
			}
			return entity.Telling("ann", deposit{5}), nil
		}
		h := web.Events(in, config)
		if request(t.Context(), h, "POST /", "5").Code >= http.StatusInternalServerError {
			request(t.Context(), h, "POST /", "5")
		}
		want(t, "the cents", balance(t, in, "ann"), 5)
	})
}

package web_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	// look is a visit of a board, which pins its coming and going.
	look struct {
		User string `sheaf:"readonly"`
		Mood string
	}
	expel struct{ ID string }
	gaze  struct {
		At   string
		Rank int `sheaf:"readonly"`
	}
)

var errGrumpy = errors.New("come back in a better mood")

func (v look) Join(t *entity.Turn, _ *Board) error {
	switch v.Mood {
	case "grumpy":
		return errGrumpy
	case "wild":
		panic(secret)
	}
	entity.Append(t, pins, "+"+v.User)
	return nil
}

func (v look) Leave(t *entity.Turn, _ *Board) { entity.Append(t, pins, "-"+v.User) }

func (c expel) Apply(t *entity.Turn, _ *Board) error {
	t.EndPresence(c.ID)
	return nil
}

func showGaze(v look, g gaze) string {
	switch {
	case g.At == "secret" || v.Mood == "shy":
		panic(secret)
	case g.At == "all":
		return strings.Repeat("x", 20_000)
	}
	return v.User + ":" + g.At
}

func looking(r *http.Request, id *string, v *look) (string, error) {
	user, err := inTenant(r, id, nil)
	v.User = user
	return user, err
}

func joinRoute(in *entity.Instance[boards]) http.Handler {
	config := web.Config[entity.Event]{Reasons: map[string]error{"grumpy": errGrumpy}}
	return web.Join(in, config, showGaze)
}

func withPresences(t *testing.T, test func(*testing.T, *boardServer)) {
	t.Parallel()
	withBoard(t, func(t *testing.T, s *boardServer) {
		s.mux.Handle("GET /join/{id}", web.Guard(joinRoute(s.in), looking))
		test(t, s)
	})
}

// page is a client that has joined.
type page struct {
	*socketClient
	id    string
	peers map[string]*string
}

func (s *boardServer) tryJoin(user, key, visit string) *socketClient {
	s.t.Helper()
	query := url.Values{"key": {key}, "visit": {visit}}
	return s.dial("/join/1?"+query.Encode(), "Session", user+"@acme")
}

func (s *boardServer) join(user, key string) *page {
	s.t.Helper()
	return s.tryJoin(user, key, "{}").joined()
}

func (c *socketClient) joined() *page {
	c.t.Helper()
	event := c.wants().next()
	id, isJoined := strings.CutPrefix(event, "joined ")
	if !isJoined {
		c.t.Fatalf("got %q, want to have joined", event)
	}
	return &page{socketClient: c, id: strings.Trim(id, `"`), peers: map[string]*string{}}
}

func (p *page) send(value string) {
	p.t.Helper()
	if err := p.conn.Write(p.t.Context(), websocket.MessageText, []byte(value)); err != nil {
		p.t.Fatal(err)
	}
}

// sees reads until the presences show some values, in any order.
func (p *page) sees(want ...string) {
	p.t.Helper()
	for {
		var got []string
		for value := range maps.Values(p.peers) {
			if value != nil {
				got = append(got, *value)
			}
		}
		if slices.Sort(got); slices.Equal(got, want) {
			return
		}
		event, isAll := strings.CutPrefix(p.next(), "all ")
		if isAll {
			clear(p.peers)
		}
		if json.Unmarshal([]byte(event), &p.peers) != nil {
			p.t.Fatalf("got %q while the page sees %q, want %q", event, got, want)
		}
	}
}

// wantsEnd reads until the server says why the socket ends.
func (c *socketClient) wantsEnd(texts ...string) {
	c.t.Helper()
	event := c.wants().next()
	for strings.HasPrefix(event, "all ") || strings.HasPrefix(event, "{") {
		event = c.next()
	}
	for _, text := range append(texts, "end {") {
		if !strings.Contains(event, text) || strings.Contains(event, secret) {
			c.t.Fatalf("got %q, want an end with %q", event, text)
		}
	}
	c.wants("closed")
}

// wantPinsAfter waits for a time, and compares who has come and gone.
func (s *boardServer) wantPinsAfter(wait time.Duration, want string) {
	s.t.Helper()
	<-time.After(wait)
	var all []string
	for row, err := range entity.Read(s.t.Context(), s.in, pins, "acme/1", entity.Span[entity.Seq]{}) {
		if err != nil && !errors.Is(err, entity.ErrNotFound) {
			s.t.Fatal(err)
		}
		all = append(all, row.Value)
	}
	if got := strings.Join(all, " "); got != want {
		s.t.Fatalf("the board has %q, want %q", got, want)
	}
}

func TestPagesSeeEachOtherUntilOneLeaves(t *testing.T) {
	withPresences(t, func(_ *testing.T, s *boardServer) {
		ann := s.join("ann", "a")
		ann.sees("ann:")
		ann.send(`{"At": "top\n\nevent: end"}`)
		bob := s.join("bob", "b")
		bob.sees("ann:top\n\nevent: end", "bob:")
		bob.send(`{"At": "left"}`)
		ann.sees("ann:top\n\nevent: end", "bob:left")
		s.dial("/join/1", "Session", "eve@other").joined().sees("eve:")

		_ = ann.conn.Close(websocket.StatusNormalClosure, "")
		bob.sees("bob:left")
		s.wantPinsAfter(time.Second, "+ann +bob -ann")
	})
}

func TestOnlyTheSameUserKeyAndVisitResumeAPresence(t *testing.T) {
	withPresences(t, func(t *testing.T, s *boardServer) {
		first := s.join("ann", "a")
		first.sees("ann:")
		_ = first.conn.Close(websocket.StatusGoingAway, "") // as a proxy does that restarts
		s.wantPinsAfter(10*time.Second, "+ann")

		second := s.join("ann", "a")
		if second.id != first.id {
			t.Errorf("the presence %s has become %s", first.id, second.id)
		}
		_ = second.conn.CloseNow()
		s.wantPinsAfter(10*time.Second, "+ann")

		s.join("bob", "a")
		s.join("ann", "b")
		s.tryJoin("ann", "a", `{"Mood": "merry"}`).joined()
		s.wantPinsAfter(4*time.Second, "+ann +bob +ann +ann")
		s.wantPinsAfter(2*time.Second, "+ann +bob +ann +ann -ann")
	})
}

func TestSilentPageLeavesAfterAPingAndAGrace(t *testing.T) {
	withPresences(t, func(_ *testing.T, s *boardServer) {
		s.join("ann", "a")
		s.wantPinsAfter(43*time.Second, "+ann")
		s.wantPinsAfter(3*time.Second, "+ann -ann")
	})
}

func TestPageLearnsThatTheEntityHasEndedItsPresence(t *testing.T) {
	withPresences(t, func(t *testing.T, s *boardServer) {
		ann := s.join("ann", "a")
		if err := entity.Tell(t.Context(), s.in, "acme/1", expel{ann.id}); err != nil {
			t.Fatal(err)
		}
		ann.wantsEnd(`"status":410,"code":"ended"`)
		s.wantPinsAfter(time.Second, "+ann -ann")
	})
}

func TestJoinThatFailsSaysWhyAndLeavesNoTrace(t *testing.T) {
	withPresences(t, func(t *testing.T, s *boardServer) {
		s.tryJoin("ann", "a", `{"Mood": "grumpy"}`).wantsEnd(`"status":422`, `"reason":"grumpy"`, "better mood")
		s.tryJoin("ann", "a", `{"Mood": "wild"}`).wantsEnd(`"status":500`, `"id":`)
		s.tryJoin("ann", "a", `{"Mood": "shy"}`).wantsEnd(`"status":500`, `"id":`)
		s.wantLogged(secret)

		s.tryJoin("ann", "a", `{"Mod": 1}`).wantsRefusal(400, "Mod")
		s.tryJoin("ann", "a", `{"User": "boss"}`).wantsRefusal(400, "the field User is set by the server")
		s.tryJoin("ann", "a", `{"Mood": "`+strings.Repeat("x", 1024)+`"}`).wantsRefusal(400, "more than 1024 bytes")
		s.tryJoin("ann", strings.Repeat("k", 256), "{}").wantsRefusal(400, "the key has more")
		s.dial("/join/"+strings.Repeat("i", 5000)).wantsRefusal(400, "too long")
		s.dial("/join/1", "Session", "").wantsRefusal(401, "sign in first")
		s.dial("/join/1", "Origin", "https://other.test").wantsRefusal(403, "another origin")

		// The hook would not get the visit.
		s.mux.Handle("GET /hidden/{id}", web.Guard(http.HandlerFunc(joinRoute(s.in).ServeHTTP), inTenant))
		s.dial("/hidden/1").wantsRefusal(500, "fault")
		s.mux.Handle("GET /no/id", joinRoute(s.in))
		s.dial("/no/id").wantsRefusal(400, "names no entity")

		// A script asks so why its socket was refused.
		in := s.connect("/join/1", annOfAcme, "").status
		out := s.connect("/join/1", "", "").status
		if in != 426 || out != 401 {
			t.Errorf("without a socket: got %d with a session and %d without, want 426 and 401", in, out)
		}
		s.wantPinsAfter(time.Minute, "")
	})
}

func TestBadValueEndsItsPresenceAtOnce(t *testing.T) {
	withPresences(t, func(_ *testing.T, s *boardServer) {
		var pinned []string
		for value, end := range map[string]string{
			`{"At": 1}`:        `"status":400`,
			`{"Rank": 1}`:      "the field Rank is set by the server",
			`{"At": "secret"}`: `"status":500`,
			`{"At": "all"}`:    `"status":500`,
			`{"At": "` + strings.Repeat("x", 1015) + `"}`: `"status":413`,
		} {
			ann := s.join("ann", "a")
			longest := strings.Repeat("x", 1014)
			ann.send(`{"At": "` + longest + `"}`)
			ann.sees("ann:" + longest)
			ann.send(value)
			ann.wantsEnd(end)
			pinned = append(pinned, "+ann -ann")
			s.wantPinsAfter(time.Second, strings.Join(pinned, " "))
		}
	})
}

func TestFloodEndsItsSocketButNotItsPresence(t *testing.T) {
	withPresences(t, func(_ *testing.T, s *boardServer) {
		ann := s.join("ann", "a")
		for round := range 2 {
			<-time.After(5 * time.Second)
			for n := range 500 {
				ann.send(fmt.Sprintf(`{"At": "%d.%d"}`, round, n))
			}
			ann.sees(fmt.Sprintf("ann:%d.499", round))
		}
		ann.send("{}")
		ann.wantsEnd(`"status":429`)
		s.join("ann", "a")
		s.wantPinsAfter(20*time.Second, "+ann")
	})
}

func TestRouteOfAnUnlistedVisitPanics(t *testing.T) {
	t.Parallel()
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, entity.NewApp[boards]("boards"))
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close(t.Context())
	wantPanic(t, "look with entity.Joins", func() { joinRoute(in) })
}

func TestFullEntityRefusesAPage(t *testing.T) {
	withPresences(t, func(t *testing.T, s *boardServer) {
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		joined := make(chan error)
		for range 1000 {
			go func() {
				_, err := entity.Join[Board](ctx, s.in, "acme/1", "", look{})
				joined <- err
			}()
		}
		for range 1000 {
			if err := <-joined; err != nil {
				t.Error(err)
			}
		}
		s.tryJoin("ann", "a", "{}").wantsEnd(`"status":422,"code":"full"`)
	})
}

func TestPresenceEndsAfterItsUserHasSignedOut(t *testing.T) {
	withPresences(t, func(t *testing.T, s *boardServer) {
		var hasSignedOut atomic.Bool
		hook := func(r *http.Request, id *string, v *look) (string, error) {
			if hasSignedOut.Load() {
				return "", web.Deny(http.StatusUnauthorized, "sign in first")
			}
			if *v != (look{Mood: "merry"}) || r.Header.Get("Checked") != "" {
				t.Errorf("the hook gets %+v and %v, want the visit and the request as they were sent", v, r.Header)
			}
			r.Header.Set("Checked", "yes")
			return looking(r, id, v)
		}
		s.mux.Handle("GET /brief/{id}", web.Guard(joinRoute(s.in), hook))
		began := time.Now()
		time.AfterFunc(70*time.Second, func() { hasSignedOut.Store(true) })
		ann := s.dial("/brief/1?visit=" + url.QueryEscape(`{"Mood": "merry"}`)).joined()
		ann.sees("ann:")
		ann.wants("closed")
		if lasted := time.Since(began).Round(time.Second); lasted != 2*time.Minute {
			t.Errorf("the socket has lasted %v, want 2m", lasted)
		}
		s.wantPinsAfter(16*time.Second, "+ann -ann")
	})
}

func TestShutdownLetsAPageResumeElsewhere(t *testing.T) {
	withPresences(t, func(_ *testing.T, s *boardServer) {
		ann := s.join("ann", "a")
		ann.sees("ann:")
		s.shutDown()
		ann.wants("closed") // without an end
		<-s.served
		s.wantPinsAfter(10*time.Second, "+ann")
	})
}

func TestDocumentDescribesTheRouteOfPresences(t *testing.T) {
	withPresences(t, func(t *testing.T, s *boardServer) {
		w := httptest.NewRecorder()
		api := map[string]http.Handler{"GET /join/{id}": web.Guard(joinRoute(s.in), looking)}
		web.OpenAPI(api, "").ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
		const route = "paths /join/{id} get "
		for path, want := range map[string]string{
			route + "parameters":                      `LookInput"}}},"in":"query","name":"visit"`,
			route + "x-message":                       "GazeInput",
			route + "responses 101":                   `"additionalProperties"`,
			route + "responses 426":                   "WebSocket",
			route + "responses 200":                   "null",
			"components schemas LookInput properties": `{"Mood":{"type":"string"}}`,
		} {
			if got := partOf(w.Body.String(), path); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", path, got, want)
			}
		}
	})
}

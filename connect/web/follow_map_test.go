package web_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

var (
	memos = entity.NewCollection[Board, string, string]("memos")
	votes = entity.NewCollection[Board, int64, int]("votes")
)

// note sets some notes, and removes those without a text.
type note struct {
	Keys  [][]byte
	Text  string
	Votes int64
}

func (c note) Apply(t *entity.Turn, _ *Board) error {
	for _, key := range c.Keys {
		if c.Text == "" {
			memos.Delete(t, string(key))
		} else {
			memos.Put(t, string(key), c.Text)
		}
	}
	if c.Votes != 0 {
		votes.Put(t, c.Votes, 1)
	}
	return nil
}

func showNote(x entity.Item[string, string]) string {
	if x.Value == secret {
		panic(secret)
	}
	return x.Value
}

func (s *boardServer) note(text string, keys ...string) {
	s.t.Helper()
	c := note{Text: text}
	for _, key := range keys {
		c.Keys = append(c.Keys, []byte(key))
	}
	if err := entity.Tell(s.t.Context(), s.in, "acme/1", c); err != nil {
		s.t.Fatal(err)
	}
}

func withNotes(t *testing.T, test func(*testing.T, *boardServer)) {
	t.Parallel()
	withBoard(t, func(t *testing.T, s *boardServer) {
		s.mux.Handle("GET /notes/{id}", web.Guard(web.FollowMap(s.in, memos, showNote), inTenant))
		test(t, s)
	})
}

const noRows = `{"all":true,"set":{},"removed":[]}`

func TestFollowMapSendsAllRowsAndThenEachChangeOnEitherTransport(t *testing.T) {
	withNotes(t, func(t *testing.T, s *boardServer) {
		plain := s.connect("/notes/1", annOfAcme, "").wants(noRows)
		socket := s.dial("/notes/1").wants(noRows)
		both := func(event string) {
			t.Helper()
			plain.wants(event)
			socket.wants(event)
		}
		s.note("x", "b", "a\n\"")
		both(`{"all":false,"set":{"a\n\"":"x","b":"x"},"removed":[]}`)
		s.pin(0, "a change of the entity, but not of the map")
		s.note("y", "b")
		both(`{"all":false,"set":{"b":"y"},"removed":[]}`)
		s.note("", "a\n\"")
		both(`{"all":false,"set":{},"removed":["a\n\""]}`)

		s.connect("/notes/1", annOfAcme, "").wants(`{"all":true,"set":{"b":"y"},"removed":[]}`)
		s.connect("/notes/1", "eve@other", "").wants(noRows)
		s.dial("/notes/1", "Session", "").wantsRefusal(http.StatusUnauthorized, "sign in first")
	})
}

func TestFollowMapGivesASlowClientTheDifferenceToWhatItHas(t *testing.T) {
	withNotes(t, func(_ *testing.T, s *boardServer) {
		slow := s.connect("/notes/1", annOfAcme, "").wants(noRows)
		for _, c := range [][]string{{"1", "a", "b"}, {"2", "a", "c"}, {"", "b", "c"}, {"3", "a"}} {
			s.note(c[0], c[1:]...)
			<-time.After(time.Second)
		}
		slow.wants(
			`{"all":false,"set":{"a":"1","b":"1"},"removed":[]}`, // its write has waited
			`{"all":false,"set":{"a":"3"},"removed":["b"]}`,
		)
	})
}

func TestFollowMapRemovesARowThatItCannotShow(t *testing.T) {
	withNotes(t, func(_ *testing.T, s *boardServer) {
		const failed = "error a row cannot be encoded as JSON"
		s.note("x", "a")
		client := s.dial("/notes/1").wants(`{"all":true,"set":{"a":"x"},"removed":[]}`)
		s.note(secret, "a")
		client.wants(failed, `{"all":false,"set":{},"removed":["a"]}`)
		s.wantLogged("web.FollowMap cannot show")
		s.note("y", "a", "\xff")
		client.wants(failed, `{"all":false,"set":{"a":"y"},"removed":[]}`)
	})
}

func TestFollowMapKeepsLargeNumbersApartAndIsDescribed(t *testing.T) {
	withNotes(t, func(t *testing.T, s *boardServer) {
		route := web.FollowMap(s.in, votes, func(x entity.Item[int64, int]) int { return x.Value })
		s.mux.Handle("GET /votes/{id}", web.Guard(route, inTenant))
		if err := entity.Tell(t.Context(), s.in, "acme/1", note{Votes: 1<<62 + 1}); err != nil {
			t.Fatal(err)
		}
		s.dial("/votes/1").wants(`{"all":true,"set":{"4611686018427387905":1},"removed":[]}`)

		api := web.OpenAPI(map[string]http.Handler{"GET /votes/{id}": web.Guard(route, inTenant)}, "")
		response := httptest.NewRecorder()
		api.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
		document, _ := io.ReadAll(response.Body)
		for path, want := range map[string]string{
			"paths /votes/{id} get responses 200": "text/event-stream",
			"components schemas":                  `"required":["all","removed","set"]`,
		} {
			if got := partOf(string(document), path); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", path, got, want)
			}
		}
	})
}

func TestPageKeepsAMapThroughABrokenConnection(t *testing.T) {
	s := openClient(t)
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, entity.NewApp[boards]("b", memos.Part(), entity.Applies[note]()))
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close(t.Context())
	board := &boardServer{t: t, in: in}

	// Each connection waits until the test takes the function that breaks it.
	connections := make(chan context.CancelFunc)
	route := web.Guard(web.FollowMap(in, memos, showNote), func(_ *http.Request, id *string, _ any) (string, error) {
		*id = "acme/" + *id
		return "ann", nil
	})
	s.mux.HandleFunc("GET /memos/{id}", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		select {
		case connections <- cancel:
			route.ServeHTTP(w, r.WithContext(ctx))
		case <-ctx.Done():
		}
	})

	board.note("x", "a", "__proto__")
	s.run(`followMap("/memos/1", {rows: all => note([...all].sort().join(" ")), live: note})`)
	breakIt := <-connections
	s.Await("#notes", "^true;__proto__,x a,x;$")
	board.note("y", "b")
	s.Await("#notes", ";__proto__,x a,x b,y;$")
	board.note("", "__proto__")
	s.Await("#notes", ";a,x b,y;$")

	breakIt()
	s.Await("#notes", "false;$")
	board.note("", "a")
	<-connections
	s.Await("#notes", "false;true;b,y;$")
}

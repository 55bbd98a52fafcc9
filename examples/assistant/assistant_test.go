package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// direct streams the responses of a handler without a socket, which would halt virtual time.
type direct struct{ http.Handler }

type pipedResponse struct {
	http.ResponseWriter
	status chan int
	body   *io.PipeWriter
}

func (p pipedResponse) WriteHeader(status int) {
	select {
	case p.status <- status:
	default: // only the first counts
	}
}

func (p pipedResponse) Write(data []byte) (int, error) {
	p.WriteHeader(http.StatusOK)
	return p.body.Write(data)
}

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	body, writer := io.Pipe()
	w := pipedResponse{httptest.NewRecorder(), make(chan int, 1), writer}
	go func() {
		d.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		writer.Close()
	}()
	status := <-w.status
	if err := r.Context().Err(); err != nil {
		return nil, errors.Join(err, body.Close())
	}
	return &http.Response{StatusCode: status, Header: w.Header(), Body: body}, nil
}

// talk is one conversation on a cluster of three.
type talk struct {
	*sheaftest.Cluster[string, entity.Event, entity.State[kinds]]
	t *testing.T
}

const talkID = "ann/1"

func newTalk(t *testing.T, server http.Handler) talk {
	s := services{
		client:   &http.Client{Transport: direct{server}},
		modelURL: "http://model.test/v1",
		mailURL:  "/mail",
	}
	return talk{sheaftest.NewCluster(t, newApp(s, time.Hour), 3), t}
}

func (c talk) await(holds func(*Conversation) bool) Conversation {
	c.t.Helper()
	c.States()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	state, err := entity.Await(ctx, c.Member(0), talkID, holds)
	if err != nil {
		c.t.Fatal(err)
	}
	return state
}

func proposes(c *Conversation) bool { return c.Proposal != 0 }

// wantLog waits for the end of the round, and compares the text of each row.
func (c talk) wantLog(want ...string) {
	c.t.Helper()
	c.await(func(c *Conversation) bool { return c.Question == 0 })
	var got []string
	for row, err := range entity.Read(c.t.Context(), c.Member(0), messages, talkID, entity.Span[entity.Seq]{}) {
		if err != nil {
			c.t.Fatal(err)
		}
		got = append(got, row.Value.Text)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("got the log %q, want %q", got, want)
	}
}

func TestAnswerAndEmailComeOnceThroughCrashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutside(t)
		c := newTalk(t, o)
		crashCoordinator := func(after time.Duration) {
			receive(t, o.hangs, "the call")
			<-time.After(after)
			n := c.Coordinator()
			c.Crash(n)
			receive(t, o.freed, "the end of the call")
			c.Start(n)
		}
		const question = "1 stall mute mail"
		c.Send(entity.Telling(talkID, ask{question}))
		crashCoordinator(retryFor + 10*time.Second)
		c.Send(entity.Telling(talkID, decide{c.await(proposes).Proposal, true}))
		crashCoordinator(time.Second)
		c.wantLog(question, question+" #2: "+firstHalf+secondHalf,
			"Approved.", "The email was sent.", "sent 1 #1: "+firstHalf+secondHalf)
		o.wantEmails(question)
	})
}

func TestApprovedEmailOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutside(t)
		c := newTalk(t, o)
		const question = "1 mute mail"
		c.Send(entity.Telling(talkID, ask{question}))
		c.Send(entity.Telling(talkID, decide{c.await(proposes).Proposal, true}))
		receive(t, o.hangs, "the email")
		for member := range 3 {
			c.Crash(member)
		}
		<-time.After(time.Hour)
		c.Start(0)
		c.wantLog(question, o.lastAnswer(question),
			"Approved.", "The email was sent.", "sent 1 #1: "+firstHalf+secondHalf)
		o.wantEmails(question)
	})
}

func TestStopEndsTheCallOfItsRoundOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutside(t)
		c := newTalk(t, o)
		c.Send(entity.Telling(talkID, ask{"stall"}))
		receive(t, o.hangs, "the call")
		<-time.After(time.Second)
		c.Send(entity.Telling(talkID, stop{1}), entity.Telling(talkID, ask{"next"}), entity.Telling(talkID, stop{1}))
		receive(t, o.freed, "the end of the call")
		c.wantLog("stall", "stall #1: "+firstHalf, "Stopped.", "next", "next #1: "+firstHalf+secondHalf)
	})
}

func TestLateApprovalSendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTalk(t, http.HandlerFunc(scriptedModel))
		c.Send(entity.Telling(talkID, ask{"mail Bob"}))
		expired := c.await(proposes).Proposal
		c.Skip(time.Hour + time.Minute)
		c.Send(entity.Telling(talkID, ask{"mail him now"}))
		open := c.await(proposes).Proposal
		if entity.Tell(t.Context(), c.Member(0), talkID, decide{expired, true}) == nil {
			t.Error("an expired proposal was approved")
		}
		c.Send(entity.Telling(talkID, decide{open, false}))
		const offer = "Here is a draft. Shall I send it?"
		c.wantLog("mail Bob", offer, "Not approved in time, so nothing was sent.",
			"mail him now", offer, "Declined, so nothing was sent.")
	})
}

func TestFailedModelEndsTheRound(t *testing.T) {
	for name, model := range map[string]http.HandlerFunc{
		"refusal":  func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "a secret", http.StatusUnauthorized) },
		"no end":   func(w http.ResponseWriter, _ *http.Request) { writeDelta(w, object{"content": "half"}, nil) },
		"no JSON":  func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "data: <html>\n\n") },
		"bad tool": func(w http.ResponseWriter, _ *http.Request) { writeProposal(w, "\a") }, // JSON has no \a
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTalk(t, model)
				c.Send(entity.Telling(talkID, ask{"hello"}))
				c.Skip(retryFor)
				c.wantLog("hello", failed)
			})
		})
	}
}

func TestUsersReachOnlyTheirOwnConversations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handler, _ := routes(t.Context(), newTalk(t, newOutside(t)).Member(0))
		request := func(secret, method, path, body string) *httptest.ResponseRecorder {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
			r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {rand.Text()}}
			if secret != "" {
				r.AddCookie(&http.Cookie{Name: cookie, Value: secret})
			}
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, r)
			return w
		}
		request("ann", http.MethodPost, "/conversations/1/ask", `{"Text": "private"}`)
		for _, path := range []string{"/conversations", "/conversations/1"} {
			for secret, want := range map[string]string{"ann": "200 true", "bob": "200 false", "": "401 false"} {
				w := request(secret, http.MethodGet, path, "")
				if got := fmt.Sprint(w.Code, strings.Contains(w.Body.String(), "private")); got != want {
					t.Errorf("%q gets %s: got %s, want %s", secret, path, got, want)
				}
			}
		}
	})
}

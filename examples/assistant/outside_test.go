package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// outside is the model and the mail service of the tests. It outlives the program, and records what it sees.
//
// The words of a question direct it. With "mail" it proposes an email. With "stall" its first answer
// hangs halfway, and with "mute" so does the confirmation of the email.
type outside struct {
	t     *testing.T
	hangs chan string // the API key of the member whose request hangs
	freed chan bool   // that request has ended
	seen  chan bool   // lets the next attempt after a "kill" finish

	mu       sync.Mutex
	member   string         // that has last called the model
	attempts map[string]int // by the subject of the answer
	posts    map[string]int // by the idempotency key
	emails   []string       // the text of each that was sent
}

func newOutside(t *testing.T) *outside {
	return &outside{
		t: t, hangs: make(chan string, 1), freed: make(chan bool, 1), seen: make(chan bool, 1),
		attempts: map[string]int{}, posts: map[string]int{},
	}
}

// The two halves of each answer, after its subject and the number of its attempt.
const firstHalf, secondHalf = "one <b>two</b> three", " four\n\ndata: five."

func (o *outside) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Text     string
		Messages []struct{ Role, Content string }
	}
	if json.NewDecoder(r.Body).Decode(&request) != nil {
		return // the program was killed
	}
	if r.URL.Path == "/mail" {
		if o.deliver(r.Header.Get("Idempotency-Key"), request.Text) && strings.Contains(request.Text, "mute") {
			o.hang(r)
		}
		return
	}

	past := request.Messages
	if past[0].Role != "user" || len(past) > remembered+3 {
		o.t.Errorf("the model got %v, want the last rounds", past)
	}
	subject := past[len(past)-1].Content
	if past[len(past)-1].Role == "tool" {
		subject = "sent " + strings.Fields(past[len(past)-3].Content)[0]
	}
	o.answer(w, r, subject)
}

func (o *outside) answer(w http.ResponseWriter, r *http.Request, subject string) {
	o.mu.Lock()
	o.member = strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	o.attempts[subject]++
	attempt := o.attempts[subject]
	o.mu.Unlock()
	say := func(text string) {
		for word := range strings.SplitAfterSeq(text, " ") {
			writeDelta(w, object{"content": word}, nil)
			<-time.After(5 * time.Millisecond)
		}
	}
	say(fmt.Sprintf("%s #%d: %s", subject, attempt, firstHalf))
	if strings.Contains(subject, "stall") && attempt == 1 {
		o.hang(r)
		return
	}
	if strings.Contains(subject, "kill") { // or the answer would be whole before the browser is back
		select {
		case <-o.seen:
		case <-r.Context().Done():
		}
	}
	say(secondHalf)
	if strings.Contains(subject, "mail") {
		writeProposal(w, subject)
		return
	}
	writeEnd(w, "stop")
}

func (o *outside) deliver(key, text string) (first bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.posts[key]++
	if o.posts[key] == 1 {
		o.emails = append(o.emails, text)
	}
	return o.posts[key] == 1
}

func (o *outside) hang(r *http.Request) {
	o.mu.Lock()
	member := o.member
	o.mu.Unlock()
	o.hangs <- member
	<-r.Context().Done()
	o.freed <- true
}

// lastAnswer returns the whole text of the last attempt at a subject.
func (o *outside) lastAnswer(subject string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return fmt.Sprintf("%s #%d: %s", subject, o.attempts[subject], firstHalf+secondHalf)
}

func (o *outside) wantEmails(want ...string) {
	o.t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.emails, want) {
		o.t.Errorf("got the emails %q, want %q", o.emails, want)
	}
}

func receive[T any](t *testing.T, from <-chan T, what string) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(time.Minute):
		t.Fatal("waited in vain for", what)
	}
	return value
}

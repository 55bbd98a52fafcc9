package main

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"
)

// scriptMissing lets a scripted server stand in for each service that has no URL, and says so.
func scriptMissing(s *services) (stop func()) {
	if s.modelURL != "" && s.mailURL != "" {
		return func() {}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /chat/completions", scriptedModel)
	mux.Handle("POST /mail", &scriptedMail{})
	server := httptest.NewServer(mux)
	if s.modelURL == "" {
		fmt.Println("no -url: the answers come from a scripted server, and not from a model")
		s.modelURL = server.URL
	}
	if s.mailURL == "" {
		fmt.Println("no -mail: emails are printed here, and not sent")
		s.mailURL = server.URL + "/mail"
	}
	return server.Close
}

const speech = `I am a script, so I have only one answer. Each of its words is durable before you see it.

Reload the page, and I go on where I was. Kill my process and start it again, and I begin this ` +
	`answer anew, in the same place. Press Stop, and the request to the model ends.

If you ask me to send an email, I wait for your approval, even through a deploy.`

func scriptedModel(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Messages []struct{ Role, Content string }
	}
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil || len(request.Messages) == 0 {
		http.Error(w, "send JSON with at least one message", http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	say := func(text string) {
		for word := range strings.SplitAfterSeq(text, " ") {
			select {
			case <-time.After(80 * time.Millisecond):
				writeDelta(w, object{"content": word}, nil)
			case <-r.Context().Done():
				return
			}
		}
	}
	switch last := request.Messages[len(request.Messages)-1]; {
	case last.Role == "tool":
		say(last.Content + " Is there anything else?")
	case strings.Contains(strings.ToLower(last.Content), "mail"):
		say("Here is a draft. Shall I send it?")
		writeProposal(w, "Hello Bob, shall we have lunch at noon?")
		return
	default:
		say(speech)
	}
	writeEnd(w, "stop")
}

// writeProposal ends an answer with a call of the tool. Its arguments come in pieces, as from a model.
func writeProposal(w http.ResponseWriter, text string) {
	for _, part := range []object{
		{"id": rand.Text(), "type": "function", "function": object{"name": "send_email"}},
		{"function": object{"arguments": `{"to": "bob@example.com", `}},
		{"function": object{"arguments": fmt.Sprintf(`"text": %q}`, text)}},
	} {
		part["index"] = 0
		writeDelta(w, object{"tool_calls": []object{part}}, nil)
	}
	writeEnd(w, "tool_calls")
}

func writeEnd(w http.ResponseWriter, reason string) {
	writeDelta(w, object{}, reason)
	fmt.Fprint(w, "data: [DONE]\n\n")
}

func writeDelta(w http.ResponseWriter, delta object, finishReason any) {
	event, _ := json.Marshal(object{"choices": []object{{"delta": delta, "finish_reason": finishReason}}})
	fmt.Fprintf(w, "data: %s\n\n", event)
	_ = http.NewResponseController(w).Flush() // the client has gone
}

// scriptedMail prints one email for each key. Unlike a real service, it forgets the keys at its end.
type scriptedMail struct{ keys sync.Map }

func (m *scriptedMail) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, "the email has broken off", http.StatusBadRequest)
		return
	}
	if _, seen := m.keys.LoadOrStore(r.Header.Get("Idempotency-Key"), true); !seen {
		fmt.Printf("email: %q\n", body)
	}
}

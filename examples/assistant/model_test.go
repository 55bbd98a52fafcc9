package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

const failed = "The model has failed. The server's log says why."

// playbook is a model that plays its answers in order, and repeats the last. It records the requests.
type playbook struct {
	t       *testing.T
	answers []http.HandlerFunc

	mu    sync.Mutex
	times []time.Time
	past  []string // of the last request: the role, the text and the ids of each message
}

func play(t *testing.T, answers ...http.HandlerFunc) *playbook {
	return &playbook{t: t, answers: answers}
}

func (p *playbook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Messages []struct {
			Role, Content string
			Calls         []struct{ ID string } `json:"tool_calls"`
			ResultOf      string                `json:"tool_call_id"`
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		p.t.Error(err)
	}
	var past []string
	for _, m := range request.Messages {
		ids := m.ResultOf
		for _, call := range m.Calls {
			ids += call.ID
		}
		past = append(past, fmt.Sprintf("%s(%s) %s", m.Role, ids, m.Content))
	}

	p.mu.Lock()
	answer := p.answers[min(len(p.times), len(p.answers)-1)]
	p.times = append(p.times, time.Now())
	p.past = past
	p.mu.Unlock()
	answer(w, r)
}

func (p *playbook) wantPast(want ...string) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Equal(p.past, want) {
		p.t.Errorf("the model got %q, want %q", p.past, want)
	}
}

// wantRequests checks the number of requests, and returns the time from the first to the last.
func (p *playbook) wantRequests(want int) time.Duration {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.times) != want {
		p.t.Fatalf("the model got %d requests, want %d", len(p.times), want)
	}
	return p.times[want-1].Sub(p.times[0])
}

// says returns an answer with a text, the parts of some calls, and the reason for its end.
func says(text, reason string, parts ...object) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `data: {"choices": []}`+"\n\n")
		writeDelta(w, object{"content": text}, nil)
		for _, part := range parts {
			writeDelta(w, object{"tool_calls": []object{part}}, nil)
		}
		writeEnd(w, reason)
	}
}

// begins returns the first part of a call.
func begins(index int, id, arguments string) object {
	return object{"index": index, "id": id, "function": object{"name": emailTool, "arguments": arguments}}
}

func goesOn(index int, arguments string) object {
	return object{"index": index, "function": object{"arguments": arguments}}
}

func thinksForEver(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestEarlyStopLeavesNoBlankMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		model := play(t, thinksForEver, says("Here.", "stop"))
		c := newTalk(t, model)
		c.Send(entity.Telling(talkID, ask{"think"}))
		<-time.After(10 * time.Second)
		c.Send(entity.Telling(talkID, stop{1}), entity.Telling(talkID, ask{"again"}))
		c.wantLog("think", "Stopped.", "again", "Here.")
		model.wantPast("user() think", "user() again")
	})
}

func TestModelGetsNoBlankMessageOfTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		model := play(t, says("\n", "stop"), says("Here.", "stop"))
		c := newTalk(t, model)
		c.Send(entity.Telling(talkID, ask{"hello"}))
		c.wantLog("hello", "\n")
		c.Send(entity.Telling(talkID, ask{"again"}))
		c.wantLog("hello", "\n", "again", "Here.")
		model.wantPast("user() hello", "user() again")
	})
}

func TestCutAnswerGetsANoteAndUsesNoTool(t *testing.T) {
	for reason, note := range map[string]string{
		"length":         "The answer is incomplete: it has reached the model's limit.",
		"content_filter": "The answer is incomplete: a content filter has ended it.",
		"fatigue":        `The answer may be incomplete: it has ended with "fatigue".`,
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				model := play(t, says("Take 2", reason, begins(0, "a", "{}")))
				c := newTalk(t, model)
				c.Send(entity.Telling(talkID, ask{"dose"}))
				c.wantLog("dose", "Take 2", note)
				model.wantRequests(1)
			})
		})
	}
}

func TestBrokenAnswerIsReplaced(t *testing.T) {
	for name, end := range map[string]string{
		"reason": `{"choices": [{"delta": {}, "finish_reason": "error"}]}`,
		"event":  `{"error": {"message": "gone"}, "choices": [{"finish_reason": "stop"}]}`,
		"no end": "[DONE]",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				breaks := func(w http.ResponseWriter, _ *http.Request) {
					writeDelta(w, object{"content": "Take 2"}, nil)
					fmt.Fprintf(w, "data: %s\n\n", end)
				}
				c := newTalk(t, play(t, breaks, says("Take 2.5 mg", "stop")))
				c.Send(entity.Telling(talkID, ask{"dose"}))
				c.wantLog("dose", "Take 2.5 mg")
			})
		})
	}
}

func TestRetryWaitsAsTheServerSays(t *testing.T) {
	inAMinute := func() string { return time.Now().Add(time.Minute).UTC().Format(http.TimeFormat) }
	for name, test := range map[string]struct {
		header      func() string
		least, most time.Duration
	}{
		"seconds":  {func() string { return "60" }, time.Minute, 70 * time.Second},
		"date":     {inAMinute, 59 * time.Second, 70 * time.Second}, // a date has whole seconds
		"nonsense": {func() string { return "soon" }, 0, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				busy := func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Retry-After", test.header())
					http.Error(w, `{"error": "busy"}`, http.StatusTooManyRequests)
				}
				model := play(t, busy, says("Here.", "stop"))
				c := newTalk(t, model)
				c.Send(entity.Telling(talkID, ask{"hello"}))
				<-time.After(30 * time.Second)
				c.wantLog("hello", "Here.")
				if pause := model.wantRequests(2); pause < test.least || pause > test.most {
					t.Errorf("got a pause of %v, want %v to %v", pause, test.least, test.most)
				}
			})
		})
	}
}

func TestNoRetryIfItCannotHelp(t *testing.T) {
	for status, retryAfter := range map[int]string{
		http.StatusUnauthorized:       "1",
		http.StatusServiceUnavailable: "99999999999999999999",
	} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				model := play(t, func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Retry-After", retryAfter)
					http.Error(w, `{"error": "no"}`, status)
				})
				c := newTalk(t, model)
				c.Send(entity.Telling(talkID, ask{"hello"}))
				c.Skip(retryFor)
				c.wantLog("hello", failed)
				model.wantRequests(1)
			})
		})
	}
}

func TestEachCallOfAnAnswerHasItsVerdict(t *testing.T) {
	const sent, declined = "The email was sent.", "Declined, so nothing was sent."
	for name, parts := range map[string][]object{
		"mixed": {
			begins(0, "a", `{"text": `), begins(1, "b", `{"text": `), goesOn(0, `"A"}`),
			begins(2, "c", `{"text": "C"}`), goesOn(1, `"B"}`),
		},
		"one index": {
			begins(0, "a", `{"text": "A"}`), begins(0, "b", `{"text": `), goesOn(0, `"B"}`),
			begins(0, "c", `{"text": "C"}`),
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				model := play(t, says("Shall I?", "tool_calls", parts...), says("Done.", "stop"))
				o := newOutside(t)
				mux := http.NewServeMux()
				mux.Handle("POST /v1/chat/completions", model)
				mux.Handle("POST /mail", o)
				c := newTalk(t, mux)

				c.Send(entity.Telling(talkID, ask{"mail"}))
				c.decideInTurn(true, true, false)
				c.wantLog("mail", "Shall I?", "Approved.", sent, "", "Approved.", sent, "", declined, "Done.")
				o.wantEmails("A", "B")
				model.wantRequests(2)
				model.wantPast("user() mail",
					"assistant(a) Shall I?", "tool(a) "+sent,
					"assistant(b) ", "tool(b) "+sent,
					"assistant(c) ", "tool(c) "+declined)
			})
		})
	}
}

func TestRoundEndsIfNoCallIsApproved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		model := play(t, says("Shall I?", "tool_calls", begins(0, "a", "{}"), begins(1, "b", "{}")))
		c := newTalk(t, model)
		c.Send(entity.Telling(talkID, ask{"mail"}))
		c.decideInTurn(false)
		c.States()
		c.Skip(time.Hour + time.Minute)
		c.wantLog("mail", "Shall I?", "Declined, so nothing was sent.",
			"", "Not approved in time, so nothing was sent.")
		model.wantRequests(1)
	})
}

// decideInTurn gives each verdict to the next proposal.
func (c talk) decideInTurn(approvals ...bool) {
	c.t.Helper()
	var last entity.Seq
	for _, approve := range approvals {
		last = c.await(func(c *Conversation) bool { return c.Proposal > last }).Proposal
		c.Send(entity.Telling(talkID, decide{last, approve}))
	}
}

func TestOnlySilenceEndsASlowAnswer(t *testing.T) {
	const pause = longestSilence - time.Minute
	synctest.Test(t, func(t *testing.T) {
		slow := func(w http.ResponseWriter, r *http.Request) {
			for word := range strings.SplitAfterSeq("Well then.", " ") {
				select {
				case <-time.After(pause):
					writeDelta(w, object{"content": word}, nil)
				case <-r.Context().Done():
					return
				}
			}
			writeEnd(w, "stop")
		}
		c := newTalk(t, play(t, slow, thinksForEver))
		c.Send(entity.Telling(talkID, ask{"slow"}))
		<-time.After(2 * pause)
		c.wantLog("slow", "Well then.")

		c.Send(entity.Telling(talkID, ask{"silent"}))
		<-time.After(longestSilence)
		c.wantLog("slow", "Well then.", "silent", failed)
	})
}

package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Conversation is the round that is under way, from a question to its answer. Between rounds it is zero.
type Conversation struct {
	Question entity.Seq // the message that has begun the round
	Call     string     // the id of the last call to the model
	Proposal entity.Seq // the message whose tool waits for the user
	Verdict  string     // on that proposal: "approved", "declined", or empty
	Queue    []toolCall // the further calls of the same answer, which are not proposed yet
	Acted    bool       // a call of that answer was approved, so the model is to hear the result
}

// Message is a row of a conversation's log, which is all that the page needs.
type Message struct {
	// Role is "user", "assistant" or "tool" in what the model reads. Only the page gets a "note",
	// and the pieces of a "draft". An empty piece begins a draft.
	Role, Text string
	Tool       toolCall  `json:",omitzero"` // what the assistant proposes, or the tool answers
	Deadline   time.Time `json:",omitzero"` // of a proposal
	EndsRound  bool
}

// blank reports whether a message has neither text nor a tool.
func (m Message) blank() bool {
	return strings.TrimSpace(m.Text) == "" && m.Tool == toolCall{}
}

//nolint:gochecknoglobals // a collection is only a name
var messages = entity.NewCollection[Conversation, entity.Seq, Message]("messages")

// ask begins a round.
type ask struct{ Text string }

func (a ask) Apply(t *entity.Turn, c *Conversation) error {
	switch {
	case strings.TrimSpace(a.Text) == "" || len(a.Text) > longestText:
		return fmt.Errorf("write a message of 1 to %d bytes", longestText)
	case c.Question != 0:
		return errors.New("wait for the answer, or stop it")
	case messages.Len(t) >= 2000:
		return errors.New("this conversation is full: begin a new one")
	}
	c.Question = entity.Append(t, messages, Message{Role: "user", Text: a.Text})
	if c.Question == 1 {
		user, id, _ := strings.Cut(t.ID(), "/")
		entity.Send(t, user, Topic{ID: id, Title: fmt.Sprintf("%.60s", a.Text)})
	}
	c.callModel(t)
	return nil
}

func (c *Conversation) callModel(t *entity.Turn) {
	entity.Call(t, completion{Conversation: t.ID()})
	c.Call = t.CallID()
}

func (c *Conversation) endRound(t *entity.Turn, last Message) {
	last.EndsRound = true
	entity.Append(t, messages, last)
	*c = Conversation{}
}

// breakOff ends a round whose answer is not whole. What the user has read stays, above a note.
func (c *Conversation) breakOff(t *entity.Turn, draft Message, note string) {
	if !draft.blank() {
		entity.Append(t, messages, draft)
	}
	c.endRound(t, Message{Role: "note", Text: note})
}

// piece is what the call reports while the model writes.
type piece struct{ Text string }

func (p piece) Apply(t *entity.Turn, _ *Conversation) error {
	if p.Text == "" {
		takeDraft(t) // that of an earlier attempt
	}
	entity.Append(t, messages, Message{Role: "draft", Text: p.Text})
	return nil
}

// takeDraft removes the pieces from the end of the log, and returns them as one message.
func takeDraft(t *entity.Turn) Message {
	answer := Message{Role: "assistant"}
	for n, m := range messages.Range(t, entity.Span[entity.Seq]{Backward: true}) {
		if m.Role != "draft" {
			break
		}
		answer.Text = m.Text + answer.Text
		messages.Delete(t, n)
	}
	return answer
}

// completion calls the model. The text of the answer comes in pieces, and its result is the rest.
type completion struct{ Conversation string }

// ending is how an answer has ended.
type ending struct {
	// The first tool that the model wants to use, if any. Stores have these three fields, and
	// sheaf.Open refuses a program that lacks them.
	ID, Name, Arguments string

	More []toolCall // the further ones, in the model's order
	Note string     // tells the user why the answer is not whole; empty if it is
}

func (completion) Done(t *entity.Turn, c *Conversation, end ending, err error) {
	answer := takeDraft(t)
	switch {
	case err != nil:
		t.Log().Error("the model has failed", "error", err) // which may quote a secret
		c.endRound(t, Message{Role: "note", Text: "The model has failed. The server's log says why."})
	case end.Note != "":
		c.breakOff(t, answer, end.Note)
	case end.Name == "":
		c.endRound(t, answer)
	default:
		c.Queue = append([]toolCall{{end.ID, end.Name, end.Arguments}}, end.More...)
		c.proposeNext(t, answer.Text)
	}
}

// stop names its round, so that a late request cannot stop the next one.
type stop struct{ Question entity.Seq }

func (s stop) Apply(t *entity.Turn, c *Conversation) error {
	if s.Question == c.Question && t.CancelCall(c.Call) {
		c.breakOff(t, takeDraft(t), "Stopped.")
	}
	return nil
}

// User has no state besides the topics of the user's conversations.
type User struct{}

// Topic names a conversation. As a command, it adds itself to the user's list.
type Topic struct{ ID, Title string }

//nolint:gochecknoglobals // a collection is only a name
var topics = entity.NewCollection[User, entity.Seq, Topic]("topics")

func (topic Topic) Apply(t *entity.Turn, _ *User) error {
	entity.Append(t, topics, topic)
	return nil
}

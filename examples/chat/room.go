package main

import (
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type kinds struct{ Room *Room }

// Room has no state besides its messages.
type Room struct{}

// Message is a row of a room's log.
type Message struct {
	From, Text string
	At         time.Time
}

//nolint:gochecknoglobals // a collection is only a name
var messages = entity.NewCollection[Room, entity.Seq, Message]("messages")

// kept is how many messages a room has at most. Even the longest then fit into one entity.
const kept = 50_000

type post struct{ From, Text string }

func (c post) Apply(t *entity.Turn, _ *Room) error {
	if err := c.validate(); err != nil {
		return err
	}
	n := entity.Append(t, messages, Message{c.From, c.Text, t.Now()})
	messages.Trim(t, n-kept+1)
	return nil
}

func (c post) validate() error {
	fits := func(text string, most int) bool {
		return strings.TrimSpace(text) != "" && utf8.RuneCountInString(text) <= most
	}
	if !fits(c.From, 40) || !fits(c.Text, 1000) {
		return errors.New("give a name of 1 to 40 characters, and a text of 1 to 1,000")
	}
	return nil
}

func newApp() sheaf.App[string, entity.Event, entity.State[kinds]] {
	return entity.NewApp[kinds]("chat", messages.Part(), entity.Applies[post]())
}

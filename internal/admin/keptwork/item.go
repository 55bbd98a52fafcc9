package keptwork

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/internal/partition/kept"
)

// Content returns the event of an item in JSON, or the bytes of a record that could not be decoded. Both are nil
// for a timer, a count, a truncated letter, and all but the first waiting events of a vnode.
func Content(x *kept.Item) (event json.RawMessage, data []byte) {
	var letter struct {
		Event json.RawMessage
		Data  []byte
	}
	_ = json.Unmarshal([]byte(x.Line), &letter) // only an empty line fails
	return letter.Event, letter.Data
}

// ParseID returns the selection of the item with an id. It also takes the item's [Mark].
func ParseID(text string) (s kept.Selection, isID bool) {
	text, _, _ = strings.Cut(text, "@")
	s.ID, isID = kept.ParseID(text)
	return s, isID && s.ID != kept.ID{} // that would select all
}

// SortOf returns the word for the sort of an item.
func SortOf(x *kept.Item) string {
	return [...]string{kept.Event: "event", kept.Timer: "timer", kept.Letter: "letter", kept.Count: "count"}[x.Sort]
}

// Mark returns what tells a letter from all others, for the idempotency key under which it is sent. Its position
// does not: the letters of an entity's timers have none. An imported store may use an id again, at a later time.
func Mark(x *kept.Item) string { return fmt.Sprintf("%v@%d", x.ID, x.Since) }

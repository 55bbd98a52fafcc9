package storetool

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/admin/keptwork"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
)

// keptItem is a waiting event or timer, a dead letter or a count of those, in the form that commands print.
type keptItem struct {
	Sort     string          `json:"sort"`
	Type     string          `json:"type,omitempty"`
	Key      *string         `json:"key,omitempty"` // as the flag --key takes it
	ID       string          `json:"id"`
	Origin   string          `json:"origin,omitempty"`
	Position uint64          `json:"position,omitempty"`
	Since    string          `json:"since"`
	Due      string          `json:"due,omitempty"`
	Lost     uint64          `json:"lost,omitempty"`   // the letters for which a count stands
	Event    json.RawMessage `json:"event,omitempty"`  // only the first waiting events of a vnode have it
	Data     []byte          `json:"data,omitempty"`   // of a record that could not be decoded
	Reason   string          `json:"reason,omitempty"` // empty for work that only waits behind other work

	line string
}

func newKeptItem(x *kept.Item, keyCodec string) keptItem {
	shown := keptItem{
		Sort: keptwork.SortOf(x), Type: display.Text(x.Type), ID: x.ID.String(),
		Origin: display.Text(x.Origin), Position: x.Position, Since: timeText(time.UnixMilli(x.Since)),
		Lost: x.Count, Reason: display.Text(x.Reason),
	}
	shown.line = shown.Sort
	if x.Type != "" {
		shown.line += " " + cli.Text(x.Type)
	}
	if x.HasKey {
		shown.Key = new(display.Key(keyCodec, []byte(x.Key)))
		shown.line += " for " + *shown.Key
	}
	if x.Sort == kept.Timer {
		shown.Due = timeText(time.UnixMilli(x.At))
	}
	shown.Event, shown.Data = keptwork.Content(x)

	shown.say("id", shown.ID)
	shown.say("from", x.Origin)
	shown.count("position", x.Position)
	shown.count("lost letters", x.Count)
	shown.say("due", shown.Due)
	shown.say("since", shown.Since)
	if shown.Event != nil {
		shown.line += ": " + cli.Lines(string(shown.Event))
	}
	if shown.Data != nil {
		shown.line += fmt.Sprintf(": %.200q", shown.Data)
	}
	shown.say("reason", x.Reason)
	return shown
}

// say adds a text of the user to the line, unless it is empty.
func (shown *keptItem) say(what, text string) { shown.line += detail(what, text) }

func (shown *keptItem) count(what string, n uint64) {
	if n != 0 {
		shown.say(what, strconv.FormatUint(n, 10))
	}
}

func (shown keptItem) String() string { return shown.line }

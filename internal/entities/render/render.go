// Package render shows stored states and commands as people write them, without the types of their app.
package render

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/history"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Renderer shows the values of one store. The zero Renderer knows no types.
type Renderer struct {
	legend   *codec.Legend
	speller  codec.Speller
	entities bool
	types    map[string]string // see [codec.CommandTypes]
}

// New returns the renderer for the shape of a store's states. The legend may be nil.
func New(shape string, legend *codec.Legend) Renderer {
	return Renderer{legend, codec.NewSpeller(shape), codec.HasEnvelope(shape), codec.CommandTypes(shape)}
}

// Stored returns a renderer that leaves UUIDs and addresses as bytes, as the JSON for programs has them.
func (r Renderer) Stored() Renderer {
	r.speller = codec.Speller{}
	return r
}

func (r Renderer) prepare(name string, encoded []byte) []byte {
	return r.legend.Expand(name, r.speller.Spell(name, encoded))
}

// Fields returns the command or the request of an item.
func (r Renderer) Fields(x *pending.Item) json.RawMessage {
	switch {
	case x.IsBare():
		return json.RawMessage("{}")
	case x.IsSkipped():
		return json.RawMessage(`{"Count":` + string(x.Body) + "}")
	case x.IsValue():
		named, _ := json.Marshal(struct{ Type string }{string(x.Body)}) // a text cannot fail
		return named
	case x.Head.Opaque || x.Head.JSON:
		return asBytes(x.Body) // only the program can read it
	}
	return r.body(x.Type(), x.Body)
}

// Result returns the result that a call or a step holds; nil for a step without one.
func (r Renderer) Result(x *pending.Item) json.RawMessage {
	if pending.IsStep(x.From) && x.Head.Result == "" {
		return nil
	}
	return r.body(pending.ResultOf+x.Type(), []byte(x.Head.Result))
}

func (r Renderer) body(name string, encoded []byte) json.RawMessage {
	text, err := codec.ToJSON(codec.WithoutZones(r.prepare(name, encoded)))
	if err != nil {
		return asBytes(encoded)
	}
	return text
}

func asBytes(body []byte) json.RawMessage { return fmt.Appendf(nil, `{"$hex":"%x"}`, body) }

// State decodes the state of a key for package json, with an entity's pending items and history.
func (r Renderer) State(key string, encoded []byte, pages rows.PageMap) (any, error) {
	reader, err := display.NewReader()
	if err != nil {
		return nil, err
	}
	state, err := reader.Read(r.prepare(codec.WholeValue, encoded))
	if err != nil || !r.entities {
		return state, err
	}
	r.ExpandHistory(state)
	r.CountRows(state)
	all, err := allPending(key, encoded, pages)
	if err != nil {
		return nil, err
	}
	items := scan.Items(key, all)
	envelope, _ := state.(map[string]any)
	var shown []any
	for i := range items {
		shown = append(shown, r.itemFields(&items[i]))
	}
	if shown != nil {
		envelope[pendingField] = shown
	}
	return state, nil
}

// itemFields returns those of an item, with texts in place of its bytes and its milliseconds.
func (r Renderer) itemFields(x *pending.Item) map[string]any {
	fields := map[string]any{"Sort": x.Sort(), "Body": r.Fields(x)}
	setText(fields, "Name", x.Name)
	setText(fields, "To", x.To)
	setText(fields, "Call", x.Call)
	setText(fields, "From", x.From)
	setText(fields, "Fault", x.Fault)
	if x.Timer != 0 {
		fields["Timer"] = x.Timer
	}
	if x.Repeats != 0 {
		fields["Repeats"] = x.Repeats
	}
	if x.At > 0 && work.PlaceOf(&x.Stored) != work.Behind && x.Sort() != pending.Call && x.Link() == "" {
		fields["At"] = timeText(x.At)
	}
	if x.Since != 0 {
		fields["Since"] = timeText(x.Since)
	}
	if x.Sort() == pending.Schedule {
		setText(fields, "Schedule", x.Head.Recurrence().String())
	}
	if x.InHold() || x.From == pending.Waiter {
		expandHold(fields, x)
	}
	expandTransaction(fields, x)
	if x.Head.Form == pending.Result {
		if result := r.Result(x); result != nil {
			fields["Result"] = result
		}
	}
	if x.Head.Failure != nil {
		setText(fields, "Error", x.Head.Failure.Text)
	}
	progress := pending.ParseProgress(x.Head.Progress)
	if progress.Tries > 0 {
		fields["Tries"] = progress.Tries
	}
	if progress.Failure != nil {
		setText(fields, "LastError", progress.Failure.Text)
	}
	setText(fields, "Presence", pending.ParseGuest(x.Head.Guest).ID)
	setText(fields, "CallID", x.Head.ID)
	setText(fields, "Trace", hex.EncodeToString([]byte(x.Head.Trace.TraceID())))
	return fields
}

// expandHold replaces the fields that have another meaning in an item of a hold, or a postponed one.
func expandHold(fields map[string]any, x *pending.Item) {
	delete(fields, "From")
	setText(fields, "From", x.Sender())
	if x.Fault == "" {
		delete(fields, "At") // it only orders the items, or times a warning
	}
	w := x.Wait()
	if pending.IsStep(x.From) {
		fields["Running"] = x.From == pending.RunningStep
		if w.Until != 0 {
			fields["Until"] = timeText(w.Until)
		}
	}
	if x.From == pending.Waiter {
		fields["Until"] = timeText(w.Course.Deadline)
		setText(fields, "Line", w.Course.Line)
	}
	if w.Course.Parts > 0 {
		fields["Part"] = w.Course.Parts + 1
	}
	if w.Flags&pending.Returned != 0 {
		fields["Returned"] = true
	}
	if w.Interruption != nil {
		setText(fields, "Interruption", w.Interruption.Text)
	}
}

// expandTransaction adds what an item is to a transaction.
func expandTransaction(fields map[string]any, x *pending.Item) {
	setText(fields, "Role", string(x.Role()))
	setText(fields, "Root", x.Root())
	setText(fields, "Transaction", x.Transaction().Command)
	if x.From == pending.Holder {
		setText(fields, "Retreats", x.Wait().Retreat.String())
	}
}

// ExpandHistory replaces the bytes of an entity's history by its lines, in a state that a
// [display.Reader] has decoded.
func (r Renderer) ExpandHistory(state any) {
	envelope, _ := state.(map[string]any)
	log, has := envelope["History"].([]byte)
	if !has || !r.entities {
		return
	}
	lines := []any{}
	for _, x := range new(history.Log(log)).Lines() {
		line := map[string]any{"At": timeText(x.At), "Kind": x.Kind.String()}
		setText(line, "Name", x.Name)
		setText(line, "Sender", x.Sender)
		setText(line, "Step", x.Step)
		setText(line, "Trace", x.TraceID())
		setText(line, "Error", x.Failure)
		setText(line, "User", x.User)
		setText(line, "To", x.To)
		if x.Took > 0 {
			line["Took"] = (time.Duration(x.Took) * time.Millisecond).String()
		}
		lines = append(lines, line)
	}
	envelope["History"] = lines
}

func setText(fields map[string]any, name, text string) {
	if text != "" {
		fields[name] = display.Text(text)
	}
}

func timeText(milli int64) string { return time.UnixMilli(milli).UTC().Format(time.RFC3339Nano) }

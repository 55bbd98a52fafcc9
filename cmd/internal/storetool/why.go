package storetool

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
)

const aboutWhy = `Lists what is stuck in a running app of entities. With a key such as Order/17, or a bare id,
it says what that entity waits for, and shows its steps, pending items, history and state.
For an entity that a command holds, it follows the command's steps through the entities that they wait for.
For one that a transaction holds, it follows the draft to its root, and on to what that waits for.
URL is the address of the dashboard of any member. That member must set monitor.Options.States.`

func why(args []string, s cli.Streams) error {
	c := newCommand("why URL [KEY]", aboutWhy, s)
	kind := c.String("kind", "", "list all entities of this `kind`, such as Order")
	operands, err := cli.ParseAll(c.FlagSet, args, c.Out)
	if err != nil {
		return err
	}
	if len(operands) == 0 || len(operands) > 2 || len(operands) == 2 && *kind != "" {
		return cli.WrongFlags(c.FlagSet, errors.New("want the URL of a monitor, and at most one key or --kind"))
	}
	at, err := c.monitorURL(operands[0])
	switch {
	case err != nil:
		return err
	case *kind != "":
		return c.listKind(at, *kind)
	case len(operands) == 2:
		return c.explainID(at, operands[1])
	}
	stuck, err := askMonitor[explain.Stuck](at, "stuck", nil)
	if err != nil {
		return err
	}
	return report(c, stuck, stuckText(stuck))
}

func (c *command) explainID(at *url.URL, id string) error {
	found, err := askMonitor[explain.List](at, "entities", url.Values{"id": {id}})
	if err != nil {
		return err
	}
	if len(found.Entities) == 0 {
		return fmt.Errorf("no entity has the key or id %q", id)
	}
	for _, each := range found.Entities {
		e, err := askMonitor[explain.Entity](at, "entity", url.Values{"key": {each.Key}})
		if err != nil {
			return err
		}
		if err := report(c, e, entityText(&e)); err != nil {
			return err
		}
	}
	return nil
}

func (c *command) listKind(at *url.URL, kind string) error {
	for after := "0"; after != ""; {
		page, err := askMonitor[explain.List](at, "entities", url.Values{"kind": {kind}, "after": {after}})
		if err != nil {
			return err
		}
		for _, e := range page.Entities {
			if err := report(c, e, summaryText(e)); err != nil {
				return err
			}
		}
		after = page.Next
	}
	return nil
}

// askMonitor returns the body of a route.
func askMonitor[T any](monitor *url.URL, route string, query url.Values) (result T, _ error) {
	at := monitor.JoinPath(route)
	at.RawQuery = query.Encode()
	status, body, err := fetch(at)
	if err != nil {
		return result, fmt.Errorf("ask %s: %w", monitor.Redacted(), err)
	}
	if status == http.StatusOK && json.Unmarshal(body, &result) == nil {
		return result, nil
	}
	var failure struct{ Error string }
	_ = json.Unmarshal(body, &failure) // or else it is no monitor that knows the route
	unknown := fmt.Sprintf("status %d: give the URL of the monitor, such as HOST/sheaf/", status)
	return result, fmt.Errorf("ask %s: %s", monitor.Redacted(), cmp.Or(failure.Error, unknown))
}

// rows is a text for a terminal, whatever a server has sent.
type rows []string

func (r *rows) add(format string, args ...any) {
	*r = append(*r, strings.TrimRight(explain.Visible(fmt.Sprintf(format, args...)), " "))
}

// section begins a part that has some rows.
func (r *rows) section(title string, size int) {
	if size > 0 {
		*r = append(*r, "", title)
	}
}

func (r *rows) addWaiters(all []explain.Waiter) {
	for _, w := range all {
		who := w.Key + labelled("from", w.From)
		r.add("  %s, for %s: %s", who, explain.Roughly(w.Age), strings.TrimSpace(w.Why+" "+w.Next))
	}
}

// addItem adds the first row of an item, with further parts before its fields.
func (r *rows) addItem(x *explain.Item, more string) {
	if x.CallID != x.ID {
		more = labelled("call id", x.CallID) + more
	}
	if !x.Until.IsZero() {
		more += labelled("until", timeText(x.Until))
	}
	r.add("  %s %s, id %s: %s", x.Sort, x.Type, x.ID+labelled("from", x.From)+labelled("to", x.To)+more, x.Fields)
}

func (r *rows) addHold(h *explain.Hold) {
	if h.Holder != nil {
		r.section("held by", 1)
		r.addHoldItems([]explain.Item{*h.Holder}, 1)
	}
	r.section("held for transactions by", len(h.Drafts))
	r.addHoldItems(h.Drafts, len(h.Drafts))
	r.section(fmt.Sprintf("its steps: %d, of which %d running", h.StepCount, h.Running), h.StepCount)
	r.addHoldItems(h.Steps, h.StepCount)
	r.section(fmt.Sprintf("queued: %d", h.Queued), h.Queued)
	r.addHoldItems(h.Queue, h.Queued)
}

// addHoldItems adds the first of a number of items.
func (r *rows) addHoldItems(first []explain.Item, count int) {
	for i := range first {
		x := &first[i]
		r.addItem(x, labelled("since", timeText(x.Since)))
		status := strings.TrimSpace(x.Why + " " + x.Next)
		if x.Result != nil {
			status += " Result: " + string(x.Result)
		}
		if status != "" {
			r.add("    %s", status)
		}
	}
	if more := count - len(first); more > 0 {
		r.add("  and %d more", more)
	}
}

func stuckText(stuck explain.Stuck) string {
	var text rows
	for _, g := range stuck.Groups {
		text.add("%s %s: %d stuck", g.Sort, g.Type, g.Count)
		text.addWaiters(g.Oldest)
	}
	return cmp.Or(strings.Join(text, "\n"), "nothing is stuck")
}

func summaryText(e explain.Summary) string {
	return explain.Visible(fmt.Sprintf("%s is %s. %v", e.Key, e.Status, e))
}

func entityText(e *explain.Entity) string {
	text := rows{summaryText(e.Summary)}
	for _, note := range e.Notes {
		text.add("%s", note)
	}
	text.section("steps"+explain.Visible(labelled("as a child of", e.Parent)), len(e.Steps))
	for _, x := range e.Steps {
		times := ""
		for _, span := range x.Spans {
			times += ", from " + timeText(span.From) + " for " + explain.Roughly(cmp.Or(span.To, e.At).Sub(span.From))
		}
		text.add("  %-9s %s%s", x.Status, x.Name, times+labelled("saga", x.Child)+labelled("error", x.Failure))
	}
	if e.Hold != nil {
		text.addHold(e.Hold)
	}
	text.section("pending", len(e.Pending))
	for i := range e.Pending {
		text.addItem(&e.Pending[i], "")
		text.add("    %s", strings.TrimSpace(e.Pending[i].Why+" "+e.Pending[i].Next))
	}
	text.section("its commands that wait in other entities", len(e.Sent))
	text.addWaiters(e.Sent)
	text.section("history", 1)
	for _, x := range e.History {
		text.add("  %s %s %s%s", timeText(x.At), x.Kind, x.Name, detailsOf(&x))
	}
	if e.NoHistory != "" {
		text.add("  %s", e.NoHistory)
	}
	text.section("state", 1)
	text.add("  %s", cmp.Or(string(e.State), "none"))
	return strings.Join(text, "\n")
}

// detailsOf returns the rest of a line of a history. The error is last, since it may have any text.
func detailsOf(x *explain.Turn) string {
	details := labelled("from", x.Sender) + labelled("at step", x.Step) + labelled("trace", x.Trace)
	details += labelled("user", x.User) + labelled("to", x.To)
	if x.Took > 0 {
		details += labelled("took", x.Took.String())
	}
	return details + labelled("error", x.Failure)
}

// labelled returns a further part of a row; nothing for an empty text.
func labelled(label, text string) string {
	if text == "" {
		return ""
	}
	return ", " + label + " " + text
}

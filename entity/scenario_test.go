//go:build slow

package entity

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// TestScenarios runs the files in testdata/scenarios, whose README.md explains them.
func TestScenarios(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata/scenarios", func(t *testing.T, path string) {
		if !strings.HasSuffix(path, ".md") {
			datadriven.RunTest(t, path, newScenario(t).obey)
		}
	})
}

// scenario runs the directives of one file.
type scenario struct {
	*world[accounts]

	wakeups map[string]int64
	out     strings.Builder // of the present directive
}

func newScenario(t *testing.T) *scenario {
	app := NewApp[accounts]("bank", accountParts()...)
	s := &scenario{world: newWorld(t, &app, 0), wakeups: map[string]int64{}}
	s.host.settings.ShelfSize = work.ShelfSize
	s.afterTurn = func(ended turnEnd) {
		s.noteWakeup(ended)
		s.printTurn(ended)
	}
	return s
}

func (s *scenario) obey(t *testing.T, d *datadriven.TestData) string {
	s.out.Reset()
	word := func(i int) string { return d.CmdArgs[i].Key }
	switch d.Cmd {
	case "tell":
		s.tell(t, d, Key[Account](word(0)), word(1))
	case "deliver":
		s.deliver(len(s.mail))
	case "wake":
		s.wakeAll()
	case "wait":
		duration, err := time.ParseDuration(word(0))
		succeeds(t, err)
		s.now = s.now.Add(duration)
		s.wakeAll()
	case "answer":
		s.answer(t, Key[Account](word(0)), d.CmdArgs[1])
	case "drop":
		order := pending.Head{Form: pending.Drop, Failure: &errkind.Error{Text: "dropped"}}
		s.give("operator", Event{Key[Account](word(0)), &encoded{Head: order, name: word(1)}})
	case "shelves":
		d.ScanArgs(t, "size", &s.host.settings.ShelfSize)
	default:
		d.Fatalf(t, "there is no directive %q", d.Cmd)
	}
	return cmp.Or(s.out.String(), "nothing happens")
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tell gives an entity a command from a producer.
func (s *scenario) tell(t *testing.T, d *datadriven.TestData, key, command string) {
	producer, fields := "shop", map[string]any{}
	for _, arg := range d.CmdArgs[2:] {
		value := arg.SingleVal(t)
		switch n, err := strconv.Atoi(value); {
		case arg.Key == "by":
			producer = value
		case err == nil:
			fields[arg.Key] = n
		default:
			fields[arg.Key] = value
		}
	}
	line, err := json.Marshal(map[string]any{"Entity": key, "Command": command, "Fields": fields})
	succeeds(t, err)
	var e Event
	succeeds(t, e.UnmarshalJSON(line))
	s.give(producer, e)
}

// answer ends the first open call of an entity with some cents.
func (s *scenario) answer(t *testing.T, key string, cents datadriven.CmdArg) {
	var result int
	cents.Scan(t, 0, &result)
	body, err := cbor.Marshal(result)
	succeeds(t, err)
	call := work.Of(s.states[key].Pending).Find((*work.Item).IsOpenCall, work.Steps, work.Calls)
	s.give("coordinator", Event{key, &encoded{Head: pending.Head{Form: pending.Result}, name: call.CallID(), body: body}})
}

// wakeAll gives each entity its wake-ups, for as long as one is due.
func (s *scenario) wakeAll() {
	const mostWakeups = 100
	for _, key := range slices.Sorted(maps.Keys(s.wakeups)) {
		for n := 0; s.wakeups[key] != 0 && s.wakeups[key] <= s.now.UnixMilli(); n++ {
			if n == mostWakeups {
				s.t.Fatalf("%s wakes without end", key)
			}
			s.giveWakeup(key)
		}
	}
}

// noteWakeup keeps the one that a turn has set, which only a vnode can read.
func (s *scenario) noteWakeup(ended turnEnd) {
	if at := reflect.ValueOf(ended.turn).Elem().FieldByName("wake").Int(); at != 0 {
		s.wakeups[ended.key] = at
	} else if state := s.states[ended.key]; state == nil || state.Pending.IsZero() {
		delete(s.wakeups, ended.key)
	}
}

// printTurn prints what has brought a turn about, and all that it leaves.
func (s *scenario) printTurn(ended turnEnd) {
	occasion := "wakes"
	if ended.event != nil {
		occasion = "gets " + s.describeEvent(*ended.event)
	}
	fmt.Fprintf(&s.out, "%s %s\n", ID(ended.key), occasion)
	if ended.rejected != nil {
		s.printLine("fails", describeError(ended.rejected))
	}
	if state := s.states[ended.key]; state != nil {
		s.printState(ended.key, state)
	}
	for _, sent := range s.staged {
		s.printLine("sends", ID(sent.key)+": "+s.describeEvent(sent))
	}
}

func (s *scenario) printLine(label, text string) { fmt.Fprintf(&s.out, "  %-10s%s\n", label, text) }

func (s *scenario) printState(key string, state *State[accounts]) {
	if account := state.Of.Account; account != nil {
		s.printLine("cents", strconv.Itoa(account.Cents))
	}
	inState, whole := work.Of(state.Pending), work.Of(s.unfolded(key))
	for x := range whole.All() {
		text := s.describeItem(x)
		if inState.At(x.Ref()) == nil {
			text += ", as a row"
		}
		s.printLine(strings.ToUpper(x.Place().String()), text)
	}
	for _, draft := range whole.Drafts() {
		s.printLine("DRAFT", "of "+draft.Transaction.Command+" in "+ID(draft.Transaction.Root))
	}
	if whole.IsAstir() && len(whole.In(work.Woken)) == 0 {
		s.printLine("REVIEW", "due at once")
	}
}

func (s *scenario) describeItem(x *work.Item) string {
	words := []string{describeCommand(x.Name(), x.Body())}
	switch {
	case x.IsStep() && x.IsRequest():
		words = append(words, "asked of "+ID(x.To()))
	case x.IsStep() && x.IsOpenCall():
		words = append(words, "running")
	case x.IsStep() && x.Name() != pending.SleepName:
		words = append(words, "ended")
	case x.IsInLine() && x.CallID() != "":
		words = append(words, "with its outcome")
	case x.IsInLine():
		words = append(words, "in the line of "+describeSender(x.Line()))
	}
	if x.IsTimer() || x.HasFault() {
		words[0] = "#" + x.ID() + " " + words[0]
	}
	if x.HasFault() {
		words = append(words, "with a fault")
	}
	if x.Place().IsTimed() {
		words = append(words, s.describeDue(x.Due()))
	}
	return strings.Join(words, ", ")
}

func (s *scenario) describeDue(at int64) string {
	if left := time.UnixMilli(at).Sub(s.now); left > 0 {
		return "due in " + left.String()
	}
	return "due"
}

func describeSender(sender string) string {
	if isEntity(sender) {
		return ID(sender)
	}
	return strings.TrimPrefix(sender, work.InputPrefix)
}

func (s *scenario) describeEvent(e Event) string {
	c, _ := e.payload.(*encoded)
	switch {
	case c.Form == pending.StepEnd && c.Failure != nil:
		return "the refusal of a step"
	case c.Form == pending.StepEnd:
		return "the success of a step"
	case c.Form == pending.Probe:
		return "a probe"
	case c.Form == pending.Withdraw:
		return "the withdrawal of a step"
	case c.Form == pending.Land:
		return "the order to land"
	case c.Form == pending.Release:
		return "the release of a draft"
	case c.Form.EndsCall():
		return "the outcome of a call"
	case c.Form.IsOrder():
		return "an order for #" + c.name
	case c.JSON:
		var fields map[string]any
		succeeds(s.t, json.Unmarshal(c.body, &fields))
		return describeFields(c.name, fields)
	case c.Step != 0:
		return describeCommand(c.name, c.body) + ", as a step"
	}
	return describeCommand(c.name, c.body)
}

func describeCommand(name string, body []byte) string {
	var fields map[string]any
	_ = cbor.Unmarshal(body, &fields) // the body of a sleep has none
	return describeFields(name, fields)
}

func describeFields(name string, fields map[string]any) string {
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		name += fmt.Sprintf(" %s=%v", field, fields[field])
	}
	return name
}

// describeError leaves out the stack of a panic.
func describeError(err error) string {
	switch {
	case isFault(err):
		return "with a fault"
	case errors.Is(err, ErrBusy):
		return "as busy"
	}
	return "with a refusal: " + err.Error()
}

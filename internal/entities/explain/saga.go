package explain

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/history"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// sagaState has some of the stored fields of saga.State, which documents them.
type sagaState struct {
	Status  string
	Steps   []stepState
	Failure string
	Private struct {
		Children []sagaLink
		Parent   *sagaLink
	}
}

type stepState struct {
	Name, Sort, Status, Failure string
	Signalled, Permanent        bool
	Until                       time.Time
}

type sagaLink struct{ Key, Step string }

// Stored words of package saga.
const (
	running   = "running"
	done      = "done"
	skipped   = "skipped"
	undoing   = "undoing"
	undone    = "undone"
	abandoned = "abandoned"
	waitSort  = "wait"
	sleepSort = "sleep"
)

// current returns the index of the step that runs or is being undone; -1 if there is none.
func (s *sagaState) current() int {
	return slices.IndexFunc(s.Steps, func(x stepState) bool { return x.Status == running || x.Status == undoing })
}

// status tells a saga that stands in part from those that are wholly done or undone.
func (s *sagaState) status() string {
	if s.current() < 0 && slices.ContainsFunc(s.Steps, func(x stepState) bool { return x.Status == abandoned }) {
		return abandoned
	}
	return s.Status
}

// committed reports whether the saga has passed a point of no return.
func (s *sagaState) committed() bool {
	passed := func(x stepState) bool { return x.Permanent && (x.Status == done || x.Status == abandoned) }
	return slices.ContainsFunc(s.Steps, passed)
}

// Step is a step of a saga.
type Step struct {
	Name, Sort, Status string
	Failure            string `json:",omitempty"`
	Child              string `json:",omitempty"` // the key of the saga that it runs
	Spans              []Span `json:",omitempty"` // as far as they are known
}

// Span is a time in which a saga was at a step. It comes back to a step to undo it.
type Span struct {
	From time.Time
	To   time.Time `json:",omitzero"` // zero while it lasts
}

func (s *State) explainSaga(e *Entity) {
	saga := &s.saga
	e.Status = Visible(saga.status())
	e.Steps = s.steps()
	if !saga.committed() { // or else it refuses a cancel, also in a sleep
		e.Offers = s.sagaOffers()
	}
	if parent := saga.Private.Parent; parent != nil {
		e.Parent = KeyText(parent.Key)
	}
	i := saga.current()
	if i < 0 {
		s.explainEnd(e)
		return
	}

	step := &e.Steps[i]
	var began time.Time
	if n := len(step.Spans); n > 0 {
		began = step.Spans[n-1].From
	} else if len(e.Sent) > 0 {
		began = e.At.Add(-e.Sent[0].Age)
	}
	switch {
	case step.Status == undoing:
		e.Doing = "Undoing " + step.Name + e.since(began)
	case step.Sort == waitSort && !saga.Steps[i].Signalled:
		e.Doing = "Waiting for the signal " + step.Name + e.since(began)
	case step.Sort == sleepSort:
		e.Doing = "Sleeping at " + step.Name + " until " + saga.Steps[i].Until.UTC().Format(time.RFC3339) + "."
	default:
		e.Doing = "Running " + step.Name + e.since(began)
	}
	switch left, has := e.onlyTimer(); {
	case !has:
	case step.Sort == sleepSort:
		e.Next = "It continues in " + Roughly(left) + "."
	default:
		e.Next = "It times out in " + Roughly(left) + "."
	}
	if step.Child != "" && e.Next == "" {
		e.Next = "It waits for the saga " + step.Child + "."
	}
	if saga.Failure != "" {
		e.Notes = append(e.Notes, sentence("The saga is being undone: "+Visible(saga.Failure)))
	}
}

func (s *State) explainEnd(e *Entity) {
	e.Doing = "All steps are done."
	if slices.ContainsFunc(e.Steps, func(x Step) bool { return x.Status == skipped }) {
		e.Doing = "All steps are done or skipped."
	}
	if s.saga.Status == undone {
		e.Doing = sentence("The saga was undone: " + Visible(s.saga.Failure))
	}
	for _, x := range e.Steps {
		if x.Status == abandoned {
			e.Doing = "The saga has ended, but an operator has abandoned the step " + x.Name + "."
		}
	}
	if left, has := e.onlyTimer(); has {
		e.Next = "It is removed in " + Roughly(left) + "."
	}
}

// onlyTimer returns the time until the next timer, if the entity waits for nothing else.
func (e *Entity) onlyTimer() (left time.Duration, has bool) {
	if len(e.Sent) > 0 || len(e.Pending) == 0 || e.Pending[0].Sort != pending.Timer {
		return 0, false
	}
	return e.Pending[0].attempts.Next, true
}

func (s *State) steps() []Step {
	lines := s.history.Lines()
	all := make([]Step, len(s.saga.Steps))
	for i, x := range s.saga.Steps {
		all[i] = Step{
			Name: Visible(x.Name), Sort: Visible(x.Sort), Status: Visible(x.Status),
			Failure: Visible(x.Failure), Spans: spansOf(x.Name, lines),
		}
		for _, child := range s.saga.Private.Children {
			if child.Step == x.Name {
				all[i].Child = KeyText(child.Key)
			}
		}
	}
	if i := s.saga.current(); i >= 0 {
		s.openSpan(&all[i], lines)
	}
	return all
}

// spansOf finds a step in a history. A line names the step at the start of its turn, so the turn
// before the first such line has begun the step, and the last has ended it.
func spansOf(step string, lines []history.Line) (all []Span) {
	for i, x := range lines {
		if x.Step != step {
			continue
		}
		if i == 0 || lines[i-1].Step != step {
			all = append(all, Span{From: timeOf(lines[max(i-1, 0)].At)})
		}
		all[len(all)-1].To = timeOf(x.At)
	}
	return all
}

// openSpan gives the current step the span that lasts, if its start is known.
func (s *State) openSpan(step *Step, lines []history.Line) {
	var from time.Time
	if n := len(lines); n > 0 && lines[n-1].Step == step.Name {
		last := len(step.Spans) - 1
		from = step.Spans[last].From
		step.Spans = step.Spans[:last]
	} else if n > 0 {
		from = timeOf(lines[n-1].At)
	}

	// A call knows its start even without a history. If that is later, it undoes what the step did before.
	if i := slices.IndexFunc(s.Items, func(x pending.Item) bool { return x.Call != "" }); i >= 0 {
		made := timeOf(s.Items[i].Since)
		if step.Status == undoing && !from.IsZero() && from.Before(made) {
			step.Spans = append(step.Spans, Span{from, made})
		}
		from = made
	}
	if !from.IsZero() {
		step.Spans = append(step.Spans, Span{From: from})
	}
}

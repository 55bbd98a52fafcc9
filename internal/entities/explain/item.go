package explain

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// Item is a call, a timer, a schedule, a waiting command, or a part of a [Hold].
type Item struct {
	Sort      pending.Sort
	Type, ID  string
	CallID    string    `json:",omitempty"` // as the other service gets it
	From, To  string    `json:",omitempty"` // unless it is the entity itself
	Since     time.Time `json:",omitzero"`
	Stuck     bool      `json:",omitempty"`
	Why, Next string    `json:",omitempty"`
	Fields    json.RawMessage
	Offers    []Offer `json:",omitempty"`

	Result       json.RawMessage `json:",omitempty"` // of a step, or the value that is remembered
	Until        time.Time       `json:",omitzero"`  // when a step has ended, or a sleep or an Until will
	Interruption string          `json:",omitempty"` // why a holder was interrupted
	Returned     bool            `json:",omitempty"` // the method of a holder has, and only steps are left

	Part uint64 `json:",omitempty"` // the number of a later part, from 2
	Line string `json:",omitempty"` // of the Until that has postponed it

	Role pending.Role `json:",omitempty"` // in a transaction
	Root string       `json:",omitempty"` // the key of the entity that decides that

	stored   *pending.Item
	attempts Attempts
}

// LongWait is the time from which a call counts as stuck that only waits for the limits of its type.
const LongWait = time.Minute

// IsStuck reports whether something of some age needs a look.
func (a *Attempts) IsStuck(age time.Duration) bool {
	return a.Error != "" || a.Aside || a.Paused != "" && !a.Running || a.Queued && age >= LongWait
}

const mostItems = 100

// items returns the first items outside a hold: those that are stuck, then other work, then postponed
// commands, then timers, then presences, each the oldest first.
func (s *State) items(now time.Time, live *Answer) []Item {
	var all []Item
	for i := range s.Items {
		if x := &s.Items[i]; !x.InHold() {
			all = append(all, s.item(x, now, live))
		}
	}
	slices.SortStableFunc(all, func(a, b Item) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), a.Since.Compare(b.Since))
	})
	all = all[:min(len(all), mostItems)]
	for i := range all {
		s.describe(&all[i], now)
	}
	return all
}

// item returns enough of an item to rank it. [State.describe] adds the rest.
func (s *State) item(x *pending.Item, now time.Time, live *Answer) Item {
	a := s.attemptsOf(x, now, live)
	return Item{stored: x, attempts: a, Since: timeOf(x.Since), Stuck: a.IsStuck(now.Sub(x.Began()))}
}

// timerRank is the last one, but for that of presences.
const timerRank = 3

func (x *Item) rank() int {
	switch {
	case x.Stuck:
		return 0
	case x.stored.Sort() == pending.Postponed:
		return 2
	case x.stored.Sort() == pending.Presence:
		return timerRank + 1
	case !x.Since.IsZero():
		return 1
	}
	return timerRank
}

// attemptsOf prefers what the coordinator knows to what it has last stored.
func (s *State) attemptsOf(x *pending.Item, now time.Time, live *Answer) Attempts {
	if x.Sort() != pending.Call {
		return Attempts{Error: Visible(x.Fault), Next: timeOf(x.At).Sub(now)}
	}
	if a, known := live.Calls[x.Call]; known {
		return a
	}
	p := pending.ParseProgress(x.Head.Progress)
	a := Attempts{Count: p.Tries, Next: max(p.Next().Sub(now), 0), Aside: p.Aside}
	a.Paused = Visible(s.app.steering.Paused(x.Type()))
	if p.Failure != nil {
		a.Error = Visible(p.Failure.Text)
	}
	return a
}

func (s *State) describe(shown *Item, now time.Time) {
	x := shown.stored
	shown.Sort = x.Sort()
	shown.Type = Visible(x.Type())
	shown.ID = Visible(x.ID())
	shown.CallID = Visible(cmp.Or(x.Head.ID, x.Call))
	shown.Fields = s.app.values.Fields(x)
	if x.Call == "" && x.Sender() != s.key {
		shown.From = senderText(x.Sender())
	}
	if x.Call == "" && x.To != s.key {
		shown.To = senderText(x.To)
	}
	shown.Why = shown.attempts.Past()
	shown.Next = shown.future(now)
	if x.InHold() {
		s.describeInHold(shown, now)
	} else if s.hold.delays(x) && (shown.Sort == pending.Waiting || shown.attempts.Next < time.Second) {
		shown.Next = "It waits for the end of " + s.hold.name() + "."
	}
	s.describeRole(shown)
	s.describeCourse(shown, now)

	ordered := func(o steer.Order) bool { return o.Key == s.key && o.Item == x.ID() && o.Verb != steer.Accept }
	if slices.ContainsFunc(s.app.steering.Orders, ordered) {
		shown.Next = "An operator has asked to end it."
		return
	}
	shown.Offers = s.offersFor(shown)
}

func (x *Item) future(now time.Time) string {
	switch stored := x.stored; {
	case x.Sort == pending.Call:
		return x.attempts.Future()
	case x.Sort == pending.Presence:
		return "Its method Leave runs once its connection is gone."
	case stored.Head.Costly > 0:
		return "Each attempt restarts its vnode, so attempts are rare. A restart of the program brings the next."
	case x.Sort == pending.Schedule && stored.Fault == "":
		r := stored.Head.Recurrence()
		if stored.Since != 0 {
			return "Its next run waits for the previous one."
		}
		return sentence("It repeats: "+Visible(r.String())) + " " + dueText(timeOf(r.Due).Sub(now))
	case work.PlaceOf(&stored.Stored) == work.Behind:
		return "It waits for an earlier command of its sender."
	case stored.Fault != "":
		return x.attempts.Future()
	}
	return dueText(x.attempts.Next)
}

func dueText(left time.Duration) string {
	if left < time.Second {
		return "It is due."
	}
	return "It is due in " + Roughly(left) + "."
}

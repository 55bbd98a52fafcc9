package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A member sends a Question to the coordinator, and gets an Answer, both as JSON. Releases may add fields.

// Question asks for what only the coordinator knows.
type Question struct {
	Stuck   bool     `json:",omitempty"` // list what is stuck
	Calls   []string `json:",omitempty"` // describe the calls with these ids
	Retry   bool     `json:",omitempty"` // and then end their backoff
	Senders []string `json:",omitempty"` // list the commands of these keys that wait in other entities
	Shared  *Shared  `json:",omitempty"` // find these calls; with Retry, end their backoff instead of listing them
}

// Answer answers a [Question].
type Answer struct {
	Groups []Group
	Calls  map[string]Attempts // by id
	Sent   map[string][]Waiter // by sender, the oldest first

	Found  int          `json:",omitempty"` // the calls that Question.Shared selects, or that it has made due
	Shared []SharedCall `json:",omitempty"` // the first of them
	Error  string       `json:",omitempty"` // which they share
}

// Attempts says how the attempts of a call or a command go.
type Attempts struct {
	Count   uint32        `json:",omitempty"` // that have begun; 0 for a command
	Error   string        `json:",omitempty"` // of the last that has failed
	Next    time.Duration `json:",omitempty"` // until the backoff ends
	Running bool          `json:",omitempty"`
	Queued  bool          `json:",omitempty"`        // it is due, and waits for the limits of its type
	Aside   bool          `json:"Shelved,omitempty"` // it needs a later release of the program
	Paused  string        `json:",omitempty"`        // by whom
	Overlap time.Duration `json:",omitempty"`        // until an attempt of a lost process has timed out
	Member  string        `json:",omitempty"`        // with PerMember: who makes the attempt, or has made the last
	NoSlots bool          `json:",omitempty"`        // with Queued: no member has a slot for its type
	Step    bool          `json:"-"`                 // see [Waiter]
}

// BacksOff reports whether only its backoff keeps a call from being due.
func (a *Attempts) BacksOff() bool { return a.Next > 0 && a.Paused == "" && !a.Aside }

// Past says how the last attempt has failed; nothing if none has.
func (a *Attempts) Past() string {
	switch {
	case a.Error == "":
		return ""
	case a.Count == 0 || a.Running:
		return sentence("Last error: " + a.Error)
	}
	return sentence(fmt.Sprintf("Attempt %d failed%s: %s", a.Count, a.where(), a.Error))
}

func (a *Attempts) where() string {
	if a.Member == "" {
		return ""
	}
	return " on member " + a.Member
}

// Future says when the next attempt is; nothing if that is not known.
func (a *Attempts) Future() string {
	switch {
	case a.Running:
		return fmt.Sprintf("Attempt %d is running%s.", a.Count, a.where())
	case a.Overlap > 0 && a.Member != "":
		return "The call ends in " + Roughly(a.Overlap) + ", when an attempt of a lost member has timed out."
	case a.Overlap > 0:
		return "The call ends in " + Roughly(a.Overlap) + ", when an attempt of the previous process has timed out."
	case a.Aside:
		return "It needs a later release of the program."
	case a.Paused != "":
		return sentence("Calls of this type are paused by " + a.Paused)
	case a.Next > 0:
		return "The next attempt is in " + Roughly(max(a.Next, time.Second)) + "."
	case a.NoSlots:
		return "It waits for a member with the coordinator's version of the app, and a PerMember above 0."
	case a.Queued:
		return "It waits for the concurrency or rate limit of its type."
	}
	return ""
}

// Stuck lists what is stuck in an app.
type Stuck struct {
	Groups   []Group
	Operator string `json:",omitempty"` // the viewer's name, if the viewer may act
}

// Group holds the stuck calls or commands of one type.
type Group struct {
	Sort   pending.Sort
	Type   string
	Count  int
	Oldest []Waiter // the oldest first, at most [MostWaiters]

	Errors []SharedError `json:",omitempty"` // of calls; the commonest first
}

// MostWaiters bounds each group apart, so that the outage of one service hides no other.
const MostWaiters = 100

// Waiter is a call or a command that is stuck.
type Waiter struct {
	Key  string // of the entity that holds it
	From string `json:",omitempty"` // the sender of a command, unless that is the entity
	Age  time.Duration
	Why  string // see [Attempts.Past]
	Next string // see [Attempts.Future]
	Step bool   `json:",omitempty"` // it is a call for which the holder of its entity waits
}

// Add counts a waiter of some age. It calls describe only if that is among the oldest so far.
func (g *Group) Add(age time.Duration, describe func() (key, from string, a Attempts)) {
	g.Count++
	if len(g.Oldest) == MostWaiters && age <= g.Oldest[MostWaiters-1].Age {
		return
	}
	key, from, a := describe()
	w := Waiter{Key: KeyText(key), Age: age, Why: a.Past(), Next: a.Future(), Step: a.Step}
	if g.Sort == pending.Holding || g.Sort == pending.Draft { // its notice has a fault or a warning, and no sender
		w.Why = sentence("It holds its entity: " + a.Error)
	} else if from != key {
		w.From = senderText(from)
	}
	i, _ := slices.BinarySearchFunc(g.Oldest, w, func(a, b Waiter) int {
		return cmp.Or(cmp.Compare(b.Age, a.Age), cmp.Compare(a.Key, b.Key))
	})
	g.Oldest = slices.Insert(g.Oldest, i, w)
	g.Oldest = g.Oldest[:min(len(g.Oldest), MostWaiters)]
}

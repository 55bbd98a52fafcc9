package dispatch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// This file answers an operator from the memory of the coordinator, so it reads no state.

// OperatorAPI implements [inside.CallRunner].
func (d *Dispatcher) OperatorAPI() inside.OperatorAPI { return d }

// KeepsHistory implements [inside.OperatorAPI].
func (d *Dispatcher) KeepsHistory() bool { return d.app.History }

// Give implements [inside.OperatorAPI].
func (d *Dispatcher) Give(ctx context.Context, once inside.Once, m Message) error {
	return d.env.Give(ctx, once, m)
}

// Answer implements [inside.OperatorAPI].
func (d *Dispatcher) Answer(question string) ([]byte, error) {
	var q explain.Question
	if err := json.Unmarshal([]byte(question), &q); err != nil {
		return nil, fmt.Errorf("read the question: %w", err)
	}
	t := d.term.Load()
	if t == nil {
		return nil, errors.New("it is starting, or coordinates no longer")
	}
	a := explain.Answer{Calls: map[string]explain.Attempts{}}
	if q.Stuck {
		if a.Groups = d.stuck.of(t); len(a.Groups) == 0 && t.refilling.Load() {
			return nil, errors.New("it is still searching the states for pending calls")
		}
	}
	for _, s := range t.sorted() {
		s.answer(&q, a.Calls)
		if q.Shared != nil && q.Shared.Type == explain.Visible(s.name) {
			s.answerShared(q.Shared, q.Retry, &a)
		}
	}
	a.Sent = t.commands.sentBy(q.Senders)
	return json.Marshal(a)
}

// stuckList keeps the list of what is stuck. To make it locks each queue for a walk through all its
// calls. So it is kept for 50 times as long as that took, however many people watch an outage.
type stuckList struct {
	mu     sync.Mutex // guards the fields below
	groups []explain.Group
	until  time.Time
}

func (l *stuckList) of(t *term) []explain.Group {
	l.mu.Lock()
	defer l.mu.Unlock()
	began := time.Now()
	if began.Before(l.until) {
		return l.groups
	}
	groups := t.commands.waiting()
	for _, s := range t.sorted() {
		if g := s.stuck(); g.Count > 0 {
			groups = append(groups, g)
		}
	}
	l.groups = oldestFirst(groups)
	l.until = time.Now().Add(min(50*time.Since(began), 10*time.Second))
	return l.groups
}

// mostGroups bounds an answer: commands that the app does not know may have any number of names.
const mostGroups = 100

func oldestFirst(all []explain.Group) []explain.Group {
	slices.SortFunc(all, func(a, b explain.Group) int {
		return cmp.Or(cmp.Compare(b.Oldest[0].Age, a.Oldest[0].Age), cmp.Compare(a.Type, b.Type))
	})
	return all[:min(len(all), mostGroups)]
}

// stuck returns the calls that need a look.
func (s *scheduler) stuck() explain.Group {
	s.mu.Lock()
	defer s.mu.Unlock()
	g, now := explain.Group{Sort: pending.Call, Type: explain.Visible(s.name)}, s.now()
	failures := explain.ErrorTally{}
	for c := range s.queue.All() {
		a := s.attemptsOf(c, now)
		a.Step = c.Step
		if !c.Ended() && a.IsStuck(c.Age(now)) || s.hasLongOverlap(c) {
			g.Add(c.Age(now), func() (string, string, explain.Attempts) { return c.Key, "", visible(a) })
		}
		if a.Error != "" {
			failures.Add(a.Error, c.Key, s.madeAt(c), c.Step)
		}
	}
	g.Errors = failures.Commonest(g.Type)
	return g
}

// madeAt returns when a call was made, in milliseconds since 1970. It is the same each time.
func (s *scheduler) madeAt(c *calls.Call) int64 {
	return s.began.Add(c.Since()).Round(time.Millisecond).UnixMilli()
}

// answerShared counts the calls that share an error, and lists as many as a record has room to fail.
// To retry, it ends their backoffs instead, and counts those.
func (s *scheduler) answerShared(which *explain.Shared, retry bool, into *explain.Answer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var found []*calls.Call
	now := s.now()
	for c := range s.queue.All() {
		a := s.attemptsOf(c, now)
		seen := a.Error != "" && s.madeAt(c) <= which.Until && explain.DigestOf(a.Error) == which.Digest
		if seen && (!retry || a.BacksOff()) {
			found = append(found, c)
			into.Error = a.Error
		}
	}

	// The walk has ended, since a retry moves calls within the queue.
	for _, c := range found {
		if retry {
			s.endBackoff(c)
		} else if len(into.Shared) < steer.MaxOrders {
			into.Shared = append(into.Shared, explain.SharedCall{Key: explain.KeyText(c.Key), ID: c.ID.String()})
		}
	}
	into.Found = len(found)
}

// attemptsOf needs the lock. The texts of its result are not yet safe to print.
func (s *scheduler) attemptsOf(c *calls.Call, now time.Duration) explain.Attempts {
	a := explain.Attempts{
		Count: c.Tries, Next: c.PauseLeft(now), Running: s.tries[c] != nil, Aside: c.IsAside(), Paused: s.paused,
	}
	a.Queued = a.Next == 0 && !a.Running && !c.Ended()
	a.NoSlots = a.Queued && s.hasNoMember()
	a.Member = s.memberOf(c)
	mayOverlap := len(s.overlapping) > 0 || s.overlapTimers[c] != nil
	if c.Ended() && !c.Succeeded && mayOverlap { // see abandon
		a.Overlap = s.overlapLeft(c)
	}
	if c.Failure != nil && !c.Ended() {
		a.Error = cmp.Or(c.Failure.Text, "an error without a text")
	}
	return a
}

func visible(a explain.Attempts) explain.Attempts {
	a.Error = explain.Visible(a.Error)
	a.Member = explain.Visible(a.Member)
	a.Paused = explain.Visible(a.Paused)
	return a
}

// answer describes those calls of a question that are of this type, and retries them if it says so.
func (s *scheduler) answer(q *explain.Question, into map[string]explain.Attempts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range q.Calls {
		id, _ := uuid.Parse(text) // no call has the zero id
		c := s.queue.Find(id)
		if c == nil {
			continue
		}
		a := s.attemptsOf(c, s.now())
		into[text] = visible(a)
		if q.Retry && a.BacksOff() {
			s.endBackoff(c)
		}
	}
}

// endBackoff makes a call due. The limits of its type still hold. It needs the lock.
func (s *scheduler) endBackoff(c *calls.Call) {
	s.queue.Postpone(c, s.now())
	if c.NamedPause { // its entity may have stored the pause, and the next coordinator would go by that
		c.NamedPause = false
		s.reportSoon(c)
	}
	s.pump(nil)
}

// waiting returns the commands that wait, by type. It knows the first of each sender in an entity, and
// the holders that have a fault or take long.
func (f *commandProblems) waiting() (all []explain.Group) {
	type groupName struct {
		sort pending.Sort
		name string
	}
	byType := map[groupName]*explain.Group{}
	f.gather(func(n *pending.Notice) *explain.Group {
		of := groupName{pending.Waiting, n.Type()}
		if n.Holds {
			of.sort = pending.Holding
		} else if n.From == pending.Drafted {
			of.sort = pending.Draft
		}
		if byType[of] == nil {
			byType[of] = &explain.Group{Sort: of.sort, Type: explain.Visible(of.name)}
		}
		return byType[of]
	})
	for _, g := range byType {
		all = append(all, *g)
	}
	return all
}

// sentBy returns the commands of some entities that wait in others.
func (f *commandProblems) sentBy(senders []string) (all map[string][]explain.Waiter) {
	if len(senders) == 0 {
		return nil
	}
	bySender := map[string]*explain.Group{}
	for _, text := range senders {
		key, _ := explain.ParseKey(text) // no entity has the empty key
		bySender[key] = new(explain.Group)
	}
	f.gather(func(n *pending.Notice) *explain.Group {
		if n.From == n.Key || n.Holds {
			return nil
		}
		return bySender[n.From]
	})
	for key, g := range bySender {
		all = setIn(all, explain.KeyText(key), g.Oldest)
	}
	return all
}

// gather adds each command that waits to its group, unless that is nil.
func (f *commandProblems) gather(groupOf func(*pending.Notice) *explain.Group) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	for _, c := range f.commands {
		n := &c.notice
		if n.Waits == "" {
			continue
		}
		if g := groupOf(n); g != nil {
			g.Add(max(now.Sub(time.UnixMilli(n.Since)), 0), func() (string, string, explain.Attempts) {
				return n.Key, n.From, visible(explain.Attempts{Error: n.Waits})
			})
		}
	}
}

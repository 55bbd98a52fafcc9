package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
)

// A holder waits for a request, which waits in its receiver, perhaps behind a holder that waits in
// turn. This file follows that trail. Of several requests it takes the oldest: the holder needs all.
// From an entity that only drafts hold, it goes to the root of the oldest; see drafts.go.
// The states are read one after another, so a trail is only as true as it stands still.

// mostFollowed bounds the receivers that are read for one entity.
const mostFollowed = 8

// receiver is the entity to which the oldest request of a holder has gone, or the root of a draft.
type receiver struct {
	state *State // nil if it has none, or after an error
	err   error
}

// Follow reads the entities that this one waits for, so that [State.Question] and [State.Explain] tell
// of them too. The first function returns nil for a key without a state.
func (s *State) Follow(read func(key string) (*State, error), readRows scan.RowsFunc) {
	s.receivers = map[string]receiver{s.key: {state: s}}
	for at := s; len(s.receivers) <= mostFollowed; {
		key, request := at.hold.awaited()
		if _, seen := s.receivers[key]; seen || key == "" {
			return
		}
		next, err := read(key)
		if next != nil && request != nil && next.fetchArrival(request, readRows) != nil {
			return // rows wait for a commit, so a delay is no fault of that entity
		}
		s.receivers[key] = receiver{next, err}
		if next == nil || request != nil && next.arrivalOf(request) == nil {
			return
		}
		at = next
	}
}

// awaited returns the key of the entity that is next on the trail; empty at its end. The request is nil if that is
// the root of a draft.
func (h *hold) awaited() (key string, request *pending.Item) {
	if request := h.oldestRequest(); request != nil {
		return request.To, request
	}
	if h.holder == nil && len(h.drafts) > 0 {
		return h.drafts[0].Root(), nil
	}
	return "", nil
}

// oldestRequest returns nil if no step runs in another entity.
func (h *hold) oldestRequest() *pending.Item {
	for _, x := range h.running() {
		if x.Call == "" {
			return x
		}
	}
	return nil
}

// arrivalOf returns the command that is the running step of another entity; nil if it is not here.
func (s *State) arrivalOf(step *pending.Item) *pending.Item {
	for i := range s.Items {
		if x := &s.Items[i]; isArrival(x, step) {
			return x
		}
	}
	return nil
}

func isArrival(x, step *pending.Item) bool {
	isSame := x.Head.Step == step.Head.Step || step.Role() == pending.AsLanding && x.Sort() == pending.Draft
	return isSame && x.Sender() == step.Key
}

// trail puts into words what the holder of an entity waits for.
type trail struct {
	now       time.Time
	live      *Answer
	receivers map[string]receiver

	sentences []string
	keys      []string // that those name, in their order
	why, next string   // of what is at its end
	stuck     bool
}

// summarizeHold lets the holder or the oldest draft speak for the entity, since all else waits for that.
func (s *State) summarizeHold(e *Entity, live *Answer) {
	holder := e.Hold.Holder
	if holder == nil && len(e.Hold.Drafts) == 0 {
		e.Status = "waiting"
		e.Doing = "Running its queue of " + counted(e.Hold.Queued, "command") + "."
		return
	}
	if holder == nil {
		holder = &e.Hold.Drafts[0]
	}
	first := s.hold.name() + " has held it for " + Roughly(e.At.Sub(holder.Since))
	if e.Hold.Queued > 0 {
		first += ", with " + counted(e.Hold.Queued, "command") + " queued"
	}
	if holder.Sort == pending.Draft {
		first = strings.ToUpper(first[:1]) + first[1:]
	}
	t := trail{now: e.At, live: live, receivers: s.receivers, sentences: []string{first + "."}}
	passed := []*State{s}
	for at := t.pass(s, "It"); at != nil; {
		if i := slices.Index(passed, at); i >= 0 {
			t.next = endOfCycle(passed[i:])
			break
		}
		subject := "That"
		if passed[len(passed)-1].hold.holder == nil {
			subject = "The root"
		}
		passed = append(passed, at)
		at = t.pass(at, subject)
	}

	e.Summary = Summary{Key: e.Key, Status: "waiting", Doing: strings.Join(t.sentences, " "), Why: t.why, Next: t.next}
	e.Hold.Trail = t.keys
	if t.stuck || holder.Stuck {
		e.Status = "stuck"
	}
}

// endOfCycle says what becomes of some entities that wait for each other.
func endOfCycle(all []*State) string {
	if slices.ContainsFunc(all, func(s *State) bool { return s.hold.isInTransaction() }) {
		return "These commands wait for each other, so one of them is about to give way."
	}
	return "These commands wait for each other, so one request is about to be refused with ErrBusy."
}

// pass says what holds a state, and what that waits for. It returns the state that is next on the trail; nil at the
// end.
func (t *trail) pass(s *State, subject string) *State {
	if s.hold.holder == nil {
		return t.passDraft(s, subject)
	}
	return t.passHolder(s, subject)
}

// passHolder is pass for a state with a holder.
func (t *trail) passHolder(s *State, subject string) *State {
	h := &s.hold
	switch w := h.holder.Wait(); {
	case h.phase() != "":
		subject += " " + h.phase() + ", and"
	case w.Interruption != nil:
		subject += " was interrupted, and"
	case w.Course.Is(pending.Cleans):
		subject += " has failed, and"
	case w.Flags&pending.Returned != 0:
		subject += " has returned, and"
	}
	running := h.running()
	others := ""
	if len(running) > 1 {
		others = counted(len(running)-1, "other step") + " and "
	}

	// A call that fails here says more than a request that may only be slow.
	stuckCall := slices.IndexFunc(running, func(x *pending.Item) bool { return s.item(x, t.now, t.live).Stuck })
	switch request, left := h.oldestRequest(), h.sleepLeft(t.now); {
	case h.holder.Fault != "":
		t.say("%s cannot go on.", subject)
		t.endAt(s, h.holder)
	case request != nil && stuckCall < 0:
		waits := fmt.Sprintf("%s waits for %s%s in %s", subject, others, Visible(request.Type()), KeyText(request.To))
		return t.passRequest(request, waits)
	case len(running) > 0:
		call := running[max(stuckCall, 0)]
		t.say("%s waits for %sthe call %s.", subject, others, Visible(call.Type()))
		t.endAt(s, call)
	case left > 0:
		t.say("%s sleeps.", subject)
		t.next = fmt.Sprintf("The sleep ends in %s.", Roughly(max(left, time.Second)))
	default:
		t.say("%s is about to run again.", subject)
	}
	return nil
}

// passRequest ends a sentence with what has become of a request. It returns the receiver if the
// request depends on the holder of that.
func (t *trail) passRequest(request *pending.Item, waits string) *State {
	t.keys = append(t.keys, KeyText(request.To))
	to, isRead := t.receivers[request.To]
	var x *pending.Item
	if to.state != nil {
		x = to.state.arrivalOf(request)
	}
	switch s := to.state; {
	case !isRead:
		t.say("%s.", waits)
		t.next = readElsewhere
	case to.err != nil:
		t.say("%s.", waits)
		t.why = cannotRead(to.err)
	case x == nil:
		t.say("%s.", waits)
		t.next = "The request or its reply is on its way."
	case x == s.hold.holder:
		t.say("%s, which holds that entity.", waits)
		return s
	case x.Sort() == pending.Postponed:
		return t.passWaiter(s, x, waits)
	case x.Sort() == pending.Draft:
		t.say("%s.", waits)
		t.endAtLanding(s, x)
	case s.hold.isHeld():
		t.say("%s, which is queued%s behind %s.", waits, s.hold.placeOf(x), s.hold.name())
		return s
	case x.From == pending.InQueue:
		t.say("%s, which is queued%s and about to run.", waits, s.hold.placeOf(x))
	case x.Fault != "":
		t.say("%s, which cannot run.", waits)
		t.endAt(s, x)
	default:
		t.say("%s, which waits for an earlier command of its sender.", waits)
		isObstacle := func(p pending.Item) bool { return p.From == x.From && p.Fault != "" }
		if i := slices.IndexFunc(s.Items, isObstacle); i >= 0 {
			t.endAt(s, &s.Items[i])
		}
	}
	return nil
}

// readElsewhere ends a trail that is longer than [mostFollowed].
const readElsewhere = "The page of that entity says more."

func cannotRead(why error) string {
	return sentence("That entity cannot be read: " + Visible(why.Error()))
}

// passWaiter is passRequest for one that is postponed in a state.
func (t *trail) passWaiter(s *State, x *pending.Item, waits string) *State {
	waits += ", which is postponed"
	if x.Wait().Course.Parts > 0 {
		waits += " as " + Visible(x.Type())
	}
	if s.hold.isHeld() {
		t.say("%s, behind %s.", waits, s.hold.name())
		return s
	}
	t.say("%s.", waits)
	t.endAt(s, x)
	return nil
}

// placeOf names the place of a command in the queue; nothing if it is alone, or waits outside it.
func (h *hold) placeOf(x *pending.Item) string {
	i := slices.Index(h.queue, x)
	if i < 0 || len(h.queue) == 1 {
		return ""
	}
	return fmt.Sprintf(" as number %d of %d", commandsIn(h.queue[:i])+1, commandsIn(h.queue))
}

func (t *trail) say(format string, args ...any) {
	t.sentences = append(t.sentences, fmt.Sprintf(format, args...))
}

// endAt takes the last error and the next attempt of an item.
func (t *trail) endAt(s *State, x *pending.Item) {
	end := s.item(x, t.now, t.live)
	s.describe(&end, t.now)
	t.why, t.next = end.Why, end.Next
	t.stuck = end.Stuck
}

// counted returns a number with its noun.
func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

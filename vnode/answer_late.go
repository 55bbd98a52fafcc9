package vnode

import (
	"cmp"
	"errors"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// This file answers the caller of a command that ends in a later turn than that of its event; see
// entity/hold.go and receipt/claim.go. It runs on the actor's goroutine.
//
//	event's turn: Defer ────▶ the caller gets the claim at once, and goes on waiting
//	last turn:    Conclude ─▶ receipt ─▶ ready ─▶ reply, once a note or a seal holds the turn
//
// The receipt is as durable as the last turn, and moves with the vnode. The reply goes only to the
// callers of whom this activation knows. Any other collects the answer with its claim.

// mostCallers bounds the callers that a vnode remembers for one claim. Each retry of a request is
// another, and most earlier ones have given up.
const mostCallers = 64

// lateAnswers is what one activation knows of such answers.
type lateAnswers struct {
	callers  map[string][]keptAnswer // by the name of a claim; only their positions are set
	staged   []lateChange            // of the current turn
	ready    []readyAnswer           // by mark
	collects bool                    // the current event only collects an answer
}

// lateChange is a call of Defer or Conclude. It counts only if its turn does.
type lateChange struct {
	claim   receipt.Ticket
	ends    bool
	outcome receipt.Outcome
}

// readyAnswer waits for a note, or for the seal of a capture with its mark.
type readyAnswer struct {
	keptAnswer
	mark Mark
}

// Claim implements [extension.Turn].
func (c commandTurn) Claim(key string) string {
	t := &c.a.turn
	ticket := receipt.Ticket(t.askAt(t.position).Ticket)
	if ticket == "" {
		h := c.a.applying.header()
		ticket = receipt.MakeUpClaim(h.Origin, h.Generation, t.position, NewKeyOps[string]().Hash(key))
	}
	return string(c.a.facts.receipts.ClaimOf(ticket))
}

// Work implements [extension.Turn].
func (c commandTurn) Work() string {
	t := &c.a.turn
	if t.asks == nil || c.a.doing == "wake" {
		return ""
	}
	ask := t.askAt(t.position)
	if ask == nil || ask.Ticket == "" || c.a.late.collects {
		return ""
	}
	return c.a.facts.receipts.Work(receipt.Ticket(ask.Ticket))
}

// Defer implements [extension.Turn].
func (c commandTurn) Defer(claim string) { c.a.stageLate(lateChange{claim: receipt.Ticket(claim)}) }

// Conclude implements [extension.Turn].
func (c commandTurn) Conclude(claim string, answer []byte, refusal error) {
	outcome := receipt.Outcome{Answer: answer, Refused: refusal}
	c.a.stageLate(lateChange{claim: receipt.Ticket(claim), ends: true, outcome: outcome})
}

func (a *actorCore) stageLate(x lateChange) {
	if a.turn.did&answersLate == 0 {
		a.late.staged = a.late.staged[:0] // these are of a turn that has ended, or was taken back
	}
	a.turn.did |= answersLate
	a.late.staged = append(a.late.staged, x)
}

// keepLate follows a turn that counts, and has deferred or concluded commands.
func (a *actorCore) keepLate(book *receipt.Book, declared []error) {
	for _, x := range a.late.staged {
		if x.ends {
			a.readyLate(x, book, declared)
		} else {
			a.putOff(x.claim)
		}
	}
	clear(a.late.staged)
}

// putOff tells the sender of the current event that its answer comes later.
func (a *actorCore) putOff(claim receipt.Ticket) {
	t, h := &a.turn, a.applying.header()
	ticket := receipt.Ticket(t.askAt(t.position).Ticket)

	// The event may have joined the command of an earlier try, whose answer is not for a stranger.
	if ticket != "" && claim != "" && !ticket.MayJoin(claim) {
		t.answer(Answer{Position: t.position, Refused: receipt.ErrOtherCredentials})
		return
	}
	t.answer(Answer{Position: t.position, Value: receipt.Later(claim)})
	if claim == "" {
		return
	}

	// A caller that collects waits no longer at its former position. A refusal that went there
	// would be reported as one that nobody has heard.
	former, _ := ticket.Collects()
	callers := slices.DeleteFunc(a.late.callers[claim.Name()], func(k keptAnswer) bool {
		return k.origin == h.Origin && k.generation == h.Generation && k.Position == former
	})
	if len(callers) == mostCallers {
		callers = slices.Delete(callers, 0, 1)
	}
	if a.late.callers == nil {
		a.late.callers = map[string][]keptAnswer{}
	}
	a.late.callers[claim.Name()] = append(callers, keptAnswer{h.Origin, h.Generation, Answer{Position: t.position}})
}

// readyLate keeps the outcome of a command that has ended, and prepares the replies to its callers.
func (a *actorCore) readyLate(x lateChange, book *receipt.Book, declared []error) {
	mark := a.facts.live.mark()
	if !x.claim.IsMadeUp() && runsAnew(&x.outcome.Refused) {
		book.Spend(x.claim, uint64(mark))
	} else {
		book.AddLate(x.claim, x.outcome, declared, uint64(mark))
	}
	for _, caller := range a.late.callers[x.claim.Name()] {
		caller.Value = x.outcome.Answer
		caller.Refused = x.outcome.Refused
		a.late.ready = append(a.late.ready, readyAnswer{caller, mark})
	}
	delete(a.late.callers, x.claim.Name())
	a.waits.urgent = true
}

// runsAnew reports whether the refusal of a request with a ticket leaves no receipt, since the
// entity was busy or did not know the command. Another try may then count, also an earlier one that is
// late, so it marks the refusal (I16). But if an effect may stand, another try would have it again.
func runsAnew(refusal *error) bool {
	_, isUnread := errors.AsType[extension.Unread](*refusal)
	if !isUnread && !errors.Is(*refusal, extension.ErrBusy) || errors.Is(*refusal, errkind.ErrInDoubt) {
		return false
	}
	*refusal = errkind.MarkMayCount(*refusal)
	return true
}

// receiptFor returns the outcome of the event with a ticket that has just had its turn; false if it
// leaves no receipt.
func (a *actorCore) receiptFor(position uint64) (_ receipt.Outcome, leaves bool) {
	x, _ := AnswerAt(a.turn.answers, position)
	outcome := receipt.Outcome{Answer: x.Value, Refused: x.Refused}
	if a.app.entities == nil {
		return outcome, true
	}
	if runsAnew(&x.Refused) {
		a.turn.answer(x)
		return outcome, false
	}

	// The receipt under this name belongs to a command that waits: this one, or the one whose id
	// the request has used again.
	//nolint:errorlint // a method's own error may wrap them
	reused := x.Refused == receipt.ErrReused || x.Refused == receipt.ErrOtherCredentials
	return outcome, !isLater(x.Value) && !reused
}

func isLater(answer []byte) bool {
	_, is := receipt.ClaimIn(answer)
	return is
}

// lateReplies appends the ready answers up to a mark as replies, and returns their number.
func (a *actorCore) lateReplies(all []Reply, upTo Mark) (_ []Reply, n int) {
	var due answers
	for n < len(a.late.ready) && a.late.ready[n].mark <= upTo {
		due.kept = append(due.kept, a.late.ready[n].keptAnswer)
		n++
	}
	if n == 0 {
		return all, 0
	}

	// Commands end in any order, but a reply has its answers in the order of their positions.
	slices.SortFunc(due.kept, func(x, y keptAnswer) int {
		return cmp.Or(
			cmp.Compare(x.origin, y.origin), cmp.Compare(x.generation, y.generation), cmp.Compare(x.Position, y.Position))
	})
	return append(all, due.asReplies(nil, a.id)...), n
}

// sealLate sends the answers that a sealed capture holds.
func (a *actorCore) sealLate(mark Mark) {
	replies, n := a.lateReplies(nil, mark)
	a.late.ready = slices.Delete(a.late.ready, 0, n)
	for _, r := range replies {
		r.To = a.rules.view.Openers[r.Origin]
		a.inst.Reply(r)
	}
}

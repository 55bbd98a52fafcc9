package steps

import (
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A step's word says what becomes of it if its command fails: Undo or Stays. No effect happens without one, unless
// the command commits once that step has succeeded (I31).
//
//	a request without a word ─┬─ it runs alone, and the method then returns nil ─▶ it may write
//	                          └─ or else it must only read ─▶ its receiver refuses to write ─▶ a fault
//
// Only the receiver knows whether a request writes. Its refusal has had no effect, so the fault still comes first.

// word is what a method has said about a step in one run. It is not stored, so a deploy can add or change it.
type word uint8

const (
	noWord       word = iota
	undone            // Undo with a function
	safeToRepeat      // Undo(nil)
	staysForGood      // Stays
)

const wordRemedy = "give the step Undo(func() { … }) to take it back, or Stays() if nothing does"

// atomicRemedy is the third choice for a step to an entity.
const atomicRemedy = "or give the command the method Atomic(), to roll back all of its steps"

// Terms are what a run knows of its surroundings when it judges the words of its steps.
type Terms struct {
	MustOnlyRead bool // the command is itself a request without a word
	HasCaller    bool // somebody waits for the command, and can give it again
	// Root names the atomic command of the run's transaction, for a message; empty outside a transaction.
	Root string
	// AssumesSuccess is set in a dry run that finds out whether a command without a word is the last step.
	AssumesSuccess bool
}

// wording is the part of a [Run] for the words.
type wording struct {
	metLack bool // the method has started a step whose receiver has refused to write
	assumed int  // the ordinal of the step whose success is assumed; 0 if none is
}

// WriteError is the refusal of a request without a word that would have had an effect.
type WriteError struct{}

func (WriteError) Error() string { return "a step without Undo or Stays must only read" }

// Stays says that nothing takes the step back.
func (h Handle) Stays() { h.say(staysForGood, nil) }

// Undo names the function that takes the step back; nil if the step leaves nothing that matters.
func (h Handle) Undo(undo func()) {
	if undo == nil {
		h.say(safeToRepeat, &undoing{})
		return
	}
	h.say(undone, &undoing{undo: undo})
}

// say replaces the word of the step. A compensation needs none, since nothing takes it back.
func (h Handle) say(w word, u *undoing) {
	r := h.run
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		return
	}
	if x := h.fresh(); x != nil && x.isForward() {
		x.word = w
	} else if h.stored != none && !r.visits[h.stored].compensates {
		r.visits[h.stored].word = w
		r.visits[h.stored].undoing = u.of(&r.hold.Steps[h.stored], h.waits)
	} else {
		return
	}
	r.hasUndoings = r.hasUndoings || u != nil
}

// needsWord reports whether a new step is about to reach beyond its entity, and has no word.
func (x *Step) needsWord() bool { return x.Running && x.isForward() && x.word == noWord }

// saysItWrites reports whether a new step is about to have an effect, for all that its word says.
func (x *Step) saysItWrites() bool {
	return x.word == undone || x.word == staysForGood || x.Sort == Call && x.needsWord()
}

// applyWords flags the requests of a round that have no word, and returns the fault of a call that has none.
func (r *Run) applyWords(round *Round) error {
	for i := range round.Steps {
		switch x := &round.Steps[i]; {
		case r.mayRepeatUnknownCall(x):
			return UnknownCallError{x.String()}
		case !x.needsWord():
		case x.Sort == Call && !r.letsCallStay(round):
			return fmt.Errorf("%v does not say what becomes of it if the command fails: %s", x, wordRemedy)
		case x.Sort == Call:
		case round.Commits && !r.Terms.MustOnlyRead && r.isLoneRequest(x):
			x.Flags |= pending.Last
		default:
			x.Flags |= pending.MustOnlyRead
			x.needsOutcome = true
			round.MayBeLast = !round.Returned && !r.Terms.MustOnlyRead && r.isLoneCommand(x)
		}
	}
	return nil
}

// letsCallStay reports whether a call without a word may begin. No Wait for it compiles, so it is safe once the
// method has committed itself. A method that refuses after an effect may need that call to make up for it, and a
// fault could no longer come first.
func (r *Run) letsCallStay(round *Round) bool {
	return round.Commits || round.Returned && r.hold.MayHaveEffect()
}

// isLoneCommand reports whether a new step has no result, and no other runs beside it. Its success then decides
// all that the method can learn.
func (r *Run) isLoneCommand(x *Step) bool {
	isOther := func(y *Step) bool { return y.takesTime() && y.ordinal != x.ordinal }
	return x.Sort == Request && x.Encode == nil && !has(r.fresh, isOther)
}

// isLoneRequest reports whether no other new request runs beside one. Of two, either may be refused while the other
// takes effect, as a debit and its credit.
func (r *Run) isLoneRequest(x *Step) bool {
	isOther := func(y *Step) bool { return y.Sort == Request && y.isForward() && y.ordinal != x.ordinal }
	return !has(r.fresh, isOther)
}

// assumesSuccess reports whether the Wait for a step is to return as if that had succeeded.
func (r *Run) assumesSuccess(h Handle) bool {
	if !r.Terms.AssumesSuccess || r.suspended {
		return false
	}
	x := h.fresh()
	if x == nil {
		return false
	}
	if r.assumed == 0 && x.needsWord() && r.isLoneCommand(x) {
		r.assumed = x.ordinal
	}
	return r.assumed == x.ordinal
}

// SetLast takes the round of a dry run with [Terms].AssumesSuccess, or nil if that has had none. If its method has
// returned nil, the command for which this round waits may write.
func (r *Round) SetLast(assumed *Round) {
	r.MayBeLast = false
	if assumed == nil || !assumed.Commits {
		return
	}
	x := first(r.Steps, (*Step).takesTime)
	x.Flags = x.Flags&^pending.MustOnlyRead | pending.Last
}

// lastWithoutWord returns a step that has written since it seemed to be the last, and still has no word; or nil.
func (r *Run) lastWithoutWord() *Step {
	for i, v := range r.visits {
		if x := &r.hold.Steps[i]; x.Flags.Has(pending.Last) && v.word == noWord && !x.hasFailed() && r.stays(i) {
			return x
		}
	}
	return nil
}

// lackingWord returns the index of a step whose receiver has refused to write, or none.
func (r *Run) lackingWord() int {
	if !r.metLack {
		return none
	}
	return slices.IndexFunc(r.hold.Steps, func(x Step) bool { return x.Flags.Has(pending.LacksWord) })
}

// isAtLackOfWord reports whether the method has come to the end of the round with such a step. It must not go on:
// it might take the refusal for an answer.
func (r *Run) isAtLackOfWord() bool {
	isOwn := func(i int) bool {
		x := &r.hold.Steps[i]
		return x.Sort != Value && !x.Flags.Has(pending.Compensates)
	}
	return r.metLack && !slices.ContainsFunc(r.left, isOwn)
}

// awaitsWord reports whether a command with such a step keeps its hold, and its other steps, until that has a word.
// Any other takes its steps back, and is refused. That would lose a command which nobody can give again, and would
// roll a turn back beside a step that stays.
func (r *Run) awaitsWord() bool {
	i := r.lackingWord()
	if i == none || r.hasBegunUndoings() {
		return false
	}
	return r.visits[i].word != noWord || !r.Terms.HasCaller || r.staying() != none
}

// lackOfWord returns the fault of a command with such a step.
func (r *Run) lackOfWord() error {
	const text = "%v would have an effect, and does not say what becomes of that if the command fails: %s, %s; " +
		"only a last TellStep needs no word, if it runs alone, and the method returns nil after its success"
	return fmt.Errorf(text, &r.hold.Steps[r.lackingWord()], wordRemedy, atomicRemedy)
}

// stays reports whether the step at an index may have an effect that nothing takes back.
func (r *Run) stays(i int) bool {
	x, v := &r.hold.Steps[i], &r.visits[i]
	if !v.isOwn() || r.leavesNothing(i) {
		return false
	}
	// An Undo is for a request that has succeeded, and not for what a receiver has left behind.
	return x.Flags.Has(pending.Stayed) || v.undoing == nil && (x.mayHaveEffect() || x.mayHaveOwnEffect())
}

// staying returns the index of the first such step, or none.
func (r *Run) staying() int {
	for i := range r.visits {
		if r.stays(i) {
			return i
		}
	}
	return none
}

// LeavesEffect reports whether a step of a command that is refused stays.
func (r *Run) LeavesEffect() bool { return r.staying() != none }

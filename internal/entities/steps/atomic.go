package steps

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A step of a transaction leaves only a draft in its receiver (I34). So it needs no word, and all other rules of this
// package take it for one that has only read. What the receivers hold comes back with its end, as claims.

// Own returns a running step of the library, with one of the names that package pending has for those.
func Own(name, to string, now int64) Step {
	x := Step{Sort: Request, Running: true, To: to, Name: name, Since: now, Flags: pending.Joins | pending.OnlyRead}
	x.Head.Step = newID(alone, 0)
	return x
}

// join lets the requests of the round belong to the transaction. The root must learn the outcome of each.
func (r *Round) join() {
	r.IsAtomic = true
	for i := range r.Steps {
		if x := &r.Steps[i]; x.Sort == Request {
			x.Flags |= pending.Joins | pending.OnlyRead
			x.needsOutcome = true
		}
	}
}

// OutsideError returns the fault of something that a transaction must not do. The root is as in [Terms].
func OutsideError(root, what, remedy string) error {
	return fmt.Errorf("%s is not allowed within the transaction of %s: %s", what, root, remedy)
}

// NestRemedy says how a transaction can mix with the outside.
const NestRemedy = "do that in a plain command, which has a step to the atomic one, or in another part"

// whyNotAtomic returns the fault of a run that does not keep to the terms on which its command has begun, or nil.
func (r *Run) whyNotAtomic() error {
	isAtomic := r.Terms.Root != ""
	begunOtherwise := func(x *Step) bool { return x.takesTime() && x.Flags.Has(pending.Joins) != isAtomic }
	if has(r.hold.Steps, begunOtherwise) {
		return &UnfollowedError{Err: errors.New("it has gained or lost the method Atomic since its first step")}
	}
	if !isAtomic {
		return nil
	}

	const wordless = "delete that word, since the transaction commits or rolls back all of its steps"
	for i := range r.fresh {
		switch x := &r.fresh[i]; {
		case x.Sort == Call || x.Sort == Sleep:
			return OutsideError(r.Terms.Root, x.String(), NestRemedy)
		case x.word != noWord:
			return OutsideError(r.Terms.Root, "the Undo or Stays of "+x.String(), wordless)
		}
	}
	for i, v := range r.visits {
		if v.word != noWord {
			return OutsideError(r.Terms.Root, "the Undo or Stays of "+r.hold.Steps[i].String(), wordless)
		}
	}
	return nil
}

// noteUnbegun follows the start of a step that a limit keeps from beginning, and returns [Handle].unbegun. No stored
// step tells whether the method has waited for this one.
func (r *Run) noteUnbegun(why *errkind.Error) int {
	if r.Terms.Root == "" {
		return 0
	}
	r.unbegun = append(r.unbegun, why)
	return len(r.unbegun)
}

// whyNoCommit follows the last run of a method in a transaction, which has returned nil. It returns the error with
// which its command is refused all the same, or nil.
func (r *Run) whyNoCommit() error {
	for i, v := range r.visits {
		if x := &r.hold.Steps[i]; x.isSetback() && (v.seenAt == 0 || x.landsAfterFailure()) {
			return x.Head.Failure
		}
	}
	if why := cmp.Or(r.unbegun...); why != nil {
		return why
	}
	if r.hold.Flags.Has(pending.Joins) {
		return nil // only the root knows all claims
	}

	claims := r.hold.AllClaims()
	dead := DeadScopes(claims)
	for _, c := range claims {
		if _, isTangled := slices.BinarySearch(dead, c.Base); isTangled {
			const text = "one of its steps has seen the changes of another, which was then rolled back: " +
				"wait for the one before you start the other"
			return errors.New(text)
		}
	}
	if r.Terms.MustOnlyRead && slices.ContainsFunc(claims, pending.Claim.Lands) {
		return WriteError{}
	}
	return nil
}

// landsAfterFailure reports whether a step that has failed would commit all the same, since only its result had no
// room. It shares its scope with others, and so cannot be rolled back alone.
func (x *Step) landsAfterFailure() bool {
	return slices.ContainsFunc(pending.ParseClaims(x.Claims), pending.Claim.Lands)
}

// AllClaims returns those of the holder's steps, and of its reservations. The losers of a race are rolled back.
func (h *Hold) AllClaims() []pending.Claim {
	all := pending.ParseClaims(h.Claims)
	for i := range h.Steps {
		x := &h.Steps[i]
		for _, c := range pending.ParseClaims(x.Claims) {
			if x.Flags.Has(pending.Lost) {
				c.IsDead = true
				c.Base = 0 // nothing depends on what a loser has seen
			}
			if c.Waits && x.StopAt != 0 {
				c.StopAt = min(x.StopAt, cmp.Or(c.StopAt, x.StopAt))
			}
			all = append(all, c)
		}
	}
	return all
}

// RollBack marks the claims of a participant that has failed. Its refusal may rest on what its steps have seen, so they
// keep their bases, unless those are among them.
func RollBack(all []pending.Claim) {
	for i := range all {
		all[i].IsDead = true
	}
	own := DeadScopes(all)
	for i := range all {
		if _, isOwn := slices.BinarySearch(own, all[i].Base); isOwn {
			all[i].Base = 0
		}
	}
}

// DeadScopes returns the scopes of the changes that are rolled back, in ascending order.
func DeadScopes(all []pending.Claim) (dead []uint64) {
	for _, c := range all {
		if c.IsDead && c.Scope != 0 {
			dead = append(dead, c.Scope)
		}
	}
	slices.Sort(dead)
	return slices.Compact(dead)
}

// Participant is an entity that a transaction holds.
type Participant struct {
	Key   string
	Lands bool // it changes if the transaction commits
}

// Participants returns each entity of some claims once, in the order of the claims.
func Participants(claims []pending.Claim) (all []Participant) {
	index := map[string]int{}
	for _, c := range claims {
		if c.Waits {
			continue
		}
		i, isKnown := index[c.Key]
		if !isKnown {
			i = len(all)
			index[c.Key] = i
			all = append(all, Participant{Key: c.Key})
		}
		all[i].Lands = all[i].Lands || c.Lands()
	}
	return all
}

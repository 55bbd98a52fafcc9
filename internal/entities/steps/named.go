package steps

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A call with a CallID and an Undo stays for a saga's next try if that will repeat the id, and is taken back
// otherwise. Nothing says where an id comes from, so [Run.recurs] guesses. This file passes the guesses on to
// the later tries, which see whether they were right.

// A line of pending.Wait.Named is one of these, and then a call with its id.
const (
	wasTakenBack = "-"
	hasStayed    = "+"
)

// maxNamedBytes bounds these lines (I8). Beyond it the oldest go, and their calls cause no warning.
const maxNamedBytes = 4 << 10

// namedCall returns the text by which all tries know a call with a CallID.
func (x *Step) namedCall() string { return fmt.Sprintf("%v (id %q)", x, x.Head.ID) }

// isNamedWork reports whether the step at an index is a call with a CallID that may have had an effect.
func (r *Run) isNamedWork(i int) bool {
	x, v := &r.hold.Steps[i], &r.visits[i]
	return v.isOwn() && v.hasCallID && (!x.hasFailed() || x.mayHaveOwnEffect())
}

// hasNamedUndo reports whether it also has a function that takes it back.
func (r *Run) hasNamedUndo(i int) bool {
	u := r.visits[i].undoing
	return r.isNamedWork(i) && u != nil && u.undo != nil
}

// Named follows a try that was refused, and returns pending.Wait.Named for the next one.
func (r *Run) Named() string {
	lines := slices.Collect(strings.Lines(r.hold.Named))
	for i, v := range r.visits {
		if !r.hasNamedUndo(i) {
			continue
		}
		call := r.hold.Steps[i].namedCall() + "\n"
		fate := hasStayed
		if v.takenBack || slices.Contains(lines, wasTakenBack+call) {
			fate = wasTakenBack
		}
		lines = slices.DeleteFunc(lines, func(line string) bool { return line[1:] == call })
		lines = append(lines, fate+call)
	}

	named := strings.Join(lines, "")
	for len(named) > maxNamedBytes {
		_, named, _ = strings.Cut(named, "\n")
	}
	return named
}

// appendWrongGuess adds a warning for the first call of an earlier try whose id was misjudged. A try that
// is refused may not have come as far as the call, so only one that commits can miss it.
func (r *Run) appendWrongGuess(warnings []string, commits bool) []string {
	if r.hold.Named == "" {
		return warnings
	}
	started, anew := map[string]bool{}, map[string]bool{}
	for i, v := range r.visits {
		if !v.isOwn() || !v.hasCallID {
			continue
		}
		x := &r.hold.Steps[i]
		started[x.namedCall()] = true

		// A try that finishes an undoing has the call itself only as a result.
		if r.isNamedWork(i) && !x.Flags.Has(pending.Inherited) {
			anew[x.namedCall()] = true
		}
	}

	for line := range strings.Lines(r.hold.Named) {
		switch fate, call := line[:1], strings.TrimSpace(line[1:]); {
		case fate == wasTakenBack && anew[call]:
			const text = "it has repeated %s after an earlier try had taken that back, and its service may " +
				"have ignored it: if an id is the same in each try, let no entity.Remember precede the call"
			return append(warnings, fmt.Sprintf(text, call))
		case fate == hasStayed && commits && !started[call]:
			const text = "%s of an earlier try stays, since the last one has not repeated that id: " +
				"take the id from the command, or from entity.Remember"
			return append(warnings, fmt.Sprintf(text, call))
		}
	}
	return warnings
}

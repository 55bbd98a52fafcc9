//go:build slow

package bed_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A careless program is a list of habits. Each habit is ordinary Go code over a [stepper], so the same
// code runs in an entity and in the model. To add a feature, give it a habit and a method of stepper.

// mission is a command with such a program. It has an entity and a shelf of its own, both with its name.
type mission struct {
	Name   string
	Habits []habit
	Zoned  bool // it changes its state at once, and puts a time of that state into its requests
	Wordy  bool // its reply is too large
}

// habit is one piece of a method.
type habit struct {
	Sort    string
	N       int  // of steps, where that varies
	Ignores bool // the method goes on after its error
	HasUndo bool // its compensation is an Undo, and not made by hand
}

// piece is a request to a shelf. All of a mission have different names.
type piece struct {
	Name    string
	SoldOut bool // it is refused
	Shut    bool // it is refused at first
	Text    string
}

// stepper is what a method can do. A step returns the function that waits for it.
type stepper interface {
	tell(p piece) func() error
	borrow(name string) func() error        // a piece, which its Undo gives back
	call(name string, fee int) func() error // whose Undo voids it
	read() func() error
	sleep(d time.Duration) error
	send(p piece)

	// The model has none of these troubles, since each passes.

	fee(call string) int // a setting, which changes for a while once the bank has the call
	bug(name string)     // panics for a while
	checkClock()         // remembers the machine's time, and compares it with that of the turn
}

var (
	errNoPiece = errors.New("sold out")
	errStopped = errors.New("the customer has given up")
)

// The habits that never fail or compensate by themselves, and the others.
var (
	plainHabits = []string{"tell", "call", "read", "nap", "map", "goroutine", "send"}
	rashHabits  = []string{"refused", "all or none", "declined", "defer", "bug", "setting", "huge", "unawaited"}
)

// perform is the method. It returns a letter for each habit: whether that has succeeded.
func (e *mission) perform(s stepper) (trace string, _ error) {
	for i, h := range e.Habits {
		name := fmt.Sprint(e.Name, ".", i)
		if h.Sort == "defer" && !h.HasUndo {
			defer giveBack(s, name) //nolint:gocritic // that is the habit
		}
		switch err := h.perform(s, name); {
		case err == nil:
			trace += "y"
		case h.Ignores:
			trace += "n"
		default:
			return "", err
		}
	}
	return trace, nil
}

func (h habit) perform(s stepper, name string) error {
	switch h.Sort {
	case "tell":
		return s.tell(piece{Name: name})()
	case "defer":
		return h.take(s, name)
	case "unawaited":
		s.tell(piece{Name: name})
		return nil
	case "refused":
		return s.tell(piece{Name: name, SoldOut: true})()
	case "shut":
		return s.tell(piece{Name: name, Shut: true})()
	case "read":
		return s.read()()
	case "call":
		return s.call(name, 0)()
	case "setting":
		return s.call(name, s.fee(name))()
	case "map":
		return h.payAll(s, name)
	case "goroutine":
		wait, done := s.tell(piece{Name: name}), make(chan error)
		go func() { done <- wait() }()
		return <-done
	case "declined": // a compensation after a mere result
		if err := h.take(s, name); err != nil {
			return err
		}
		if !h.HasUndo {
			giveBack(s, name)
		}
		return errNoPiece
	case "retry": // only an abort ends it
		for {
			_ = s.tell(piece{Name: name, SoldOut: true})()
			if err := s.sleep(3 * time.Second); err != nil {
				return err
			}
		}
	}

	// A first run would simply be refused for the other habits, so they follow a step.
	if err := s.sleep(time.Duration(h.N%4) * 500 * time.Millisecond); err != nil {
		return err
	}
	switch h.Sort {
	case "nap":
		s.checkClock()
	case "bug":
		s.bug(name)
	case "send":
		s.send(piece{Name: name})
	case "huge":
		return s.tell(piece{Name: name, Text: hugeText})()
	case "all or none":
		return h.claimAll(s, name)
	}
	return nil
}

var hugeText = strings.Repeat("x", 512<<10)

// take waits for a piece.
func (h habit) take(s stepper, name string) error {
	if h.HasUndo {
		return s.borrow(name)()
	}
	return s.tell(piece{Name: name})()
}

// giveBack waits for a compensation by hand, which an abort fails like any other step.
func giveBack(s stepper, name string) { _ = s.tell(piece{Name: name + " back"})() }

// payAll starts its calls in a loop over a map.
func (h habit) payAll(s stepper, name string) (failed error) {
	waits := map[string]func() error{}
	for i := range 9 + h.N {
		waits[fmt.Sprint(name, ".", i)] = nil
	}
	for payee := range waits {
		waits[payee] = s.call(payee, 0)
	}
	for _, payee := range slices.Sorted(maps.Keys(waits)) {
		failed = cmp.Or(failed, waits[payee]())
	}
	return failed
}

// claimAll is the example of the guide, with a first piece that is sold out.
func (h habit) claimAll(s stepper, name string) (failed error) {
	var waits []func() error
	for i := range h.N {
		waits = append(waits, s.tell(piece{Name: fmt.Sprint(name, ".", i), SoldOut: i == 0}))
	}
	var claimed []int
	for i, wait := range waits {
		if err := wait(); err != nil {
			failed = err
		} else {
			claimed = append(claimed, i)
		}
	}
	for _, i := range claimed {
		s.tell(piece{Name: fmt.Sprint(name, ".", i, " back")})
	}
	return failed
}

//go:build slow

package bed_test

import (
	"maps"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// plainStepper is the model: it runs a method once, from its beginning to its end, by the rules of the
// manual. Steps take place when the method waits for one of them, or returns.
type plainStepper struct {
	abortAt int            // the round during which the command is aborted
	seen    map[string]int // the real effects, which say how far that round has come

	effects  map[string]int
	sent     []string
	undoable []*plainStep

	round     []*plainStep
	rounds    int
	steps     int // that count for the limits
	room      int
	limited   bool // a limit has failed a round
	exhausted bool // the command has used up its reserve, and has ended there
}

type plainStep struct {
	effect  string // empty if it has none
	undoing string // the effect of its Undo; empty if it has none
	isOver  bool
	err     error
}

// outcomeOfMission is what the world sees of one.
type outcomeOfMission struct {
	commits []string
	effects map[string]int
}

func (o outcomeOfMission) equals(other outcomeOfMission) bool {
	return slices.Equal(o.commits, other.commits) && maps.Equal(o.effects, other.effects)
}

// plainOutcome returns that of a mission which is aborted in some round, if it gets so far.
func plainOutcome(e *mission, abortAt int, seen map[string]int) outcomeOfMission {
	s := &plainStepper{abortAt: abortAt, seen: seen, effects: map[string]int{}, room: 1000}
	trace, err := e.perform(s)
	s.endRound(true)
	s.takeBack(err != nil)
	if err != nil || s.exhausted {
		return outcomeOfMission{effects: s.effects}
	}
	for _, name := range s.sent {
		s.effects[name]++
	}
	return outcomeOfMission{[]string{trace}, s.effects}
}

// takeBack runs the undoings, which no abort reaches.
func (s *plainStepper) takeBack(isRefused bool) {
	for _, x := range s.undoable {
		if !s.exhausted && (x.err == nil && isRefused || x.err == entity.ErrGaveUp) {
			s.effects[x.undoing]++
		}
	}
}

func (s *plainStepper) start(effect string, err error) func() error {
	return s.add(&plainStep{effect: effect, err: err})
}

func (s *plainStepper) startWithUndo(effect, undoing string) func() error {
	x := &plainStep{effect: effect, undoing: undoing}
	s.undoable = append(s.undoable, x)
	return s.add(x)
}

func (s *plainStepper) add(x *plainStep) func() error {
	s.round = append(s.round, x)
	return func() error {
		if !x.isOver {
			s.endRound(false)
		}
		return x.err
	}
}

func (s *plainStepper) endRound(returned bool) {
	tooMany := !s.limited && s.steps+len(s.round) > s.room && !returned
	s.limited = s.limited || tooMany
	for _, x := range s.round {
		x.isOver = true
		switch {
		case returned:
		case tooMany:
			x.err = sheaf.ErrTooLarge
			continue
		case s.rounds == s.abortAt && s.seen[x.effect+" void"] > 0:
			x.err = entity.ErrGaveUp
		case s.rounds > s.abortAt, s.rounds == s.abortAt && s.seen[x.effect] == 0:
			x.err = errStopped
		}
		s.steps++
	}

	s.exhausted = s.exhausted || s.steps > 2*s.room
	for _, x := range s.round {
		happened := x.err == nil || x.err == entity.ErrGaveUp && s.seen[x.effect] > 0
		if happened && x.effect != "" && !s.exhausted {
			s.effects[x.effect]++
		}
		if x.err != nil && !s.limited {
			s.room = 2000
		}
	}
	s.round = nil
	s.rounds++
}

func (s *plainStepper) tell(p piece) func() error {
	switch {
	case p.Text == hugeText:
		return func() error { return sheaf.ErrTooLarge }
	case p.SoldOut:
		return s.start("", errNoPiece)
	}
	return s.start(p.Name, nil)
}

func (s *plainStepper) call(name string, _ int) func() error {
	return s.startWithUndo(name, name+" void")
}

func (s *plainStepper) borrow(name string) func() error { return s.startWithUndo(name, name+" back") }
func (s *plainStepper) read() func() error              { return s.start("", nil) }
func (s *plainStepper) sleep(time.Duration) error       { return s.start("", nil)() }
func (s *plainStepper) send(p piece)                    { s.sent = append(s.sent, p.Name) }
func (s *plainStepper) checkClock()                     { s.steps++ }
func (*plainStepper) fee(string) int                    { return 0 }
func (*plainStepper) bug(string)                        {}

//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Wallet is the state of every entity of a [fair] but its sagas.
type Wallet struct {
	Turns int
	Lines []Line
	Heard int // the newest of the numbered commands that it has got
	Unfit unfitness
}

// Line is the trace of one turn that has counted.
type Line struct {
	Name    string
	Turn    int
	Coins   []string // that have come to stay here
	Failure string   // of a command that takes its failure instead of refusing
}

func (w *Wallet) write(l Line) {
	w.Turns++
	l.Turn = w.Turns
	w.Lines = append(w.Lines, l)
}

// vault is the wallet that takes the coins of failed commands. It has no steps, and so is in no cycle.
const vault = "vault"

var errInterrupted = errors.New("interrupted")

// hop is the command with steps. It collects the coins of its legs, round by round.
type hop struct {
	Name   string // of its quest, a dot and a number
	Rounds [][]leg

	Keeps     bool // it keeps the coins, instead of passing them to the sender of its step
	Takes     bool // it writes a failure down, instead of refusing
	Refuses   bool // after its last round
	WaitsUndo bool // it waits for its compensation, and repeats that as a last step after an abort
	Recovers  bool // from every panic of its steps, and defers one more step
}

// leg is a step of a [hop].
type leg struct {
	Sort legSort
	Coin string
	At   string // the receiver
	Hop  *hop
	Time time.Duration
	N    int
}

type legSort int

const (
	takeLeg    legSort = iota // asks a wallet for a coin
	refusedLeg                // asks in vain
	hopLeg
	strikeLeg // calls the mint for a coin
	sleepLeg
	peekLeg // passes a holder
	gateLeg // calls until N callers have come
	knockLeg
)

// haul is the reply of a [hop].
type haul struct {
	Name  string
	Turn  int
	Coins []string
}

// release is the code that a process runs. From version 1 on, the type take has one more field. Each
// further version migrates that type.
type release struct {
	f       *fair
	version int
	alters  bool // it gives the first steps other fields, and so cannot follow its predecessor
}

// Taking is the question for a coin. Its last three fields differ between runs unless the library helps.
type Taking struct {
	Coin    string
	Refuses bool
	Salt    int
	Nonce   uint64
	Timer   entity.Timer
	Call    string
}

func (c Taking) Answer(t *entity.Turn, w *Wallet) (string, error) {
	entity.Use[release](t).f.nonces.Store(c.Nonce, true)
	w.write(Line{Name: "gave " + c.Coin})
	if entity.Use[release](t).f.glitches(panicGlitch, c.Coin) {
		panic("the bug of the receiver")
	}
	if c.Refuses {
		return "", errRefused
	}
	return c.Coin, nil
}

// asker starts the step of a [Taking] with the type that its release has.
type asker func(t *entity.Turn, at string, c Taking) entity.Step[string]

func (x release) questParts() []entity.Part {
	parts := []entity.Part{
		entity.Provide(x), entity.Answers[hop](), entity.Applies[deposit](), entity.Answers[glance](),
		entity.Answers[interrupt](), entity.Answers[knock](),
	}
	if x.version == 0 {
		type take struct{ Taking }
		ask := func(t *entity.Turn, at string, c Taking) entity.Step[string] {
			return entity.AskStep(t, at, take{c}).Stays()
		}
		return append(parts, entity.Answers[take](), entity.Provide[asker](ask))
	}
	type take struct {
		Taking
		Note string
	}
	for from := 1; from < x.version; from++ {
		parts = append(parts, entity.MigrateFrom[take](from, func(c take) take { return c }))
	}
	ask := func(t *entity.Turn, at string, c Taking) entity.Step[string] {
		return entity.AskStep(t, at, take{c, "new"}).Stays()
	}
	return append(parts, entity.Answers[take](), entity.Provide[asker](ask))
}

func (c hop) Apply(t *entity.Turn, w *Wallet) error {
	_, err := c.Answer(t, w)
	return err
}

func (c hop) Answer(t *entity.Turn, w *Wallet) (_ haul, err error) {
	r := &hopRun{hop: c, release: entity.Use[release](t), t: t}
	if c.Recovers {
		defer func() { entity.TellStep(t, vault, deposit{Name: "farewell of " + c.Name}).Stays() }()
	}
	r.begin(w)

	// The change comes first, so each run that waits has one to undo.
	w.write(Line{Name: c.Name})
	line := &w.Lines[len(w.Lines)-1]
	for i := 0; i < len(c.Rounds) && err == nil; i++ {
		err = r.round(i)
	}
	r.end(w)

	if err == nil && c.Refuses {
		err = errRefused
	}
	switch {
	case err != nil && !c.Takes:
		r.compensate()
		return haul{}, err
	case err != nil:
		r.compensate()
		line.Failure = err.Error()
		r.coins = nil
	case c.Keeps:
		line.Coins = r.coins
	}
	return haul{c.Name, w.Turns, r.coins}, nil
}

// hopRun is one run of a [hop].
type hopRun struct {
	hop
	release
	t *entity.Turn

	isLater bool
	taking  Taking   // what all its takings share
	coins   []string // so far
	struck  []string // those for which it has called, whatever the outcome
}

// begin checks that the run sees the state and the time of the first one.
func (r *hopRun) begin(w *Wallet) {
	t, nonce := r.t, rand.Uint64()
	r.taking.Nonce = entity.Remember(t, nonce)
	r.isLater = r.taking.Nonce != nonce
	if turns := entity.Remember(t, w.Turns); turns != w.Turns {
		r.f.trace.failf("%s has begun after %d turns of wallet %s, and now sees %d", r.Name, turns, t.ID(), w.Turns)
	}
	if began := entity.Remember(t, t.Now().UnixMilli()); began != t.Now().UnixMilli() {
		r.f.trace.failf("%s has begun at %d, and now sees the time %d", r.Name, began, t.Now().UnixMilli())
	}
	if r.Keeps {
		r.taking.Timer = entity.SendAfter(t, 100*time.Millisecond, t.ID(), deposit{Name: "timer of " + r.Name})
		entity.Call(t, meltDown{Coin: "dust of " + r.Name, Writes: true})
		r.taking.Call = t.CallID()
	}
}

// end is where the bugs of a later run strike, after all its steps.
func (r *hopRun) end(w *Wallet) {
	switch {
	case !r.isLater:
	case r.f.glitches(panicGlitch, r.Name):
		panic("the bug of the holder")
	case r.f.glitches(timeoutGlitch, r.Name):
		<-r.f.over.Done()
	case r.f.glitches(unfitGlitch, r.Name):
		w.Unfit = true
	}
}

// round starts the legs of a round in the order of a map, and then waits for each.
func (r *hopRun) round(n int) (failure error) {
	legs := map[int]leg{}
	for i, x := range r.Rounds[n] {
		legs[i] = x
	}
	waits := make([]func() ([]string, error), len(legs))
	for i, x := range legs {
		waits[i] = r.startLeg(x, n == 0)
	}
	for _, wait := range waits {
		coins, err := r.recovering(wait)
		r.coins = append(r.coins, coins...)
		if failure == nil {
			failure = err
		}
	}
	return failure
}

func (r *hopRun) recovering(wait func() ([]string, error)) (coins []string, err error) {
	if r.Recovers {
		defer func() {
			if x := recover(); x != nil {
				coins, err = nil, fmt.Errorf("recovered: %v", x)
			}
		}()
	}
	return wait()
}

// startLeg returns the function that waits for the leg.
func (r *hopRun) startLeg(x leg, isFirst bool) func() ([]string, error) {
	t := r.t
	coinOf := func(s entity.Step[string]) func() ([]string, error) {
		return func() ([]string, error) {
			coin, err := s.Wait()
			if err != nil || coin == "" {
				return nil, err
			}
			return []string{coin}, nil
		}
	}
	switch x.Sort {
	case takeLeg, refusedLeg:
		c := r.taking
		c.Coin, c.Refuses, c.Salt = x.Coin, x.Sort == refusedLeg, 1
		_, hasBegun := r.f.nonces.Load(c.Nonce) // even a later run may be the one that starts the step
		if isFirst && (r.alters || hasBegun && r.f.glitches(otherStepGlitch, r.Name)) {
			c.Salt = 2
		}
		return coinOf(entity.Use[asker](t)(t, x.At, c))
	case hopLeg:
		s := entity.AskStep(t, x.At, *x.Hop).Stays()
		return func() ([]string, error) {
			got, err := s.Wait()
			if err == nil && got.Name != x.Hop.Name {
				r.f.trace.failf("%s has got the reply of %s for %s", r.Name, got.Name, x.Hop.Name)
			}
			return got.Coins, err
		}
	case strikeLeg:
		r.struck = append(r.struck, x.Coin)
		return coinOf(entity.CallStep(t, strike{x.Coin}).Undo(func() { r.melt(x.Coin) }))
	case peekLeg:
		return coinOf(entity.AskStep(t, x.At, glance{}))
	case gateLeg:
		return coinOf(entity.CallStep(t, gate{Ring: x.At, Member: r.Name, Size: x.N}).Undo(nil))
	case knockLeg:
		s := entity.AskStep(t, x.At, knock{}).Undo(nil) // so the next try of its saga knocks anew
		return func() ([]string, error) {
			door, err := s.Wait()
			if door == shut {
				err = errRefused
			}
			return nil, err
		}
	}
	return func() ([]string, error) { return nil, t.Sleep(x.Time) }
}

// compensate gives its coins to the vault, except those for which it has called. Their Undo melts these, unless the
// command commits.
func (r *hopRun) compensate() {
	isStruck := func(coin string) bool { return slices.Contains(r.struck, coin) }
	rest := slices.DeleteFunc(slices.Clone(r.coins), isStruck)
	giveUp := func() entity.Step[struct{}] {
		return entity.TellStep(r.t, vault, deposit{"remains of " + r.Name, rest}).Stays()
	}

	// No abort reaches the steps that no Wait follows.
	if len(rest) > 0 && (!r.WaitsUndo || waitFor(giveUp())() != nil) {
		giveUp()
	}
	for _, coin := range r.coins {
		if r.Takes && isStruck(coin) {
			r.melt(coin)
		}
	}
}

func (r *hopRun) melt(coin string) { entity.CallStep(r.t, meltDown{Coin: coin}).Stays() }

// deposit writes a line.
type deposit struct {
	Name  string
	Coins []string
}

func (c deposit) Apply(_ *entity.Turn, w *Wallet) error {
	w.write(Line{Name: c.Name, Coins: c.Coins})
	return nil
}

// glance passes a holder, and has no coin.
type glance struct{}

func (glance) Passes()                                      {}
func (glance) Answer(*entity.Turn, *Wallet) (string, error) { return "", nil }

type interrupt struct{}

func (interrupt) Passes() {}
func (interrupt) Answer(t *entity.Turn, _ *Wallet) (bool, error) {
	return t.Abort(errInterrupted), nil
}

// unfitness keeps a state from being stored, if it is set.
type unfitness bool

func (u unfitness) MarshalBinary() ([]byte, error) {
	if u {
		return nil, errors.New("the state is unfit")
	}
	return nil, nil
}

func (*unfitness) UnmarshalBinary([]byte) error { return nil }

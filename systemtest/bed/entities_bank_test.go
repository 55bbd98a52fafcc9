//go:build slow

package bed_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// bank is the part of the app of entities in which turns fail, commands wait, timers pile up and
// entities are deleted. Its log is a drawn list of errands, whose outcome does not depend on how
// their commands interleave. So a plain program can do one errand after the other.
type bank struct {
	releases releases
	errands  []errand
	want     *books
	letters  *database[entityLetter]
	registry *registry
	carrier  *carrier
	travel   *travel
	stuck    []Shipment   // those that only an operator ends
	resumes  atomic.Int32 // counts the beginnings and the ends of the operator's commands to resume calls
}

// errand is a command of the bank's log, with all that follows from it.
type errand interface {
	// event returns the command as a release reads it.
	event(Revised) entity.Event
	// plain does the errand as a plain program.
	plain(*books)
}

type entityLetter = sheaf.DeadLetter[entity.Event]

var refusals = sheaf.NewOutput[entityLetter]("refusals")

// unexpectedRefusal begins the report of a command that was rejected, although no method refused it.
const unexpectedRefusal = "unexpected refusal"

// newEmptyBank returns one without errands.
func newEmptyBank(s *stage, x releases) *bank {
	return &bank{
		releases: x,
		want:     &books{accounts: map[string]*Account{}},
		letters:  &database[entityLetter]{w: s.world},
		registry: newRegistry(s.world),
		carrier:  newCarrier(s.world, drawCarrierLimits(s.plan)),
		travel:   &travel{agency: newAgency(s.world)},
	}
}

func newBank(s *stage) *bank {
	b := newEmptyBank(s, drawReleases(s.plan, s.r.reversible))

	// Draw the errands.
	for _, f := range numbered(16 + s.plan.draw(16)) {
		switch kind := s.plan.draw(8); {
		case kind == 0:
			b.errands = append(b.errands, drawMoveIn(s.plan, f.ID))
		case kind <= 2:
			b.errands = append(b.errands, drawWind(s.plan, f.ID, b.releases))
		default:
			b.errands = append(b.errands, drawTransfer(s.plan, f.ID, b.releases))
		}
	}
	b.addShipments(s.plan)
	b.addPatrols(s.plan)
	b.addFetches(newDice(s.seed, 4))
	b.addClearings(newDice(s.seed, 7))
	if s.plan.draw(2) == 0 {
		s.base.SendBytes = burstBound
		b.errands = slices.Insert(b.errands, s.plan.draw(len(b.errands)), burst()...)
	}
	b.travel = drawTravel(s, b.releases)

	s.tracef("entities: %+v, SendBytes %d, carrier %+v", b.releases, s.base.SendBytes, b.carrier.limits)
	for _, e := range b.errands {
		e.plain(b.want)
	}
	return b
}

// addShipments adds some errands that call, in two rows, so that they compete for their limits.
func (b *bank) addShipments(d *dice) {
	for range 2 {
		at := d.draw(len(b.errands))
		for range 2 + d.draw(4) {
			x := drawShipment(d, uint64(len(b.errands)+1), b.releases)
			b.errands = slices.Insert(b.errands, at, errand(x))
			if x.isStuck() {
				b.stuck = append(b.stuck, x.Shipment)
			}
		}
	}
}

// accounts is the number of accounts that all errands share. Their ids count from 1.
const accounts = 3

func drawAccount(d *dice) int { return 1 + d.draw(accounts) }

// Account is the state of every entity of the bank.
type Account struct {
	Revised
	Turns    int // that have counted
	Cents    int
	Heard    [accounts]uint64 // shows the order of the payments from each shared account
	Ticks    uint64           // shows the order of its timers
	Fallback entity.Timer
	Posts    tally
	Patrol   patrolLog
	Terms    terms
}

// enter begins each turn that changes an account.
func (a *Account) enter(t *entity.Turn, command Revised) {
	if a.Turns == 0 {
		a.Revised = command
	}
	if a.Terms != termsAfter(a.Turns) {
		note(t, fmt.Sprintf("it has %v after %d turns", a.Terms, a.Turns))
	}
	a.Turns++
	a.Terms = termsAfter(a.Turns)
	if a.Revised != command {
		note(t, fmt.Sprintf("the state has revision %d, and its command %d", a.Revision, command.Revision))
	}
}

// note emits a row of the account whose turn it is.
func note(t *entity.Turn, what string) {
	entity.Emit(t, rows, row{Key: entity.Key[Account](t.ID()), What: what})
}

// Flaw says how the turn of a command fails. The zero Flaw is none.
type Flaw struct {
	Regrets  bool // it returns an error after it has done everything
	MendedIn int  // before this revision, it panics after it has done everything
}

// drawFlaw draws a flaw for about half of the commands.
func drawFlaw(d *dice, x releases) Flaw {
	regret := Flaw{Regrets: true}
	return oneOf(d, Flaw{}, Flaw{}, Flaw{}, Flaw{MendedIn: x.mendedIn}, regret, regret)
}

// refused reports whether the command is refused in the end.
func (f Flaw) refused() bool { return f.Regrets }

// spoil runs the turn of a command with the flaw.
func (f Flaw) spoil(command Revised, turn func()) error {
	turn()
	if command.Revision < f.MendedIn {
		panic("the bug")
	}
	if f.Regrets {
		return errRefused
	}
	return nil
}

// books are what the plain program of the bank keeps.
type books struct {
	accounts     map[string]*Account // by id
	rows         []row
	letters      []string
	deregistered []uint64
	shipped      []uint64
}

// turn returns an account for a turn that counts.
func (b *books) turn(id string) *Account {
	if b.accounts[id] == nil {
		b.accounts[id] = new(Account)
	}
	b.accounts[id].Turns++
	return b.accounts[id]
}

func (b *books) note(id, what string) {
	b.rows = append(b.rows, row{Key: entity.Key[Account](id), What: what})
}

// reject records the dead letter of a command of the errand n.
func (b *books) reject(id, command string, n uint64) {
	b.letters = append(b.letters, describeLetter(entity.Key[Account](id), command, n))
}

func describeLetter(key, command string, n uint64) string {
	return fmt.Sprint(command, " ", n, " to ", key)
}

// describeLetters describes the dead letters in the sink, by what their JSON shows to an operator.
func (b *bank) describeLetters() (all []string) {
	for _, letter := range b.letters.values() {
		var shown struct {
			Entity, Command string
			Fields          struct{ N uint64 }
		}
		text, err := json.Marshal(letter.Event)
		if err == nil {
			err = json.Unmarshal(text, &shown)
		}
		if err != nil {
			return []string{err.Error()}
		}
		all = append(all, describeLetter(shown.Entity, shown.Command, shown.Fields.N))
	}
	return all
}

// compare compares the accounts of a version with those of the plain program.
func (b *bank) compare(all *shopStates, version int) error {
	for id, plain := range b.want.accounts {
		want := *plain
		want.Terms = termsAfter(want.Turns)
		want.Revised = b.releases.revision(version)
		if s, _ := all.Get(entity.Key[Account](id)); s.Of.Account == nil || *s.Of.Account != want {
			return fmt.Errorf("account %s is %+v, with %+v, want %+v", id, s.Of.Account, s.Pending, want)
		}
	}
	for key, s := range all.All() {
		if s.Of.Account != nil && b.want.accounts[entity.ID(key)] == nil {
			return fmt.Errorf("account %s is %+v, want none", entity.ID(key), s.Of.Account)
		}
	}
	return errors.Join(b.registry.check(b.want.deregistered), b.carrier.check(b.want.shipped))
}

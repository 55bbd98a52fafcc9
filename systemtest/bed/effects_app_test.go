//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// A purchase is a drawn method. It has a buyer and a depot of its own, both with its name. Each time that it begins
// anew is a spree, with a random token. No charge has that token, since its id would follow from it. So the spree
// first greets the bank, which then knows whose charges come.

type (
	mallKinds struct {
		Buyer    *Buyer
		Depot    *Depot
		Checkout *Checkout
	}
	// Buyer has the sprees that have committed.
	Buyer struct{ Slips []slip }
	// Depot has what the sprees have written to another entity.
	Depot struct {
		Sprees []string // that have begun
		Crates []crate
	}
	// Checkout is a saga with one purchase.
	Checkout struct {
		Saga     saga.State
		Purchase purchase
		Insists  bool // it cannot do without that
	}

	// slip is what a spree knows of its effects.
	slip struct {
		Spree    string
		Receipts []string // the ids of the charges on which it counts
		Doubts   []string // the items whose charges have failed in doubt
		Crates   []int    // the moves that have written
		Failures []string // the texts of the errors that it has seen
		IsKept   bool     // it has failed, with entity.Keep
	}
	// crate is a write, or its undoing.
	crate struct {
		Spree  string
		Move   int
		IsBack bool
		At     time.Time
	}
)

type purchase struct {
	Name    string
	Moves   []move
	Refuses bool // after its last move
	Keeps   bool // it returns each error with entity.Keep
}

// move is one piece of a purchase.
type move struct {
	Sort     moveSort
	Word     stepWord
	Declines int // so many ids of each of its items
	Within   time.Duration
	Ignores  bool // the method goes on after its error
}

type moveSort string

const (
	chargeMove moveSort = "charge"
	loopMove   moveSort = "loop" // of equal charges, until one succeeds
	raceMove   moveSort = "race" // of two charges
	writeMove  moveSort = "write"
)

type stepWord string

const (
	undoWord  stepWord = "Undo"
	safeWord  stepWord = "Undo(nil)"
	staysWord stepWord = "Stays"
	noWord    stepWord = "none"
)

// The requests to the bank. The result of a charge is its id.
type (
	greeting struct {
		entity.Returns[struct{}]
		Buyer, Spree string
	}
	cardCharge struct {
		entity.Returns[string]
		Buyer string
		Move  int
		Item  string
	}
	cardVoid struct {
		entity.Returns[struct{}]
		Charge cardCharge
		ID     string
	}
)

const (
	mallKeep   = 20 * time.Second // of the keys of all requests
	loopLength = 3
)

var (
	errNoSale = errors.New("there is no sale")
	// errDeclinedInDoubt marks a move that fails again whenever its calls are made again under their ids.
	errDeclinedInDoubt = errors.New("declined in doubt")
)

// spree is one run of a purchase.
type spree struct {
	slip
	t     *entity.Turn
	buyer string
	bank  *cardBank

	refusals []string // that have left no doubt; each text has its id
}

func (p purchase) Apply(t *entity.Turn, b *Buyer) error {
	_, err := p.Answer(t, b)
	return err
}

func (p purchase) Answer(t *entity.Turn, b *Buyer) (string, error) {
	s := &spree{t: t, buyer: p.Name, bank: entity.Use[*cardBank](t)}
	s.Spree = entity.Remember(t, fmt.Sprintf("spree-%016x", rand.Uint64()))
	err := s.perform(&p)
	if err != nil {
		s.IsKept = true
		s.bank.noteFailure(p.Name)
	}
	b.Slips = append(b.Slips, s.slip)
	if p.Keeps {
		err = entity.Keep(err)
	}
	return s.Spree, err
}

func (s *spree) perform(p *purchase) error {
	entry := entity.TellStep(s.t, s.buyer, enterDepot{s.Spree}).Undo(nil)
	hello := entity.CallStep(s.t, greeting{Buyer: s.buyer, Spree: s.Spree}).Undo(nil)
	if err := errors.Join(waitFor(entry)(), waitFor(hello)()); err != nil {
		return err
	}
	for i, m := range p.Moves {
		if err := s.make(i, m); err != nil && !m.Ignores {
			return fmt.Errorf("%w: %w", errNoSale, err)
		}
	}
	if p.Refuses {
		return errNoSale
	}
	return nil
}

func (s *spree) make(i int, m move) (err error) {
	c := cardCharge{Buyer: s.buyer, Move: i, Item: fmt.Sprint(s.buyer, ".", i)}
	switch {
	case m.Sort == writeMove:
		return s.write(i, m)
	case m.Word == noWord:
		entity.CallStep(s.t, c) // it has no Wait
		return s.t.Sleep(time.Millisecond)
	case m.Sort == raceMove:
		return s.race(c, m)
	case m.Sort == chargeMove:
		return m.markHopeless(s.await(c, s.start(c, m), true))
	}
	for range loopLength {
		if err = s.await(c, s.start(c, m), true); err == nil {
			break
		}
	}
	return m.markHopeless(err)
}

// markHopeless joins the errors of the last round of a move.
func (m move) markHopeless(errs ...error) error {
	for _, err := range errs {
		if m.Word == safeWord || !errors.Is(err, errCardDeclined) || !errors.Is(err, entity.ErrInDoubt) {
			return errors.Join(errs...)
		}
	}
	return errors.Join(errDeclinedInDoubt, errors.Join(errs...))
}

// withWord replaces the word of a step, unless it is to have none.
func withWord[R any](step entity.Step[R], word stepWord, undo func()) entity.Step[R] {
	switch word {
	case undoWord:
		return step.Undo(undo)
	case safeWord:
		return step.Undo(nil)
	case staysWord:
		return step.Stays()
	}
	return step
}

func (s *spree) start(c cardCharge, m move) entity.Step[string] {
	void := func() { entity.CallStep(s.t, cardVoid{Charge: c, ID: s.t.CallID()}) }
	step := withWord(entity.CallStep(s.t, c).Stays(), m.Word, void)
	if m.Within > 0 {
		return step.Within(m.Within)
	}
	return step
}

// await writes the outcome of a charge down.
func (s *spree) await(c cardCharge, step entity.Step[string], countsOnIt bool) error {
	id, err := step.Wait()
	if err == nil {
		s.bank.noteSeen(id)
		if countsOnIt {
			s.Receipts = append(s.Receipts, id)
		}
		return nil
	}

	s.Failures = append(s.Failures, err.Error())
	if slices.Contains(s.refusals, err.Error()) {
		s.bank.m.trace.failf("an id is used after its refusal: %s has got %v twice", c.Item, err)
	}
	if errors.Is(err, entity.ErrInDoubt) {
		s.Doubts = append(s.Doubts, c.Item)
	} else if errors.Is(err, errCardDeclined) {
		s.refusals = append(s.refusals, err.Error())
	}
	if strings.Contains(err.Error(), errCardDeclined.Error()) && !errors.Is(err, errCardDeclined) {
		s.bank.m.trace.failf("the error of %s has lost its identity: %v", c.Item, err)
	}
	return err
}

func (s *spree) race(left cardCharge, m move) error {
	right := left
	right.Item += "b"
	rivals := []entity.Step[string]{s.start(left, m), s.start(right, m)}
	winner, _, err := entity.First(rivals...)
	var errs []error
	for i, c := range []cardCharge{left, right} {
		errs = append(errs, s.await(c, rivals[i], i == winner || m.Word != undoWord))
	}
	if err == nil {
		return nil
	}
	return m.markHopeless(errs...)
}

func (s *spree) write(i int, m move) error {
	back := func() { entity.TellStep(s.t, s.buyer, crate{Spree: s.Spree, Move: i, IsBack: true}) }
	_, err := withWord(entity.TellStep(s.t, s.buyer, crate{Spree: s.Spree, Move: i}), m.Word, back).Wait()
	if err == nil {
		s.Crates = append(s.Crates, i)
	}
	return err
}

func (c crate) Apply(t *entity.Turn, d *Depot) error {
	c.At = t.Now()
	d.Crates = append(d.Crates, c)
	return nil
}

// enterDepot leaves a trace even of a spree that is rolled back. So a backup tells which sprees it has.
type enterDepot struct{ Spree string }

func (c enterDepot) Apply(_ *entity.Turn, d *Depot) error {
	d.Sprees = append(d.Sprees, c.Spree)
	return nil
}

// browse is a step of a saga without an effect.
type browse struct{}

func (browse) Apply(*entity.Turn, *Depot) error { return nil }

// sendPurchase is given to a depot.
type sendPurchase struct{ Purchase purchase }

func (c sendPurchase) Apply(t *entity.Turn, _ *Depot) error {
	entity.Send(t, t.ID(), c.Purchase)
	return nil
}

type abortPurchase struct{}

func (abortPurchase) Passes() {}

func (abortPurchase) Apply(t *entity.Turn, _ *Buyer) error {
	t.Abort(errStopped)
	return nil
}

// outlet is the program of a process of a [mall].
type outlet struct {
	*job
	m       *mall
	buyers  *entity.Instance[mallKinds]
	handler http.Handler
}

// open implements [program].
func (o *outlet) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	buy := func(c Checkout) entity.Event { return entity.Telling(c.Purchase.Name, c.Purchase) }
	idle := func(c Checkout) entity.Event { return entity.Telling(c.Purchase.Name, browse{}) }
	line := bankLine{o.m.bank, o.p}
	limits := entity.CallLimits{Timeout: time.Second}
	if o.seed%8 < 2 {
		limits.PerMember = new(8)
	}
	app := entity.NewApp[mallKinds](o.name,
		entity.Provide(o.m.bank), entity.Answers[purchase](), entity.Applies[crate](), entity.Applies[enterDepot](),
		entity.Applies[browse](), entity.Applies[sendPurchase](), entity.Applies[abortPurchase](),
		entity.Calls(line.greet, limits), entity.Calls(line.charge, limits), entity.Calls(line.void, limits),
		saga.New(1000*time.Hour,
			saga.If(func(c Checkout) bool { return c.Insists }, saga.Tell("no_return", idle, nil)),
			saga.Tell("buy", buy, nil)))
	drawShelves(&app, o.m.world)
	app.Errors = []error{errNoSale}
	app.DeadLetter = func(x sheaf.Rejected[entity.Event]) { o.m.checkSecret("a dead letter", x.Err.Error()) }
	if o.buyers, err = sheaf.Open(ctx, cfg, app); err != nil {
		return nil, err
	}
	o.handler = web.Ask[purchase](o.buyers, web.Config[entity.Event]{Keep: mallKeep, Logger: zap.NewNop()})
	return o.buyers, nil
}

// begin implements [program].
func (o *outlet) begin() {
	if o.elastic || o.p.id == o.members[0] {
		o.keepTrying("attach", func() error {
			_, err := o.buyers.Attach(o.p.ctx, mallSource, o.m.log)
			return err
		})
	}
}

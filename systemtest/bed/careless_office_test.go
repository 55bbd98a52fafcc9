//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// office gives the ventures of a [bazaar], and is their bank. In the end the bank and the vaults must have the
// effects of the ventures that have succeeded, and no others, and none was taken back twice (I31).
type office struct {
	*bazaar
	plans  map[string]*venturePlan // by agent
	orders []*ventureOrder

	books    sync.Mutex // guards payments
	payments map[uuid.UUID]*bankPayment
}

// ventureOrder is a venture that no other has asked for, or a tour.
type ventureOrder struct {
	name string
	way  string        // "caller", "log" or "tour"
	stop time.Duration // after which it is aborted or cancelled; 0 if it is not
	bare string        // names a payment that stays, whose failure ends the venture; empty if it has none

	mu       sync.Mutex // guards the two below
	hasEnded bool
	err      error // that its caller has got
}

type bankPayment struct {
	name     string
	attempts int
	charges  map[string]bool // by the id of the call, as are the voids
	voids    map[string]bool
}

var (
	sureDuties = []string{
		"nugget", "payment", "nuggets in a map", "nap", "race of nuggets", "race of payments", "same id",
	}
	unsureDuties = []string{"refused nugget", "slow payment", "declined payment", "broken payment"}
)

// newOffice draws nothing if the store goes back, since the bank does not.
func newOffice(z *bazaar) *office {
	o := &office{bazaar: z, plans: map[string]*venturePlan{}, payments: map[uuid.UUID]*bankPayment{}}
	if z.restores || leftOut("ventures") {
		return o
	}
	d := newDice(z.seed, 31)
	for i := range 4 {
		x := &ventureOrder{name: fmt.Sprint("u", i), way: oneOf(d, "caller", "caller", "log", "tour")}
		if d.draw(3) == 0 {
			x.stop = time.Duration(1+d.draw(oneOf(d, 300, 3000))) * time.Millisecond
		}
		o.drawVenture(d, x.name, 2)
		switch {
		case x.way == "tour" && d.draw(4) == 0:
			o.drawInsisted(d, x.name+"z")
		case x.way == "tour":
			o.drawVenture(d, x.name+"z", 1)
		case x.way == "caller" && d.draw(4) == 0:
			x.bare = o.addBarePayment(x.name)
		}
		o.orders = append(o.orders, x)
		z.tracef("VENTURE %s by %s, stopped after %v", x.name, x.way, x.stop)
	}
	for _, name := range slices.Sorted(maps.Keys(o.plans)) {
		z.tracef("PLAN %s: %+v", name, *o.plans[name])
	}
	return o
}

// drawVenture draws one that asks agents up to some depth.
func (o *office) drawVenture(d *dice, name string, depth int) {
	plan := &venturePlan{Refuses: d.draw(5) == 0, Waits: d.draw(3) == 0}
	o.plans[name] = plan
	for part := range oneOf(d, 1, 1, 2) {
		var duties []duty
		for i := range 1 + d.draw(3) {
			x := drawDuty(d, fmt.Sprint(name, ".", part, i))
			if depth > 0 && d.draw(4) == 0 {
				x.Sort = oneOf(d, "agent", "agent", "race with an agent")
				o.drawVenture(d, x.Name, depth-1)
			}
			duties = append(duties, x)
		}
		if d.draw(6) == 0 {
			duties = append(duties, duty{Sort: "unawaited", Name: fmt.Sprint(name, ".", part, "u")})
		}
		plan.Parts = append(plan.Parts, duties)
	}
}

func drawDuty(d *dice, name string) duty {
	x := duty{Sort: oneOf(d, sureDuties...), Name: name, Ignores: d.draw(2) == 0, Thorough: d.draw(3) == 0}
	if d.draw(4) == 0 {
		x.Sort = oneOf(d, unsureDuties...)
	}
	if d.draw(3) == 0 {
		x.Within = oneOf(d, 5*time.Millisecond, 200*time.Millisecond, 1500*time.Millisecond)
	}
	return x
}

// drawInsisted draws a venture that is refused at first, and that its saga tries again. It may have an
// effect without an Undo, which must count once.
func (o *office) drawInsisted(d *dice, name string) {
	var duties []duty
	for i := range 1 + d.draw(3) {
		x := drawDuty(d, fmt.Sprint(name, ".", i))
		x.Ignores = true
		duties = append(duties, x)
	}
	if d.draw(2) == 0 {
		duties = slices.Insert(duties, d.draw(len(duties)+1), duty{Sort: "lasting nugget", Name: name + ".lasting"})
	}
	duties = append(duties, duty{Sort: "shut nugget", Name: name + ".shut"})
	o.plans[name] = &venturePlan{Parts: [][]duty{duties}}
}

// addBarePayment gives a venture such a payment, or an agent whose failure the venture does not ignore.
func (o *office) addBarePayment(name string) string {
	duties := &o.plans[name].Parts[0]
	if first := (*duties)[0]; first.Sort == "agent" && !first.Ignores {
		return o.addBarePayment(first.Name)
	}
	*duties = slices.Insert(*duties, min(1, len(*duties)-1), duty{Sort: "bare payment", Name: name + ".bare"})
	return name + ".bare"
}

func (o *office) isInsisted(name string) bool {
	duties := o.plans[name].Parts[0]
	return duties[len(duties)-1].Sort == "shut nugget"
}

func ventureFor(name string) entity.Event { return entity.Telling(name, venture{}) }

func (o *office) parts() []entity.Part {
	reverting := func(name string) entity.Event { return entity.Telling(name, revert{}) }
	tours := saga.New(1000*time.Hour,
		saga.Tell("first",
			func(x Tour) entity.Event { return ventureFor(x.First) },
			func(x Tour) entity.Event { return reverting(x.First) }).Withdrawable(),
		saga.If(func(x Tour) bool { return !x.Insists }, saga.Tell("second",
			func(x Tour) entity.Event { return ventureFor(x.Second) },
			func(x Tour) entity.Event { return reverting(x.Second) })),
		saga.Tell("no_return", func(x Tour) entity.Event { return entity.Telling(x.Second, moveDue{}) }, nil),
		saga.If(func(x Tour) bool { return x.Insists },
			saga.Tell("insisted", func(x Tour) entity.Event { return ventureFor(x.Second) }, nil)))
	limits := entity.CallLimits{Timeout: 2 * time.Second}
	if o.seed%4 == 0 {
		limits.PerMember = new(8)
	}
	return []entity.Part{
		tours, entity.Provide(o), entity.Applies[venture](),
		entity.Applies[venturePart](), entity.Applies[revert](), entity.Applies[moveDue](), entity.Applies[nugget](),
		entity.Answers[stopAgent](), entity.Calls(o.debit, limits), entity.Calls(o.void, limits),
	}
}

// book changes a payment.
func (o *office) book(w deed, change func(*bankPayment)) {
	o.books.Lock()
	defer o.books.Unlock()
	if o.payments[w.Payment] == nil {
		o.payments[w.Payment] = &bankPayment{name: w.Name, charges: map[string]bool{}, voids: map[string]bool{}}
	}
	change(o.payments[w.Payment])
}

// debit charges at once, whatever becomes of its response.
func (o *office) debit(ctx context.Context, id string, c debitCard) (none struct{}, _ error) {
	if c.Sort == "declined payment" {
		return none, entity.Final(errors.New("declined"))
	}
	attempts := 0
	o.book(c.Work, func(p *bankPayment) {
		p.charges[id] = true
		p.attempts++
		attempts = p.attempts
	})
	switch c.Sort {
	case "slow payment", "bare payment":
		<-ctx.Done()
	case "same id":
		if attempts < 2 {
			<-ctx.Done()
		}
	case "broken payment":
		if attempts < 2 {
			return none, errors.New("connection reset")
		}
		return none, entity.Final(errors.New("it has been tried enough"))
	}
	o.pause(ctx, 300*time.Millisecond)
	return none, ctx.Err()
}

// void also prevents a charge that has yet to arrive.
func (o *office) void(ctx context.Context, id string, c voidDebit) (none struct{}, _ error) {
	o.count("ventures: voids", 1)
	o.book(c.Work, func(p *bankPayment) { p.voids[id] = true })
	o.pause(ctx, 300*time.Millisecond)
	return none, ctx.Err()
}

// begin gives the ventures, and sees to their stops.
func (o *office) begin() {
	for _, x := range o.orders {
		switch x.way {
		case "log":
			o.log.add(ventureFor(x.name))
		case "tour":
			tour := Tour{First: x.name, Second: x.name + "z", Insists: o.isInsisted(x.name + "z")}
			o.log.add(entity.Telling(x.name, saga.Start[Tour]{Input: tour}))
		}
		if x.way != "log" {
			o.keepAsking(0, func(ctx context.Context, in *entity.Instance[bazaarKinds]) bool { return o.ask(ctx, in, x) })
		}
		if x.stop == 0 {
			continue
		}
		o.keepAsking(x.stop, func(ctx context.Context, in *entity.Instance[bazaarKinds]) bool {
			if x.way == "tour" {
				err := entity.Tell(ctx, in, x.name, saga.Cancel[Tour]{})
				return err == nil || errors.Is(err, saga.ErrTooLate)
			}
			_, err := entity.Ask(ctx, in, x.name, stopAgent{})
			return err == nil
		})
	}
}

// ask reports whether a venture or a tour has ended, and keeps its outcome.
func (o *office) ask(ctx context.Context, in *entity.Instance[bazaarKinds], x *ventureOrder) (hasEnded bool) {
	var err error
	if x.way == "tour" {
		_, err = saga.Result[Tour](ctx, in, x.name)
		hasEnded = err == nil || errors.Is(err, saga.ErrUndone)
	} else {
		_, err = sheaf.AskOnce[sheaf.Ignored](ctx, in, sheaf.Once{ID: x.name, Keep: time.Hour}, ventureFor(x.name))
		_, refused := errors.AsType[*sheaf.RefusedError](err)
		hasEnded = err == nil || refused && !errors.Is(err, sheaf.ErrMayCount)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.hasEnded, x.err = hasEnded, err
	return hasEnded
}

func (x *ventureOrder) outcome() (hasEnded bool, _ error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.hasEnded || x.way == "log", x.err
}

func (o *office) isAnswered() bool {
	return !slices.ContainsFunc(o.orders, func(x *ventureOrder) bool {
		hasEnded, _ := x.outcome()
		return !hasEnded
	})
}

// audit takes the sealed agents and vaults, by their keys.
func (o *office) audit(sealed map[string]bazaarKinds) {
	got := o.effectsOutside(sealed)
	want := map[string]int{}
	for _, x := range o.orders {
		_, err := x.outcome()
		agent := sealed[entity.Key[Agent](x.name)].Agent
		isDone := agent != nil && agent.Done
		if x.way != "log" && isDone != (err == nil) {
			o.failf("the venture %s has ended with %v, and its agent is %+v", x.name, err, agent)
		}
		if isDone {
			o.addWorks(want, sealed, x.name)
		}
		if isDone && x.way == "tour" {
			o.addWorks(want, sealed, x.name+"z")
		}
		o.auditDoubt(x, err, got[x.bare] > 0)
		o.countOutcome(x, err)
		delete(got, x.bare)
	}
	if !maps.Equal(got, want) {
		o.failf("the effects of the ventures differ from their outcomes: got %v, want %v", got, want)
	}
}

// effectsOutside returns how often each effect stands at the bank and in the vaults.
func (o *office) effectsOutside(sealed map[string]bazaarKinds) map[string]int {
	all := map[string]int{}
	o.books.Lock()
	defer o.books.Unlock()
	for _, p := range o.payments {
		if len(p.voids) > 1 || len(p.charges) > 1 {
			o.failf("the payment %s was made %d times, and taken back %d times", p.name, len(p.charges), len(p.voids))
		}
		if len(p.voids) == 0 {
			all[p.name] += len(p.charges)
		}
	}
	for key, of := range sealed {
		if of.Agent != nil && of.Agent.WasEarly {
			o.failf("%s has timed out before its date", key)
		}
		if of.Vault == nil {
			continue
		}
		for name, n := range of.Vault.In {
			all[name] += n
		}
		for name, n := range of.Vault.Out {
			all[name] -= n
		}
	}
	maps.DeleteFunc(all, func(_ string, n int) bool { return n == 0 })
	return all
}

// addWorks adds the effects of a venture that has succeeded.
func (o *office) addWorks(effects map[string]int, sealed map[string]bazaarKinds, name string) {
	agent := sealed[entity.Key[Agent](name)].Agent
	if agent == nil || !agent.Done {
		o.failf("the venture %s counts as done, and its agent is %+v", name, agent)
		return
	}
	for _, w := range agent.Works {
		if w.IsAgent {
			o.addWorks(effects, sealed, w.Name)
		} else {
			effects[w.Name]++
		}
	}
}

// auditDoubt checks that an error says so if a payment stands, and only if one may.
func (o *office) auditDoubt(x *ventureOrder, err error, stands bool) {
	isInDoubt := errors.Is(err, entity.ErrInDoubt)
	if stands && !isInDoubt || isInDoubt && x.bare == "" {
		o.failf("the venture %s has ended with %v; in doubt: %v; a payment stands: %v", x.name, err, isInDoubt, stands)
	}
}

func (o *office) countOutcome(x *ventureOrder, err error) {
	switch {
	case x.way == "log":
	case errors.Is(err, entity.ErrInDoubt):
		o.count("ventures: in doubt", 1)
	case errors.Is(err, saga.ErrUndone):
		o.count("ventures: tours undone", 1)
	case err == nil && x.way == "tour" && o.isInsisted(x.name+"z"):
		o.count("ventures: tours retried", 1)
	case err == nil:
		o.count("ventures: done", 1)
	case strings.Contains(err.Error(), errStopped.Error()):
		o.count("ventures: aborted", 1)
	default:
		o.count("ventures: refused", 1)
	}
}

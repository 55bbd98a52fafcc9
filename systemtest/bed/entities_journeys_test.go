//go:build slow

package bed_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// Journey is a saga. It books a seat with the [agency], holds money in a till, waits for an approval,
// and pays the agency. Releases after the first add a step, which stamps the till. Some journeys
// skip that, and a sleep follows it. Its log starts and approves it twice, and its end says
// how it must end. In some schedules it also takes an [Insurance].
type Journey struct {
	Revised
	Saga     saga.State
	N        uint64
	End      journeyEnd
	MendedIn int    // before this revision, its till refuses to give the money back
	Fare     int    // what it holds in its till
	Seat     string // the result of the first step
	Approver uint64 // set by the signal

	Ticket *structpb.Struct        // the first step writes the seat into it
	Visa   *wrapperspb.UInt64Value // the signal replaces it, perhaps while a step runs
}

type journeyEnd string

const (
	travels   journeyEnd = "travels"   // all steps are done, unless the payment has no luck and gives up
	noMoney   journeyEnd = "no money"  // its till refuses
	calledOff journeyEnd = "cancelled" // at some moment before its approval
	badCard   journeyEnd = "bad card"  // the payment is refused
	noReply   journeyEnd = "no reply"  // the payment is made, and all responses are lost
)

// Till adds up what the journeys hold in it.
type Till struct {
	Held, Stamps int
	Fees         *wrapperspb.Int64Value // as much as Held
}

// withhold is the command of a step, or of its undoing.
type withhold struct {
	Revised
	Held, Stamps int
	Flaw         Flaw
}

func (c withhold) Apply(_ *entity.Turn, t *Till) error {
	t.Held += c.Held
	t.Stamps += c.Stamps
	if t.Fees == nil {
		t.Fees = wrapperspb.Int64(0)
	}
	t.Fees.Value += int64(c.Held) // in place, so that a refusal must undo it inside the message
	if c.Flaw.Regrets || c.Revision < c.Flaw.MendedIn {
		return errRefused
	}
	return nil
}

const tills = 2

func (j Journey) id() string   { return fmt.Sprint(j.N) }
func (j Journey) till() string { return fmt.Sprint(j.N % tills) }

func (j Journey) hold() entity.Event {
	return entity.Telling(j.till(), withhold{Revised: j.Revised, Held: j.Fare, Flaw: Flaw{Regrets: j.End == noMoney}})
}

func (j Journey) release() entity.Event {
	return entity.Telling(j.till(), withhold{Revised: j.Revised, Held: -j.Fare, Flaw: Flaw{MendedIn: j.MendedIn}})
}

func (j Journey) needsStamp() bool    { return j.N%3 > 0 }
func (j Journey) rest() time.Duration { return time.Duration(j.N%4) * 300 * time.Millisecond }

func stamping(stamps int) func(Journey) entity.Event {
	return func(j Journey) entity.Event {
		return entity.Telling(j.till(), withhold{Revised: j.Revised, Stamps: stamps})
	}
}

// journeyParts returns the saga of a version.
func journeyParts(a *agency, x releases, version int) []entity.Part {
	const long = 1000 * time.Hour
	own := x.revision(version)
	seats := a.w.spread(entity.CallLimits{Timeout: 500 * time.Millisecond, Parallel: 3})
	pays := a.w.spread(entity.CallLimits{Timeout: 500 * time.Millisecond, GiveUpAfter: 4 * time.Second})
	steps := []saga.Step[Journey]{
		saga.Call("seat", a.seater(own), a.cancel, seats),
		saga.Tell("hold", Journey.hold, Journey.release),
		saga.Wait[Journey]("approval", long, "Approver", "Visa"),
		saga.Call("pay", a.pay, a.cancel, pays),
	}
	if a.w.insures() {
		steps = slices.Insert(steps, 2, saga.Child("insure", Journey.insure, (*Journey).addPremium))
	}
	if version > 0 {
		steps = slices.Insert(steps, 1, saga.Tell("stamp", stamping(1), stamping(-1)))
		steps[1] = saga.If(Journey.needsStamp, steps[1])
		steps = slices.Insert(steps, 2, saga.Sleep("rest", Journey.rest))
	}
	parts := []entity.Part{
		saga.New(long, steps...),
		saga.New(long, saga.Tell("hold", Insurance.hold, Insurance.release)),
		entity.Applies[withhold](),
	}
	for from := range version {
		if x.converting&(1<<from) != 0 {
			parts = append(parts, stepFrom[Journey](from), stepFrom[Insurance](from), stepFrom[withhold](from))
		}
	}
	return parts
}

// travel is the plan of the journeys, with their log.
type travel struct {
	journeys []Journey
	log      []func(Revised) entity.Event
	agency   *agency
}

func drawTravel(s *stage, x releases) *travel {
	t := &travel{agency: newAgency(s.world)}
	var later []func(Revised) entity.Event
	for _, f := range numbered(4 + s.plan.draw(6)) {
		j := Journey{N: f.ID, Fare: int(f.ID), MendedIn: oneOf(s.plan, 0, x.mendedIn)}
		j.End = oneOf(s.plan, travels, travels, travels, noMoney, calledOff, calledOff, badCard, noReply)
		t.journeys = append(t.journeys, j)
		t.log = append(t.log, j.start)
		later = append(later, j.start, j.decide)
		if s.plan.draw(2) == 0 {
			t.log = append(t.log, j.decide)
		}
	}
	t.log = append(t.log, later...)
	return t
}

func (j Journey) start(r Revised) entity.Event {
	j.Revised = r
	j.Ticket = j.ticket("")
	j.Visa = wrapperspb.UInt64(0)
	return entity.Telling(j.id(), saga.Start[Journey]{Input: j})
}

func (j Journey) ticket(seat string) *structpb.Struct {
	return &structpb.Struct{Fields: map[string]*structpb.Value{
		"journey": structpb.NewStringValue(j.id()), "seat": structpb.NewStringValue(seat),
	}}
}

func (j Journey) decide(Revised) entity.Event {
	if j.End == calledOff || j.End == noMoney {
		return entity.Telling(j.id(), saga.Cancel[Journey]{})
	}
	set := Journey{Approver: j.N, Visa: wrapperspb.UInt64(j.N)}
	return entity.Telling(j.id(), saga.Signal[Journey]{Step: "approval", Set: set})
}

// compare returns an error unless all of each journey stands, or none of it.
func (t *travel) compare(all *shopStates, revision Revised) error {
	want := map[string]Till{}
	for _, planned := range t.journeys {
		s, _ := all.Get(entity.Key[Journey](planned.id()))
		j := s.Of.Journey
		if j == nil || !j.Saga.Ended() || j.Revised != revision || s.Pending.Len() != 1 {
			return fmt.Errorf("journey %d is %+v, with %+v", planned.N, j, s.Pending)
		}
		if err := errors.Join(j.checkEnd(), j.checkInsurance(all), t.agency.check(j)); err != nil {
			return fmt.Errorf("journey %d is %+v: %w", planned.N, j, err)
		}
		till := want[j.till()]
		if j.Saga.Status == saga.Done {
			till.Held += j.Fare
			// The release that has added the sleep has also given the stamp a condition.
			if j.hasStep("stamp") && (j.needsStamp() || !j.hasStep("rest")) {
				till.Stamps++
			}
		}
		want[j.till()] = till
	}
	for id, till := range want {
		s, _ := all.Get(entity.Key[Till](id))
		got := cmp.Or(s.Of.Till, &Till{})
		if got.Held != till.Held || got.Stamps != till.Stamps || got.Fees.GetValue() != int64(till.Held) {
			return fmt.Errorf("till %s is %+v, with %+v, want %+v", id, got, s.Pending, till)
		}
	}
	return nil
}

func (j *Journey) hasStep(name string) bool {
	return slices.ContainsFunc(j.Saga.Steps, func(x saga.StepState) bool { return x.Name == name })
}

func (j *Journey) checkEnd() error {
	last := j.Saga.Steps[len(j.Saga.Steps)-1]
	paid := last.Status != saga.Pending
	switch {
	case j.Saga.Status == saga.Done && j.End != travels:
		return errors.New("it must not be done")
	case paid != (j.End != calledOff && j.End != noMoney):
		return errors.New("it has ended at the wrong step")
	case j.Ticket != nil && !proto.Equal(j.Ticket, j.ticket(j.Seat)), paid && j.Ticket == nil:
		return errors.New("its ticket is wrong")
	case paid && (j.Approver != j.N || j.Visa.GetValue() != j.N):
		return errors.New("it lacks the field of its signal")
	}
	return nil
}

//go:build slow

package stores_test

import (
	"context"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// The app of the club. Stores hold the names of these types, of their fields and of the steps.
type (
	club struct {
		Patron   *Patron
		Gate     *Gate
		Festival *Festival
		Stage    *Stage
	}

	// Patron has two schedules.
	Patron struct {
		Card    card
		Notes   string                   // so large that a journal gets patches
		Fees    []*timestamppb.Timestamp // the planned time of each run of the schedule "fee"
		Letters int                      // the runs of the schedule "letter", and those that it has missed
		Visits  int
	}

	// Gate counts the events of the inlet.
	Gate struct{ Last, Disorder int }

	// Festival is a saga that runs the Stage with its id as a child, and then waits for its opening.
	Festival struct {
		Saga  saga.State
		Built *timestamppb.Timestamp
	}

	// Stage is a saga that waits for its permit, and then makes a call.
	Stage struct {
		Saga  saga.State
		Built *timestamppb.Timestamp
	}

	enrol      struct{ Card card }
	payFee     struct{ Cents *wrapperspb.Int64Value }
	sendLetter struct{}
	visit      struct{ Refuse bool }
	leave      struct{}
	passGate   struct{ N int }
)

// card has protobuf messages as a field, in a list and in a map. A structpb.Value has a oneof.
type card struct {
	Issued *timestamppb.Timestamp
	Names  []*wrapperspb.StringValue
	Extras map[string]*structpb.Value
}

const (
	feeCents    = 300
	letterEvery = 70 * time.Second
	builtAt     = 1234 // seconds since 1970
)

func cardOf(id string) card {
	return card{
		Issued: &timestamppb.Timestamp{Seconds: 60, Nanos: 7},
		Names:  []*wrapperspb.StringValue{wrapperspb.String(id), wrapperspb.String("")},
		Extras: map[string]*structpb.Value{
			"seat":  structpb.NewNumberValue(17),
			"vegan": structpb.NewBoolValue(false),
		},
	}
}

func (c enrol) Apply(t *entity.Turn, p *Patron) error {
	p.Card = c.Card
	p.Notes = strings.Repeat("a long note ", 400)
	everyMinute := entity.Schedule{Cron: "* * * * *", Zone: "Europe/Berlin", CatchUp: 100}
	if err := entity.Repeat(t, "fee", everyMinute, payFee{wrapperspb.Int64(feeCents)}); err != nil {
		return err
	}
	return entity.Repeat(t, "letter", entity.Schedule{Every: letterEvery}, sendLetter{})
}

func (c payFee) Apply(t *entity.Turn, p *Patron) error {
	if c.Cents.GetValue() != feeCents {
		return errRefused
	}
	due, _ := t.Due()
	p.Fees = append(p.Fees, timestamppb.New(due))
	return nil
}

func (sendLetter) Apply(t *entity.Turn, p *Patron) error {
	_, missed := t.Due()
	p.Letters += 1 + missed
	return nil
}

func (c visit) Apply(_ *entity.Turn, p *Patron) error {
	if c.Refuse {
		return errRefused
	}
	p.Visits++
	return nil
}

func (leave) Apply(t *entity.Turn, _ *Patron) error {
	t.Delete()
	return nil
}

func (c passGate) Apply(_ *entity.Turn, g *Gate) error {
	if c.N != g.Last+1 {
		g.Disorder++
	}
	g.Last = c.N
	pass(time.Millisecond) // so epochs end within a long message
	return nil
}

func clubApp() sheaf.App[string, entity.Event, entity.State[club]] {
	build := func(_ context.Context, _ string, s *Stage) error {
		s.Built = &timestamppb.Timestamp{Seconds: builtAt}
		return nil
	}
	tearDown := func(context.Context, string, string, Stage) error { return nil }
	app := entity.NewApp[club]("club",
		entity.History(5, 24*time.Hour),
		entity.Applies[enrol](), entity.Applies[payFee](), entity.Applies[sendLetter](),
		entity.Applies[visit](), entity.Applies[leave](), entity.Applies[passGate](),
		saga.New(24*time.Hour,
			saga.Child("stage",
				func(f Festival) (string, Stage) { return f.Saga.ID, Stage{} },
				func(f *Festival, done Stage) { f.Built = done.Built }),
			saga.Wait[Festival]("opening", 24*time.Hour)),
		saga.New(24*time.Hour,
			saga.Wait[Stage]("permit", 24*time.Hour),
			saga.Call("build", build, tearDown, entity.CallLimits{})))
	app.Errors = append(app.Errors, errRefused)
	app.IdleAfter = time.Second // the producer of its inlet goes away
	return app
}

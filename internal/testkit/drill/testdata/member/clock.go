package main

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/history"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	// Clock has a schedule, and protobuf messages as fields.
	Clock struct {
		First, Last *timestamppb.Timestamp
		Counted     int64
		StruckBy    drill.Release
		Crossings   drill.Crossings
	}

	// Tour is a saga whose only step is the Leg with its id.
	Tour struct{ Saga saga.State }
	Leg  struct{ Saga saga.State }

	wind   struct{}
	strike struct{}
)

func partsOfClock() []entity.Part {
	travel := func(ctx context.Context, _ string, _ *Leg) error { return takeTime(ctx) }
	return []entity.Part{
		entity.History(drill.HistoryLines, time.Hour),
		entity.Applies[wind](),
		entity.Applies[strike](),
		saga.New(time.Hour, saga.Call("travel", travel, nil, entity.CallLimits{})),
		saga.New(time.Hour, saga.Child("leg",
			func(x Tour) (string, Leg) { return x.Saga.ID, Leg{} },
			func(*Tour, Leg) {})),
	}
}

// useClock is a part of the turn of event i.
func useClock(t *entity.Turn, i int64) {
	if i == 1 {
		entity.Send(t, "tower", wind{})
	}
	if i%drill.SagaEvery == 0 {
		entity.Send(t, drill.TripOf(i), saga.Start[Tour]{})
	}
}

func (wind) Apply(t *entity.Turn, _ *Clock) error {
	return entity.Repeat(t, "strike", entity.Schedule{Every: drill.ClockEvery}, strike{})
}

func (strike) Apply(t *entity.Turn, c *Clock) error {
	due, missed := t.Due()
	if c.First == nil {
		c.First = timestamppb.New(due)
		missed = 0
	}
	c.Last = timestamppb.New(due)
	c.Counted += 1 + int64(missed)
	c.Crossings.Add(c.StruckBy, release)
	c.StruckBy = release
	return nil
}

func summarizeClock(all *drill.States, key string, s state) {
	if c := s.Of.Clock; c != nil {
		all.Clock = drill.Clock{
			First: c.First.AsTime(), Last: c.Last.AsTime(), Counted: c.Counted, Crossings: c.Crossings,
			Lines: len((*history.Log)(s.History).Lines()),
		}
	}
	if x := s.Of.Tour; x != nil {
		all.Tours[entity.ID(key)] = string(x.Saga.Status)
	}
}

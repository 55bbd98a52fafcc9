//go:build cloud

package servertest_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

type (
	Clock  struct{ Rings int }
	Clocks struct{ Clock *Clock }

	wind struct{}
	ring struct{}
)

const (
	rings   = 40
	ringGap = 25 * time.Millisecond
)

func (wind) Apply(t *entity.Turn, _ *Clock) error {
	for i := range rings {
		entity.SendAfter(t, time.Duration(i+1)*ringGap, t.ID(), ring{})
	}
	return nil
}

func (ring) Apply(_ *entity.Turn, c *Clock) error {
	c.Rings++
	return nil
}

// A bucket bills each epoch, so timers bring at most one in each Config.Epoch. On a disk, each of these brings its own.
func TestServersGatherTimers(t *testing.T) {
	servertest.Run(t, func(t *testing.T, server servertest.Server) {
		const epoch = 300 * time.Millisecond
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		app := entity.NewApp[Clocks]("clocks", entity.Applies[wind](), entity.Applies[ring]())
		in, err := sheaf.Open(ctx, sheaf.Config{State: server.Config(t), Epoch: epoch}, app)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(ctx)
		sender, err := in.Producer(ctx, "desk")
		if err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		if _, err := sheaf.Ask[sheaf.Ignored](ctx, sender, entity.Telling("a", wind{})); err != nil {
			t.Fatal(err)
		}
		first := in.Status().Epoch
		for rung := 0; rung < rings; <-time.After(ringGap) {
			s, _, _, err := in.GetSealed(ctx, entity.Key[Clock]("a"))
			if err != nil {
				t.Fatalf("after %d rings: %v", rung, err)
			}
			if s.Of.Clock != nil {
				rung = s.Of.Clock.Rings
			}
		}

		epochs, took := int(in.Status().Epoch-first), time.Since(began)
		if most := int(took/epoch) + 2; epochs > most {
			t.Errorf("%d timers brought %d epochs in %v, want at most %d", rings, epochs, took, most)
		}
	})
}

//go:build slow

package stores_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// Raffle has two timers, and cancels both before they are due.
type Raffle struct {
	Closing entity.Timer
	Log     string
}

type raffleKinds struct{ Raffle *Raffle }

type (
	openRaffle  struct{}
	closeRaffle struct{}
	drawRaffle  struct{}
	echoTimer   struct{ Timer entity.Timer }
)

func (openRaffle) Apply(t *entity.Turn, r *Raffle) error {
	r.Closing = entity.SendAfter(t, 3*time.Hour, t.ID(), closeRaffle{})
	return nil
}

func (closeRaffle) Apply(_ *entity.Turn, r *Raffle) error {
	r.Log += "closed"
	return nil
}

func (c echoTimer) Answer(*entity.Turn, *Raffle) (entity.Timer, error) { return c.Timer, nil }

// Apply runs again after the crash, and must then put the same Timer into its step.
func (drawRaffle) Apply(t *entity.Turn, r *Raffle) error {
	reminder := entity.SendAfter(t, 3*time.Hour, t.ID(), closeRaffle{})
	echoed, err := entity.AskStep(t, "clerk", echoTimer{reminder}).Wait()
	if err != nil {
		return err
	}
	if err := t.Sleep(2 * time.Hour); err != nil {
		return err
	}
	if err := t.Sleep(time.Minute); err != nil { // this release stores what the run has drawn, and runs it once more
		return err
	}
	r.Log += fmt.Sprintf("equal: %t; cancelled: %t, %t", echoed == reminder, t.Cancel(echoed), t.Cancel(r.Closing))
	return nil
}

func openRaffles(t *testing.T, dir string) *entity.Instance[raffleKinds] {
	t.Helper()
	app := entity.NewApp[raffleKinds]("raffles",
		entity.Applies[openRaffle](),
		entity.Applies[closeRaffle](),
		entity.Applies[drawRaffle](),
		entity.Answers[echoTimer](),
	)
	in, err := sheaf.Open(t.Context(), smallStore(dir), app)
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

func TestReleasedTimersCanBeCancelled(t *testing.T) {
	t.Parallel()
	releasetest.Script{Name: "raffle", Since: "v0.8.0", Virtual: true, Write: writeRaffle, Continue: continueRaffle}.Run(t)
}

func writeRaffle(t *testing.T, dir string) {
	in := openRaffles(t, dir)
	must(t, entity.Tell(t.Context(), in, "spring", openRaffle{}))
	sender, err := in.Producer(t.Context(), "host")
	must(t, err)
	_, err = sender.Send(t.Context(), entity.Telling("spring", drawRaffle{}))
	must(t, err)
	pass(time.Minute)
}

func continueRaffle(t *testing.T, dir, _ string) {
	in := openRaffles(t, dir)
	pass(4 * time.Hour)
	want := map[string]string{"Raffle/spring": "equal: true; cancelled: true, true"}
	wantSame(t, "the raffles", raffleLogs(t, in), want)
}

func raffleLogs(t *testing.T, in *entity.Instance[raffleKinds]) map[string]string {
	logs := map[string]string{}
	for key, state := range scanned(t, in) {
		logs[key] = state.Of.Raffle.Log
	}
	return logs
}

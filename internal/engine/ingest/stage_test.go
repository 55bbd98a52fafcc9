package ingest

import (
	"errors"
	"io"
	"testing"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/enginetest"
)

// TestRefusingProducerStagesNothing: a staged event passes no check, so each reason to refuse
// events must end the staging.
func TestRefusingProducerStagesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		refuse func(*Producer)
		want   error
	}{
		"it closes":    {(*Producer).shut, api.ErrClosed},
		"it yields":    {func(p *Producer) { p.setYielding(true) }, api.ErrFenced},
		"it has ended": {func(p *Producer) { p.fail(io.ErrClosedPipe) }, io.ErrClosedPipe},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProducer(generation{"p", 1}, partsOf(enginetest.New(t, memberAt("a"), 1)).Producers.target)
			sender := p.Sender().(Sender[int])
			p.history.openStage(maxStaged)
			if at, err := sender.Send(t.Context(), 1); at != 1 || err != nil || p.history.staged != 1 {
				t.Fatalf("got position %d and %v with %d staged, want one staged event", at, err, p.history.staged)
			}
			c.refuse(p)
			if _, err := sender.Send(t.Context(), 2); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

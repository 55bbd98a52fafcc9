package histories_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/examples/internal/campaign"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// With a journal, Ask and Await return states that no epoch has yet, while Get reads sealed ones.
func TestHistoriesWithAJournalAreLinearizable(t *testing.T) {
	if *faults == 0 {
		t.Skip("needs the flag -faults")
	}
	state := backend.Disk(t.TempDir())
	state.InstanceID = "n0"
	h := &history{at: ports(proctest.FreePorts(t, 1)), began: time.Now(), byID: map[string][]porcupine.Operation{}}
	defer h.check(t)

	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for id := range 48 {
		clients.Go(func() { h.client(ctx, id, 0, []verb{ask, get, await}[id%3]) })
	}

	for round := range 3 * *faults {
		state.Journal = round%3 == 2
		process := campaign.Start(t, state, fmt.Sprint(h.at))
		for enough := h.swapped[0].Load() + 8*registers; h.swapped[0].Load() < enough; <-time.After(time.Millisecond) {
			if process.HasEnded() {
				t.Fatal(process.Err())
			}
		}
		process.Kill()
	}
}

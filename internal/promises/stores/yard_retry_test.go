//go:build slow

package stores_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// The retry of "Bench/anew" has kept no steps, and its tries have made a call under an id of its request.
func TestReleasedRetryRepeatsNoCallThatStaysUnasked(t *testing.T) {
	t.Parallel()
	dir := releasetest.Copy(t, releasetest.Archive("v0.8.0", "yard-"+string(inMemory)))
	atRestart(t, "crash", func(t *testing.T) {
		c := inMemory.config(t, fromCrash.copy(t, dir))
		c.Log = zap.NewNop()
		outside := loadSupplier(t, dir)
		before := outside.slots()
		in, err := sheaf.Open(t.Context(), c, yardApp(outside, true))
		must(t, err)
		defer releasetest.Crash(in)

		must(t, entity.Tell(t.Context(), in, "gate", jot{"opened"}))
		<-time.After(2 * time.Minute)
		if got := outside.slots(); got != before {
			t.Errorf("the supplier has had %d calls for slots, and %d before the upgrade", got, before)
		}
		if problems := fmt.Sprint(in.Status().Problems); !strings.Contains(problems, `holds entity "Bench/anew"`) {
			t.Errorf("no problem names the retry: %s", problems)
		}

		orderHolder(t, c.State, "anew", steer.Accept, steps.AcceptsUnknownCalls)
		<-time.After(2 * time.Minute)
		if got := outside.slots(); got != before+1 {
			t.Errorf("after the operator's word, the supplier has had %d calls for slots, want %d", got, before+1)
		}
	})
}

// slots counts the calls that have taken one.
func (s *supplier) slots() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for part := range s.IDs {
		if strings.HasPrefix(part, slotTaken) {
			n++
		}
	}
	return n
}

//go:build slow

package bridge_test

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// wordEachSecond is an endless source.
type wordEachSecond struct{}

func (wordEachSecond) Log() string  { return "clock" }
func (wordEachSecond) Close() error { return nil }

func (s wordEachSecond) Open(context.Context, uint64) (sheaf.Reader[word], error) { return s, nil }

func (wordEachSecond) Read(ctx context.Context, into []word, _ []uint64) (int, error) {
	select {
	case <-time.After(time.Second):
		into[0] = word{Key: "b"}
		return 1, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func TestInletThatStopsWhileEpochsWaitFreesItsNameLater(t *testing.T) {
	bubble(t, func(t *testing.T) {
		open := func(dir string) *rig {
			state := backend.Local(dir)
			state.Journal, state.VnodeCapacity = true, 2
			in, err := sheaf.Open(t.Context(), sheaf.Config{State: state, Epoch: time.Hour}, lists())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = in.Close(t.Context()) })
			return &rig{t: t, system: newSystem(), in: in}
		}
		attach := func(r *rig) {
			_, err := r.in.Attach(t.Context(), "clock", wordEachSecond{})
			wantError(t, "attach", err, nil)
		}

		// A copy stands for a crash, with unsealed events of the source in the journal.
		dir, crashed := t.TempDir(), t.TempDir()
		r := open(dir)
		attach(r)
		for range 2 {
			<-time.After(2200 * time.Millisecond)
			_, err := sheaf.Ask[sheaf.Ignored](t.Context(), r.in, word{Key: "b"})
			wantError(t, "ask", err, nil)
		}
		synctest.Wait()
		wantError(t, "copy", os.CopyFS(crashed, os.DirFS(dir)), nil)

		r = open(crashed)
		inlet := r.inlet()
		s := supply(t, r.system, inlet, 10, nil)
		<-time.After(5 * time.Second)
		wantType[*sheaf.UnreadError](t, "flush", r.in.Flush(t.Context()), "clock")
		r.stop(inlet)
		attach(r)
		<-time.After(time.Minute)
		r.inlet()
		s.awaitSealed(t, 10)
		r.wantNumbers(10)
	})
}

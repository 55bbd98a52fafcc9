//go:build slow && !windows

package early_test

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// The progress of calls alone causes no record. But the floor cannot rise above a loss without one.
func TestIdleProgramWithCallsMendsItsEmptiedStore(t *testing.T) {
	dir, crashed := t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		bill := func(context.Context, string, charge) (int, error) { return 0, nil }
		open := func(dir string) *entity.Instance[kinds] {
			app := entity.NewApp[kinds]("shop", entity.Applies[take](), entity.Calls(bill, entity.CallLimits{}))
			in := must(sheaf.Open(ctx, sheaf.Config{State: backend.Disk(dir)}, app))
			t.Cleanup(func() {
				soon, cancel := context.WithTimeout(context.Background(), time.Minute)
				defer cancel()
				if err := in.Close(soon); err != nil {
					t.Error(err)
				}
			})
			return in
		}
		in := open(dir)
		must(0, entity.Tell(ctx, in, "a", take{}))
		<-time.After(3 * time.Second)
		must(0, os.RemoveAll(dir))
		must(0, entity.Tell(ctx, in, "a", take{}))

		<-time.After(time.Minute)
		synctest.Wait()
		if problems := in.Status().Problems; len(problems) > 0 {
			t.Fatalf("after a minute the status has %v", problems)
		}
		must(0, os.CopyFS(crashed, os.DirFS(dir)))
		if got := must(entity.Get[Stock](ctx, open(crashed), "a")); got.Taken != 2 {
			t.Errorf("after a crash: got %+v, want 2 taken", got)
		}
	})
}

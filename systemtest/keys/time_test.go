//go:build slow

package keys_test

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestOutageUsesUpNoTimeOfAKey(t *testing.T) {
	onEachStore(t, func(_ *testing.T, b *bank) {
		b.want("at first", "a", 1)
		for _, end := range []func(){b.crash, b.close, b.crash} {
			end()
			<-time.After(70 * time.Minute)
			b.open()
			<-time.After(70 * time.Second)
			b.want("after an outage", "a", 1)
			<-time.After(2 * time.Second) // for the seal, without which the next outage would begin earlier
		}
		<-time.After(30 * time.Second)
		b.want("after its time of running", "a", 2)
	})
}

func TestKeyOutlastsAStoreThatTakesNoCommit(t *testing.T) {
	t.Parallel()
	// A record that is held lands after the outage, with the clock of its beginning.
	for name, rule := range map[string]backendtest.Rule{
		"it hangs": {Op: backendtest.Create, Hold: true},
		"it fails": {Op: backendtest.Create},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &bank{t: t, state: backend.Local(t.TempDir())}
				b.state.VnodeCapacity = 2
				b.open()
				defer b.crash()
				try := func() (int, error) {
					ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
					defer cancel()
					return entity.AskOnce(ctx, b.in, sheaf.Once{ID: "a", Keep: keep}, "ann", deposit{})
				}
				_, err := try()
				must(t, err)

				down := b.faults.Add(rule)
				for range 12 {
					if _, err := try(); err == nil {
						t.Fatal("a try has got a reply without a commit")
					}
				}
				b.faults.Remove(down)
				down.Release()
				number, err := try()
				for err != nil {
					number, err = try()
				}
				if again, _ := try(); number != 1 || again != 1 {
					t.Errorf("after the outage the request is deposit %d and then %d, want 1", number, again)
				}
			})
		})
	}
}

func TestKeyOutlastsTheOutageOfACluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, (&bank{}).app(), 3)
		want := func(when string, member, number int) {
			t.Helper()
			once := sheaf.Once{ID: "a", Keep: time.Minute}
			got, err := entity.AskOnce(t.Context(), c.Member(member), once, "ann", deposit{})
			if got != number || err != nil {
				t.Errorf("%s: the request is deposit %d, want %d: %v", when, got, number, err)
			}
		}
		want("at first", 0, 1)
		first := c.Coordinator()
		c.Crash(first)
		want("with another coordinator", (first+1)%3, 1)
		c.Crash((first + 1) % 3)
		c.Crash((first + 2) % 3)
		<-time.After(10 * time.Minute)
		for member := range 3 {
			c.Start(member)
		}
		want("after an outage", 1, 1)
		<-time.After(time.Minute)
		want("after its time", 2, 2)
	})
}

func TestIdleStoreCommitsOnceToEndItsKeys(t *testing.T) {
	onEachStore(t, func(t *testing.T, b *bank) {
		b.want("at first", "a", 1)
		<-time.After(time.Minute)
		before := b.in.Status().Epoch
		<-time.After(15 * time.Minute)
		if epochs := b.in.Status().Epoch - before; epochs != 1 {
			t.Errorf("the end of the key has taken %d epochs, want 1", epochs)
		}
		records := b.in.Status().Record
		<-time.After(20 * time.Minute)
		if n := b.in.Status().Record - records; n != 0 {
			t.Errorf("an idle store has written %d records", n)
		}
		b.crash()
		b.open()
		b.want("after an idle time and a crash", "a", 2)
	})
}

// The caller of a command that waits collects its answer every half minute, by the time of its claim.
func TestCallerGetsNoAnswerOfAnEarlierRequestAfterAnOutage(t *testing.T) {
	onEachStore(t, func(t *testing.T, b *bank) {
		slow := deposit{Sleeps: 2 * time.Minute}
		b.ask("a", slow)
		<-time.After(keep + time.Second)
		soon, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := entity.AskOnce(soon, b.in, sheaf.Once{ID: "a", Keep: keep}, "ann", slow); err == nil {
			t.Fatal("the second request does not wait")
		}
		b.crash()
		<-time.After(time.Minute)
		b.open()
		if number, _ := b.ask("a", slow); number != 2 {
			t.Errorf("the second request is deposit %d, want 2", number)
		}

		// The time of an answer that comes later counts from then, on the same clock.
		b.crash()
		<-time.After(time.Hour)
		b.open()
		b.ask("b", slow)
		<-time.After(keep + time.Second)
		if number, _ := b.ask("b", slow); number != 4 {
			t.Errorf("after its time the request is deposit %d, want 4", number)
		}
	})
}

func TestImportKeepsTheTimeOfAKey(t *testing.T) {
	onEachStore(t, func(t *testing.T, b *bank) {
		b.close()
		<-time.After(time.Hour)
		b.open()
		b.want("at first", "a", 1)
		b.close()

		var raw bytes.Buffer
		objects := backendtest.Open(t, backend.Local(b.state.Path)).Objects()
		from, err := lifecycle.Open(t.Context(), objects)
		must(t, err)
		must(t, lifecycle.WriteRaw(t.Context(), objects, from.Newest, json.NewEncoder(&raw), nil))
		id, state, err := lifecycle.ReadRaw(&raw)
		must(t, err)
		b.state.Path = t.TempDir()
		to, err := lifecycle.OpenPlace(t.Context(), b.state, lifecycle.Creating)
		must(t, err)
		_, err = lifecycle.Import(t.Context(), to.Objects(), id, []lifecycle.State{state}, "import", nil)
		must(t, err)
		must(t, to.Close())

		b.open()
		b.want("after the import", "a", 1)
	})
}

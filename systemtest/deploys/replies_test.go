//go:build slow

package deploys_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	tills struct {
		Till  *Till
		Shelf *Shelf
	}
	Till  struct{ Asked int }
	Shelf struct{ Items int }

	replying[R any] struct{}
	takings         struct{ replying[int] }
	stocktake       struct{}
)

func (replying[R]) Answer(_ *entity.Turn, till *Till) (reply R, _ error) {
	till.Asked++
	return reply, nil
}

func (stocktake) Answer(_ *entity.Turn, s *Shelf) (int, error) { return s.Items, nil }

func tillApp(question entity.Part) sheaf.App[string, entity.Event, entity.State[tills]] {
	return entity.NewApp[tills]("tills", question, entity.Answers[stocktake]())
}

// laterTakings returns a question with the same name and another reply.
func laterTakings() entity.Part {
	type total struct{ Cents int }
	type takings struct{ replying[total] }
	return entity.Answers[takings]()
}

func TestCheckWarnsOfStoredRepliesThatAReleaseCannotRead(t *testing.T) {
	for name, memory := range map[string]backend.Size{"in memory": 0, "in tables": 64 << 20} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := sheaf.Config{State: backend.Disk(t.TempDir())}
				cfg.State.VnodeCapacity = 2
				cfg.State.Memory = memory
				in, err := sheaf.Open(t.Context(), cfg, tillApp(entity.Answers[takings]()))
				if err != nil {
					t.Fatal(err)
				}
				once := sheaf.Once{ID: "a", Keep: time.Minute}
				for _, id := range []string{"1", "2"} {
					if _, err := entity.AskOnce(t.Context(), in, once, id, takings{}); err != nil {
						t.Fatal(err)
					}
				}
				if err := in.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				check := func(app sheaf.App[string, entity.Event, entity.State[tills]]) sheaf.Verdict {
					v, err := sheaf.Check(t.Context(), cfg, app)
					if err != nil || v.Refusal != nil {
						t.Fatal(v, err)
					}
					return v
				}

				if v := check(tillApp(entity.Answers[takings]())); v.Warnings != nil {
					t.Errorf("the same release: %v", v)
				}
				// The question of the other kind could read these replies, but gets none of them.
				const want = `warning: the release cannot read 2 of the replies that are stored under idempotency keys, ` +
					`such as one of "Till/1" (Till.takings: `
				if v := check(tillApp(laterTakings())); !strings.Contains(v.String(), want) {
					t.Errorf("got %v, want %s", v, want)
				}
				<-time.After(2 * time.Minute)
				if v := check(tillApp(laterTakings())); !strings.Contains(v.String(), want) {
					t.Errorf("after an outage: got %v, want %s", v, want)
				}

				if in, err = sheaf.Open(t.Context(), cfg, tillApp(entity.Answers[takings]())); err != nil {
					t.Fatal(err)
				}
				<-time.After(15 * time.Minute)
				if err := in.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				if v := check(tillApp(laterTakings())); v.Warnings != nil {
					t.Errorf("after the keys have expired: %v", v)
				}
			})
		})
	}
}

package entity_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/record/repair"
	"github.com/sheaf-go/sheaf/vnode"
)

// withNewClock runs a test on a store with some objects, which it replaces by those that it leaves.
// The clock of each such run begins at the same time.
func withNewClock(t *testing.T, objects map[string][]byte, test func(*testing.T, *branch)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		store, err := backend.InProcess().Open(t.Context())
		must(t, err)
		b := &branch{t: t, objects: store.Objects(), vnodes: 4}
		defer func() {
			if b.in != nil {
				b.crash()
			}
			must(t, store.Close())
			pass(time.Millisecond)
		}()
		for key, data := range objects {
			must(t, b.objects.Create(t.Context(), key, data))
		}
		test(t, b)
		b.close()

		clear(objects)
		must(t, b.objects.List(t.Context(), "", func(key string, _ int64) bool {
			objects[key] = nil
			return true
		}))
		for key := range objects {
			objects[key], err = b.objects.Get(t.Context(), key, backend.Range{})
			must(t, err)
		}
	})
}

func TestWhatWaitsContinuesAfterTheTimeIsSetBack(t *testing.T) {
	t.Parallel()
	objects, up := map[string][]byte{}, false
	app := func() bankApp {
		return scriptApp(nil, entity.Calls(func(context.Context, string, remittance) (bool, error) {
			if !up {
				return false, errors.New("the service is down")
			}
			return true, nil
		}, entity.CallLimits{}), entity.Applies[remit]())
	}

	// A command and a call wait, and are tried in vain with a clock that is a year ahead.
	withNewClock(t, objects, func(t *testing.T, b *branch) {
		b.open(app())
		b.step("a", Step{Sends: []Later{{To: "b", Step: Step{Name: "first", Bug: bugOf(t)}}}})
		b.do(entity.Telling("c", remit{}))
		pass(time.Minute)
		b.restart(app(), 365*24*time.Hour)
		pass(time.Minute)
	})

	up = true
	withNewClock(t, objects, func(t *testing.T, b *branch) {
		pass(time.Hour)
		o, back := operator{b}, &repair.Repair{Kind: repair.SetBack, Time: vnode.MillisOf(time.Now())}
		examined, err := back.Examined(t.Context(), b.objects, o.store().Newest)
		must(t, err)
		o.amend(examined.Apply)
		mend(t)
		b.open(app())
		b.step("a", Step{Sends: []Later{{To: "b", Step: Step{Name: "second"}}}})
		pass(10 * time.Second)
		b.wantResults("b", "first, second")
		b.wantResults("c", "remitted")
	})
}

// remit makes a call.
type remit struct{}

func (c remit) Apply(t *entity.Turn, _ *Account) error {
	entity.Call(t, remittance(c))
	return nil
}

type remittance struct{}

func (remittance) Done(_ *entity.Turn, a *Account, _ bool, _ error) {
	a.Results = append(a.Results, "remitted")
}

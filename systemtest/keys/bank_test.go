//go:build slow

package keys_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
)

type (
	kinds   struct{ Account *Account }
	Account struct{ Deposits int }

	// deposit replies with its number.
	deposit struct{ Sleeps time.Duration }
)

func (c deposit) Answer(t *entity.Turn, a *Account) (int, error) {
	if c.Sleeps > 0 {
		if err := t.Sleep(c.Sleeps); err != nil {
			return 0, err
		}
	}
	a.Deposits++
	return a.Deposits, nil
}

// bank is a program on one store, of which one instance runs at a time.
type bank struct {
	t      *testing.T
	state  backend.Config
	in     *entity.Instance[kinds]
	faults *backendtest.Faults

	mu   sync.Mutex // guards work
	work string     // of the newest turn of an event
}

// onEachStore runs a test with replies that wait for an epoch, and with those that wait for the journal.
func onEachStore(t *testing.T, test func(t *testing.T, b *bank)) {
	t.Parallel()
	stores := map[string]func(string) backend.Config{"epochs": backend.Local, "journal": backend.Disk}
	for name, at := range stores {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &bank{t: t, state: at(t.TempDir())}
				b.state.VnodeCapacity = 2
				b.open()
				defer b.crash()
				test(t, b)
			})
		})
	}
}

func (b *bank) app() sheaf.App[string, entity.Event, entity.State[kinds]] {
	app := entity.NewApp[kinds]("bank", entity.Answers[deposit]())
	update := app.Update
	app.Update = func(t *sheaf.Turn, s *entity.State[kinds], e entity.Event) error {
		b.mu.Lock()
		b.work = extension.TurnOf(t).Work()
		b.mu.Unlock()
		return update(t, s, e)
	}
	return app
}

func (b *bank) open() {
	b.t.Helper()
	ctx := storehook.With(b.t.Context(), func(o backend.Objects) backend.Objects {
		b.faults = backendtest.NewFaults(o, 1)
		return b.faults
	})
	var err error
	b.in, err = sheaf.Open(ctx, sheaf.Config{State: b.state}, b.app())
	must(b.t, err)
}

func (b *bank) close() {
	b.t.Helper()
	must(b.t, b.in.Close(b.t.Context()))
}

func (b *bank) crash() {
	b.faults.Crash()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = b.in.Close(ended)
	<-time.After(time.Second) // the actor system ends later
}

// keep is short, since an idle instance costs time even in a bubble.
const keep = 4 * time.Minute

// ask makes a deposit with a key. It returns the reply and the name of the work.
func (b *bank) ask(key string, c deposit) (number int, work string) {
	b.t.Helper()
	number, err := entity.AskOnce(b.t.Context(), b.in, sheaf.Once{ID: key, Keep: keep}, "ann", c)
	must(b.t, err)
	b.mu.Lock()
	defer b.mu.Unlock()
	return number, b.work
}

// want makes a deposit, and checks its number.
func (b *bank) want(when, key string, number int) (work string) {
	b.t.Helper()
	got, work := b.ask(key, deposit{})
	if got != number {
		b.t.Errorf("%s: the request is deposit %d, want %d", when, got, number)
	}
	return work
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// names are those of the work of a store.
type names map[string]string

func (all names) add(t *testing.T, work string, when ...any) {
	t.Helper()
	if before, is := all[work]; is || work == "" {
		t.Errorf("%s: the work has no name of its own, as at %q", fmt.Sprint(when...), before)
	}
	all[work] = fmt.Sprint(when...)
}

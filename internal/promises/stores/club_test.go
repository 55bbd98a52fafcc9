//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/saga"
)

// TestReleasedClubContinues covers what format 7 has added: protobuf fields, schedules, child sagas,
// histories, an inlet, a round of erasing, and patches in a journal.
func TestReleasedClubContinues(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, withJournal} {
		releasetest.Script{
			Name:  "club-" + string(s),
			Since: "v0.5.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeClub(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, release string) {
				if release == "v0.5.0" && s != withJournal {
					wantHalfAMessage(t, dir)
				}
				fromCrash.resume(t, string(s), dir, func(t *testing.T, store string) {
					c := openClub(t.Context(), t, s.config(t, store))
					c.finishErasing()
					c.finish()
				})
				if s == withJournal {
					return // a store with unsealed answers has no backup
				}
				fromBackup.resume(t, string(inMemory), dir, func(t *testing.T, store string) {
					openClub(t.Context(), t, inMemory.config(t, store)).finish()
				})
			},
		}.Run(t)
	}
}

// The messages of the inlet.
const (
	longMessage = 10 // the last before the crash; it has longEvents events, and the others up to two
	longEvents  = 20_000
	lastMessage = 14
)

// eventsOf returns the events of a message. Those of all messages have the numbers from 1 on.
func eventsOf(message uint64) (events []entity.Event) {
	for n := eventsUpTo(message-1) + 1; n <= eventsUpTo(message); n++ {
		events = append(events, entity.Telling("main", passGate{n}))
	}
	return events
}

// eventsUpTo counts the events of the first messages.
func eventsUpTo(message uint64) (count int) {
	for m := range int(message) + 1 {
		if m == longMessage {
			count += longEvents
		} else {
			count += m % 3
		}
	}
	return count
}

// The patrons, and the festivals by what has happened to them at the crash.
const (
	regular = "ann" // has schedules
	guest   = "bob" // has only a history

	festivalOpen      = "open"      // has ended
	festivalBuilding  = "building"  // its child waits
	festivalCancelled = "cancelled" // its child is done, and is undone after the restart
)

// clubhouse is a running program of the club.
type clubhouse struct {
	t  *testing.T
	in *entity.Instance[club]
}

func openClub(ctx context.Context, t *testing.T, c sheaf.Config) *clubhouse {
	in, err := sheaf.Open(ctx, c, clubApp())
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return &clubhouse{t, in}
}

// tell gives commands in order, and lets what follows from each happen.
func (c *clubhouse) tell(commands ...entity.Event) {
	c.t.Helper()
	for _, command := range commands {
		_, err := sheaf.Ask[sheaf.Ignored](c.t.Context(), c.in, command)
		must(c.t, err)
		pass(time.Second)
	}
}

// supply gives the inlet its messages up to a number, until stop is called.
func (c *clubhouse) supply(last uint64) (stop func()) {
	props, err := bridge.Inlet(c.t.Context(), c.in, "turnstile", bridge.Config{})
	must(c.t, err)
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	root := actor.NewActorSystem(actor.WithLoggerFactory(silent)).Root
	inlet := root.Spawn(props)
	producer := root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case *actor.Started:
			bridge.Supply(ctx, inlet)
		case bridge.Demand:
			for n := range m.UpTo(last) {
				bridge.Put(ctx, inlet, n, eventsOf(n)...)
			}
		}
	}))
	return func() {
		must(c.t, errors.Join(root.StopFuture(producer).Wait(), root.StopFuture(inlet).Wait()))
		pass(time.Minute) // the futures' timers end
	}
}

// writeClub leaves the store in dir, and without a journal its backup.
func writeClub(t *testing.T, dir string, s setting) {
	var crashed atomic.Bool
	store := filepath.Join(dir, "store")
	ctx := storehook.With(withRoomFor(t.Context(), -1), func(o backend.Objects) backend.Objects {
		return crashing{o, &crashed}
	})
	c := openClub(ctx, t, s.config(t, store))
	c.tell(entity.Telling(regular, enrol{cardOf(regular)}), entity.Telling(guest, visit{}))
	if err := entity.Tell(ctx, c.in, guest, visit{Refuse: true}); !errors.Is(err, errRefused) {
		t.Fatalf("a refused visit: got %v", err)
	}
	for _, id := range []string{festivalOpen, festivalBuilding, festivalCancelled} {
		c.tell(entity.Telling(id, saga.Start[Festival]{}))
	}
	c.tell(permit(festivalOpen), opens(festivalOpen), permit(festivalCancelled))
	c.beginErasing()
	passUntil(2*time.Minute + 30*time.Second) // each schedule has run

	if s == withJournal {
		c.supply(longMessage - 1)()
		c.crashWithPatches(&crashed)
		wantUnsealedAnswers(t, dir)
		return
	}
	c.tell(entity.Telling(regular, visit{}), entity.Telling(regular, visit{}))
	c.crashWithinAMessage(&crashed)
	backUp(t, dir)
	if erasure := &verifiedStore(t, store).Erasure; erasure.Done == 0 || !erasure.Running() {
		t.Fatalf("got the erasure %+v, want a round that has ended and one that runs", erasure)
	}
	if s == withTables {
		wantTables(t, openClub(t.Context(), t, s.config(t, fromCrash.copy(t, dir))).in)
	}
}

func permit(id string) entity.Event { return entity.Telling(id, saga.Signal[Stage]{Step: "permit"}) }

func opens(id string) entity.Event { return entity.Telling(id, saga.Signal[Festival]{Step: "opening"}) }

// beginErasing finishes one round of erasing, and begins another that a pin holds back.
func (c *clubhouse) beginErasing() {
	ctx := c.t.Context()
	c.tell(entity.Telling("erased", visit{}), entity.Telling("erased", leave{}))
	must(c.t, c.in.Erase(ctx))

	c.tell(entity.Telling("pinned", visit{}))
	_, err := c.in.Pin(ctx, "audit")
	must(c.t, err)
	c.tell(entity.Telling("pinned", leave{}))
	if err := c.in.Erase(ctx); !errors.Is(err, sheaf.ErrEraseHeld) {
		c.t.Fatalf("erase beside a pin: got %v, want %v", err, sheaf.ErrEraseHeld)
	}
}

// crashWithPatches leaves two visits only in the journal. The second changes a large state little.
func (c *clubhouse) crashWithPatches(crashed *atomic.Bool) {
	crashed.Store(true)
	for range 2 {
		must(c.t, entity.Tell(c.t.Context(), c.in, regular, visit{}))
	}
	releasetest.Crash(c.in)
}

// crashWithinAMessage crashes during the long message. Release v0.5.0 has committed a part of it then.
func (c *clubhouse) crashWithinAMessage(crashed *atomic.Bool) {
	stop := c.supply(longMessage)
	pass(longEvents / 2 * time.Millisecond)
	crashed.Store(true)
	releasetest.Crash(c.in)
	stop()
}

// wantHalfAMessage checks that a store of v0.5.0 has what the script is about. That release gave the
// last event of message n the position n × 65,536.
func wantHalfAMessage(t *testing.T, dir string) {
	cut, _ := verifiedStore(t, filepath.Join(dir, "store")).CutOf("sheaf:inlet/turnstile")
	if cut.At>>16 != longMessage-1 || cut.At&0xffff == 0 {
		t.Fatalf("the inlet is at position %d, want one within message %d", cut.At, longMessage)
	}
}

// finishErasing expects that the stored round still waits for the pin, and ends without it.
func (c *clubhouse) finishErasing() {
	pass(time.Minute)
	held := c.in.Status().Erasure
	if !held.Running || held.Through.IsZero() {
		c.t.Errorf("erasing after the start: got %+v, want a round that has ended and one that runs", held)
	}
	must(c.t, c.in.Unpin(c.t.Context(), "audit"))
	pass(time.Minute)
	if ended := c.in.Status().Erasure; ended.Running || !ended.Through.After(held.Through) {
		c.t.Errorf("erasing without the pin: got %+v, want an end after %v", ended, held.Through)
	}
}

// finish ends the sagas and the inlet's log, and compares all entities with what must have become of them.
func (c *clubhouse) finish() {
	c.tell(permit(festivalBuilding), opens(festivalBuilding))
	c.tell(entity.Telling(festivalCancelled, saga.Cancel[Festival]{}), entity.Telling(guest, visit{}))
	stop := c.supply(lastMessage)
	pass(2 * time.Minute)
	stop()
	passUntil(dueLate + 30*time.Second)

	got := map[string]string{}
	for key, state := range scanned(c.t, c.in) {
		got[key] = state.Of.describe()
	}
	const built = "built at 1234"
	wantSame(c.t, "the club", got, map[string]string{
		"Patron/ann":         "2 visits, 17 letters, a fee in each of 20 minutes, the card of ann",
		"Patron/bob":         "2 visits, 0 letters, a fee in each of 0 minutes, no card",
		"Gate/main":          fmt.Sprintf("{Last:%d Disorder:0}", eventsUpTo(lastMessage)),
		"Festival/open":      "done, " + built,
		"Stage/open":         "done, " + built,
		"Festival/building":  "done, " + built,
		"Stage/building":     "done, " + built,
		"Festival/cancelled": "undone, " + built,
		"Stage/cancelled":    "undone, " + built,
	})
	c.wantHistory()
	must(c.t, c.in.Close(c.t.Context()))
}

func (c *clubhouse) wantHistory() {
	lines, err := entity.HistoryOf[Patron](c.t.Context(), c.in, guest)
	must(c.t, err)
	var got []string
	for _, line := range lines {
		got = append(got, fmt.Sprintf("%s %q in minute %d", line.Name, line.Failure, line.At.Minute()/10*10))
	}
	want := []string{`visit "" in minute 0`, `visit "the plan is refused" in minute 0`, `visit "" in minute 10`}
	if !slices.Equal(got, want) {
		c.t.Errorf("the history: got %q, want %q", got, want)
	}
}

func (c club) describe() string {
	switch {
	case c.Patron != nil:
		return c.Patron.describe()
	case c.Gate != nil:
		return fmt.Sprintf("%+v", *c.Gate)
	case c.Festival != nil:
		return fmt.Sprintf("%s, built at %d", c.Festival.Saga.Status, c.Festival.Built.GetSeconds())
	case c.Stage != nil:
		return fmt.Sprintf("%s, built at %d", c.Stage.Saga.Status, c.Stage.Built.GetSeconds())
	}
	return "no entity"
}

func (p *Patron) describe() string {
	fees := fmt.Sprintf("a fee in each of %d minutes", len(p.Fees))
	for i, due := range p.Fees {
		if due.AsTime().Minute() != i+1 {
			fees = fmt.Sprint("the fees ", p.Fees)
		}
	}
	return fmt.Sprintf("%d visits, %d letters, %s, %s", p.Visits, p.Letters, fees, p.Card.describe())
}

func (c card) describe() string {
	if c.Issued == nil {
		return "no card"
	}
	want := cardOf(regular)
	sameName := func(a, b *wrapperspb.StringValue) bool { return proto.Equal(a, b) }
	sameExtra := func(a, b *structpb.Value) bool { return proto.Equal(a, b) }
	if proto.Equal(c.Issued, want.Issued) && slices.EqualFunc(c.Names, want.Names, sameName) &&
		maps.EqualFunc(c.Extras, want.Extras, sameExtra) {
		return "the card of " + regular
	}
	return fmt.Sprintf("the card %+v", c)
}

//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/vnode"
)

// sealedBazaar is one epoch.
type sealedBazaar struct {
	runners map[string]Runner
	shelves map[string]Shelf
	office  map[string]bazaarKinds // by key: the agents, vaults and tours
	open    []string               // names all that has not ended
}

var bazaarCodec = sheaf.CBOR[entity.State[bazaarKinds]]()

func (z *bazaar) readSealed() *sealedBazaar {
	s := &sealedBazaar{runners: map[string]Runner{}, shelves: map[string]Shelf{}}
	s.office = map[string]bazaarKinds{}
	rec := newestIn(z.place)
	isRead := func(c backend.Cut) bool { return c.Source == "missions" && c.At == z.log.End() }
	if rec == nil || !slices.ContainsFunc(rec.Cuts, isRead) || rec.Sent.Count > 0 {
		s.open = []string{"events are on their way"}
		return s
	}
	err := ledger.Export(context.Background(), z.place, rec, func(_ vnode.ID, e vnode.Entry) error {
		var stored entity.State[bazaarKinds]
		err := bazaarCodec.Decode(e.Value, &stored)
		id := entity.ID(string(e.Key))
		switch {
		case stored.Of.Runner != nil:
			s.runners[id] = *stored.Of.Runner
		case stored.Of.Shelf != nil:
			s.shelves[id] = *stored.Of.Shelf
		default:
			s.office[string(e.Key)] = stored.Of
		}
		if stored.Of.Lobby != nil && !work.Of(stored.Pending).IsBusy() {
			z.party.checkIdle(stored.Of.Lobby, work.Of(stored.Pending))
		}
		if stored.Rows != nil && !strings.HasPrefix(id, rowsLobby) {
			s.open = append(s.open, fmt.Sprintf("rows of a queue in %s", e.Key))
		}
		for _, p := range work.List(string(e.Key), stored.Pending) {
			// A saga has a timer for its removal.
			isSaga := stored.Of.Recall != nil || stored.Of.Excursion != nil || stored.Of.Tour != nil
			if !isSaga && !pending.IsStep(p.From) {
				s.open = append(s.open, fmt.Sprintf("%s in %s: %s", p.Name, e.Key, p.Fault))
			}
		}
		return err
	})
	if err != nil {
		s.open = append(s.open, err.Error())
	}
	return s
}

// audit waits until all work has ended, and compares it with the model.
func (z *bazaar) audit() {
	var sealed *sealedBazaar
	flushed := false
	// A condition that hangs is no fault that heals: it may strike now. Its command then rests for a minute,
	// and the backoffs of all that has waited for it follow. And a command that an outage has delayed keeps the
	// timers late for as long as that has lasted (I14), also those for which it waits itself.
	z.awaitWithin(patience+time.Minute+bazaarOutage, "each mission has ended", func() bool {
		// With a journal, no epoch may have the turns that the callers have seen.
		if all := z.opened(); !flushed && len(all) > 0 && z.allAnswered() {
			flushed = all[0].instance().Flush(z.over) == nil
		}
		sealed = z.readSealed()
		return flushed && sealed.open == nil
	})
	if z.failed() {
		for _, text := range z.readSealed().open {
			z.tracef("OPEN %s", text)
		}
		return
	}

	z.party.auditGuests(sealed)
	z.office.audit(sealed.office)
	for _, x := range z.missions {
		got := z.outcomeOf(x, sealed)
		z.auditMission(x, got)
		z.auditSender(x, got)

		// The machine's time of a command that was stuck, or has waited for other steps, says nothing.
		if lag := sealed.runners[x.Name].Lag; lag > bazaarOutage/2 && z.isPunctual(x.Name) {
			z.failf("after a sleep, the time of %s lags by %v", x.Name, lag)
		}
	}
	made, gifts, heard := 0, 0, 0
	for id, r := range sealed.runners {
		made += len(r.Swaps)
		gifts += r.Gifts
		if !slices.IsSorted(r.Swaps) {
			z.failf("the swaps of %s are out of order: %v", id, r.Swaps)
		}
		for sender, places := range r.Heard {
			heard += len(places)
			if !slices.IsSorted(places) {
				z.failf("%s has heard %s out of order: %v", id, sender, places)
			}
		}
	}
	if want := 2 * z.swaps * (1 + z.memos); heard != want {
		z.failf("%d swaps, gifts and memos have arrived, want %d", heard, want)
	}
	if made != z.swaps || gifts != z.swaps {
		z.failf("of %d swaps, %d were made, with %d gifts", z.swaps, made, gifts)
	}
}

func (z *bazaar) allAnswered() bool {
	for _, x := range z.missions {
		if x.way == "caller" && x.answer.Load() == nil {
			return false
		}
	}
	return z.party.isAnswered() && z.office.isAnswered()
}

func (z *bazaar) outcomeOf(x *posting, sealed *sealedBazaar) outcomeOfMission {
	got := outcomeOfMission{sealed.runners[x.Name].Commits, map[string]int{}}
	for _, name := range sealed.shelves[x.Name].Pieces {
		got.effects[name]++
	}
	for _, call := range z.remitted.Range {
		if name := call.(string); strings.HasPrefix(name, x.Name+".") {
			got.effects[name]++
		}
	}
	return got
}

// auditMission accepts an abort in any round, since that depends on the order of goroutines.
func (z *bazaar) auditMission(x *posting, got outcomeOfMission) {
	const lastRound = 100 // only a loop of retries gets so far
	want := plainOutcome(&x.mission, lastRound, nil)
	if got.equals(want) {
		return
	}
	for round := 0; round < lastRound && x.aborter != ""; round++ {
		if got.equals(plainOutcome(&x.mission, round, got.effects)) {
			z.count("missions that an abort has changed", 1)
			return
		}
	}
	z.failf("mission %s of a %s differs from the model: got %.600s, want %.600s",
		x.Name, x.way, fmt.Sprint(got), fmt.Sprint(want))
}

// auditSender checks what the sender of a mission has learned.
func (z *bazaar) auditSender(x *posting, got outcomeOfMission) {
	committed := len(got.commits) > 0
	if origin, _ := z.origins.Load(x.Name); x.way == "log" && !committed && origin != "missions" {
		z.failf("the rejection of %s has the origin %v", x.Name, origin)
	}
	answer := x.answer.Load()
	if answer == nil {
		return
	}
	_, isRight := errors.AsType[*sheaf.RefusedError](answer.Err)
	if committed && x.Wordy {
		isRight = !isRight && errors.Is(answer.Err, sheaf.ErrTooLarge)
	} else if committed {
		isRight = answer.Err == nil && answer.Answer == got.commits[0]
	}
	if !isRight {
		z.failf("the caller of %s has got %v, and it has committed %q", x.Name, *answer, got.commits)
	}
}

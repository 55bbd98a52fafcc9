//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/saga"
)

// party draws the guests of a bazaar and what they meet, and audits their outcomes.
type party struct {
	*bazaar
	d      *dice // its own, so that the missions of a seed do not depend on it
	lobby  string
	guests []*invitation

	patches bool // the guests meet a deploy and its return
}

// invitation is a guest with its sender.
type invitation struct {
	guest
	way    string
	answer atomic.Pointer[sheaf.Outcome[string]]
}

func newParty(z *bazaar) *party {
	p := &party{bazaar: z, d: newDice(z.seed, 6), lobby: "hall"}
	if p.d.draw(3) == 0 {
		p.lobby = rowsLobby
	}
	p.patches = p.d.draw(4) == 0
	return p
}

func (p *party) begin() {
	if leftOut("guests") {
		return
	}
	if p.d.draw(4) == 0 {
		p.ring(bell{Sort: "speech"})
	}
	for range 5 {
		p.invite(p.drawGuest())
		p.signal()
	}
	if p.patches {
		p.patchAndReturn()
	}

	// The bounds have lobbies of their own, since they would delay all others.
	switch n := p.d.draw(200); {
	case n == 0:
		p.count("endless loops", 1)
		p.invite(&invitation{guest: guest{Lobby: "loop", Ending: "endless"}, way: "entity"})
	case n < 5:
		p.count("crowded lobbies", 1)
		g := guest{Lobby: "crowd", Needs: 1, Limit: time.Second}
		for range 12 {
			p.invite(&invitation{guest: g, way: "log"})
		}
		p.log.add(entity.Telling(g.Lobby, bell{Sort: "ticket"}))
	}
}

func (p *party) patchAndReturn() {
	p.d.pause(p.over, time.Second)
	p.tracef("OPERATION deploy a patch")
	p.rollOut(func(own *settings) { own.patched = true })
	p.d.pause(p.over, 8*time.Second)
	p.tracef("OPERATION take the patch back")
	p.rollOut(func(own *settings) { own.patched = false })
	p.count("deploys taken back", 1)
}

func (p *party) drawTime() time.Duration { return time.Duration(1+p.d.draw(5000)) * time.Millisecond }

func (p *party) drawGuest() *invitation {
	d := p.d
	x := &invitation{way: oneOf(d, "log", "entity", "timer", "step"), guest: guest{
		Lobby: p.lobby, Needs: 1 + d.draw(2), Limit: oneOf(d, 0, p.drawTime(), p.drawTime(), 6*time.Second),
		Before:    oneOf(d, "", "", "", "call", "unawaited", "deadline"),
		Condition: oneOf(d, "", "", "", "", "in an if", "clock", "random", "panics", "scrawls", "waived by a deploy"),
		After:     oneOf(d, "", "", "nap", "call", "deadline", "race of calls", "race of requests", "cycle"),
		Ending:    oneOf(d, "", "", "", "naps", "refuses", "wordy", "panics", "cleans badly"),
		Rounds:    d.draw(3),
	}}
	x.ComesLate = x.Needs > 1 // no step may depend on Needs itself, which a deploy changes
	if !p.restores {
		x.way = oneOf(d, x.way, x.way, x.way, "caller", "caller", oneOf(d, "saga", "schedule"))
	}
	if p.patches && d.draw(4) == 0 {
		x.Condition = "barred by a patch"
	}
	if d.draw(16) == 0 && p.guests == nil { // the rests after two would outlast the audit
		x.Condition = "hangs"
	}
	x.DropsIn = d.draw(4) == 0 && x.isSound() && x.way != "schedule"
	if x.way == "step" {
		x.Patience = oneOf(d, 0, p.drawTime())
	}
	if x.way == "schedule" {
		x.Before = "" // a run that fails would be followed by another
	}
	return x
}

func (p *party) invite(x *invitation) {
	x.Name = fmt.Sprint("g", len(p.guests))
	p.guests = append(p.guests, x)
	p.tracef("GUEST by %s: %+v", x.way, x.guest)
	switch x.way {
	case "log":
		p.log.add(entity.Telling(x.Lobby, guestCommand{x.guest}))
	case "saga":
		p.log.add(entity.Telling(x.Name, saga.Start[Excursion]{Input: Excursion{Guest: x.guest}}))
	case "schedule":
		p.ring(bell{Sort: "schedule", Guest: x.guest})
	case "caller":
		p.keepAsking(0, x.ask)
	default:
		p.log.add(entity.Telling("for "+x.Name, usher{x.way, x.guest}))
	}
}

// ask leaves soon, so that its retries meet each phase.
func (x *invitation) ask(ctx context.Context, in *entity.Instance[bazaarKinds]) (content bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	reply, err := entity.AskOnce(ctx, in, sheaf.Once{ID: x.Name, Keep: time.Hour}, x.Lobby, guestCommand{x.guest})
	_, refused := errors.AsType[*sheaf.RefusedError](err)
	if err == nil || refused && !errors.Is(err, sheaf.ErrMayCount) {
		x.answer.Store(&sheaf.Outcome[string]{Answer: reply, Err: err})
	}
	return x.answer.Load() != nil
}

func (p *party) ring(b bell) {
	p.tracef("BELL %s after %v", b.Sort, b.After)
	p.log.add(entity.Telling(p.lobby, b))
}

// signal gives tickets early, twice, only for a moment, behind a holder or late. Or it ends something.
func (p *party) signal() {
	ticket := bell{Sort: "ticket", After: oneOf(p.d, 0, p.drawTime(), p.drawTime())}
	p.ring(ticket)
	switch n := p.d.draw(16); {
	case n < 4:
		p.ring(ticket)
	case n < 8:
		p.ring(bell{Sort: "recall", After: ticket.After})
	case n < 10:
		p.ring(bell{Sort: "hold", After: ticket.After / 4})
	case n == 10:
		p.ring(bell{Sort: "delete", After: p.drawTime()})
	case n < 14:
		p.log.add(entity.Telling(p.lobby, hush{}))
	}
}

// disturb follows each operation of the bazaar.
func (p *party) disturb() {
	if p.guests == nil || p.failed() {
		return
	}
	p.signal()
	switch n := p.d.draw(16); {
	case n < 5:
		p.orderAny()
	case n == 5:
		p.amend("pause-calls", func(n *ledger.Record) error {
			n.Steering.Pause(steer.Pause{Type: steer.AllTypes, Why: "sheaf pause-calls"})
			return nil
		})
		p.d.pause(p.over, 3*time.Second)
		p.resumeCalls()
	case n == 6 && !p.restores:
		p.tracef("OPERATION rescale")
		p.stop()
		if done := p.rewrite("rescale", lifecycle.RewriteOptions{Capacity: 4 + p.d.draw(3)}); !p.failed() {
			p.count("rescales", 1)
			p.resume(done)
		}
	}
}

// orderAny fails or drops a guest that has begun. It may have come to another phase meanwhile.
func (p *party) orderAny() {
	var begun []pending.Item
	failure := oneOf(p.d, "", operatorsFailure)
	filter := agenda.Filter{Key: entity.Key[Lobby](p.lobby)}
	_ = agenda.Read(p.over, p.place, newestIn(p.place), filter, func(x *pending.Item) error { // it may be collected
		if c := x.Wait().Course; c.HasBegun() && !c.Is(pending.Cleans) {
			begun = append(begun, *x)
		}
		return nil
	})
	if begun == nil {
		return
	}
	x := oneOf(p.chance, begun...)
	p.tracef("OPERATION end %s %s with %q", x.Name, x.ID(), failure)
	p.amend("orders", func(n *ledger.Record) error {
		_, err := agenda.Order(n, &x, failure)
		return err
	})
}

func (p *party) isAnswered() bool {
	return !slices.ContainsFunc(p.guests, func(x *invitation) bool { return x.way == "caller" && x.answer.Load() == nil })
}

// checkIdle takes a sealed lobby that is not busy.
func (p *party) checkIdle(l *Lobby, w *work.Work) {
	if what := l.unrest(l.Tickets); what != "" {
		p.failf("an idle lobby has overtaken %s", what)
	}
	if !w.IsEmpty() && w.AwaitingFix() != nil {
		return // the deadlines wait for that command, which has a time of its own
	}
	for name, s := range l.Seats {
		if w.IsEmpty() || !s.Deadline.IsZero() && w.FirstDue() > s.Deadline.Add(clockSlack).UnixMilli() {
			p.failf("an idle lobby will not wake for the deadline of %s", name)
		}
	}
}

func (p *party) auditGuests(sealed *sealedBazaar) {
	for _, text := range sealed.shelves[grievances].Pieces {
		p.failf("%s", text)
	}
	ids := map[string]int{}
	for _, call := range p.remitted.Range {
		ids[call.(string)]++
	}
	for _, x := range p.guests {
		notes := map[string]int{}
		for _, text := range sealed.shelves[x.Name].Pieces {
			notes[text]++

			// A call that was stopped may have had its effect, but no request.
			verb, effect, _ := strings.Cut(text, " ")
			switch pieces := len(sealed.shelves[effect].Pieces); {
			case verb == "has" && ids[effect]+pieces != 1, verb == "lacks" && pieces > 0:
				p.failf("%s %s, which has %d ids of calls and %d pieces", x.Name, text, ids[effect], pieces)
			case verb != "has" && verb != "lacks":
				p.count("guests: "+text, 1)
			}
		}
		p.auditGuest(x, notes)
	}
}

// auditGuest checks that a guest has had one outcome, and that its sender has learned that.
func (p *party) auditGuest(x *invitation, notes map[string]int) {
	served := notes["served"]
	switch {
	case notes["entered"] > 1:
		p.failf("%s has begun twice: %v", x.Name, notes)
	case served+notes["cleaned"]+notes["deleted"] != notes["entered"]:
		p.failf("%s has not had one outcome: %v", x.Name, notes)
	}

	// The reply is that of the release which has committed the last part.
	patched := notes[patchedReply]
	reply := x.Name + strings.Repeat(patchedReply, patched)
	isRight := true
	switch answer := x.answer.Load(); x.way {
	case "caller":
		isRight = (answer.Answer == reply) == (served == 1) &&
			(notes["deleted"] == 0 || errors.Is(answer.Err, entity.ErrNotFound))
	case "step":
		isRight = notes["told yes"] == served-patched && notes["told of a patch"] == patched &&
			notes["told no"] == 1-served
	case "saga":
		isRight = notes["told yes"] == served && notes["told no"] == 1-served
	case "entity", "timer":
		isRight = notes["told no"] == 1-served
	case "log":
		isRight = x.DropsIn || notes["entered"] == 1
	}
	if !isRight {
		p.failf("the %s of %s has not learned its outcome: %v, %v", x.way, x.Name, notes, x.answer.Load())
	}
}

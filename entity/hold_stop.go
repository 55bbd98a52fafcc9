package entity

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// This file ends a hold early, after [Turn.Abort] or its sender's withdrawal, or by an operator's order.
// It also stops single steps, for [Step.Within] and [First], and finds cycles.

// canBeInterrupted reports whether the holder can run, and may be interrupted.
func (v *visit) canBeInterrupted() bool {
	h := v.work.Held()
	return !v.work.Holder().HasFault() && h.CanBeInterrupted()
}

// interrupt lets the steps of the holder fail.
func (v *visit) interrupt(why *errkind.Error) {
	h := v.work.Held()
	if h.Flags.Has(pending.Aborted) {
		v.planHolder()
		return
	}
	h.Interrupt(why)
	v.stopForward(&h)
}

// abort marks the holder. Its wake-up then calls stopAborted.
func (v *visit) abort(why *errkind.Error) {
	v.work.Holder().EditWait(func(w *pending.Wait) {
		if w.Flags.Has(pending.Returned) {
			waiters.Miss(&w.Course, why, true)
		}
		steps.Abort(w, why)
	})
	v.planHolder()
}

// stopAborted stops the steps of a holder that was aborted.
func (v *visit) stopAborted() {
	v.stopForward(new(v.work.Held()))
}

// stopForward stops the running steps that are no compensations.
func (v *visit) stopForward(h *steps.Hold) {
	v.stopSteps(h, h.Stop(v.turn.Now().UnixMilli()))
	v.planHolder()
}

// stopLosers follows the end of a step in a race.
func (v *visit) stopLosers() {
	h := v.work.Held()
	v.stopSteps(&h, h.StopLosers())
}

// stopOverdue stops the steps whose deadlines have passed. It takes the holder's next deadline or 0, and
// returns the one that is next afterwards.
func (v *visit) stopOverdue(next int64) int64 {
	if now := v.turn.Now().UnixMilli(); next != 0 && next <= now {
		h := v.work.Held()
		v.stopSteps(&h, h.StopOverdue(now))
		next = h.StopAt
	}
	return next
}

// stopSteps stores a hold, and asks its steps at some indexes to end. It is the one way to stop a step:
// to the coordinator, a deadline or a race is an abort.
func (v *visit) stopSteps(h *steps.Hold, stopped []int) {
	v.work.SetHeld(h)
	for _, i := range stopped {
		stored, cutoff := v.work.Step(i), h.Steps[i].Cutoff
		if stored.IsOpenCall() {
			v.markStopped([]string{stored.CallID()}, cutoff != nil || h.Flags.Has(pending.Aborted))
		} else {
			v.tellReceiver(stored, pending.Head{Form: pending.Withdraw, Failure: cmp.Or(cutoff, h.Interruption)}, nil)
		}
	}
	v.host.Urge()
}

// withdraw follows the interruption or the abort of the sender of a pending command.
func (v *visit) withdraw(p *work.Item, h *pending.Head) {
	switch {
	case !p.IsHolder() && p.Course().Parts > 0:
		v.interruptWaiter(p, h.Failure)
	case !p.IsHolder():
		v.turnAway(p, h.Failure)
	case v.canBeInterrupted():
		v.interrupt(h.Failure)
	case p.Course().Is(pending.Fresh): // it is stuck before any step, so it compensates nothing
		v.interrupt(h.Failure)
	default:
		p.EditWait(func(w *pending.Wait) { waiters.Miss(&w.Course, h.Failure, false) })
	}
}

// Holders that wait for each other would do so for ever. Such a cycle closes when one of its steps has
// to queue, so each step that does begins a probe. A probe follows the running steps from holder to
// holder, and names the highest queued step that it has passed. If it comes to that step again, the
// step is in a cycle, and is refused. All probes of one cycle agree on the step, so it loses only one.
// There is no time-out, so mere contention refuses nothing.
//
// A probe is sent like a command, and so arrives after the step that it follows.

// A holder passes on no probe twice, so they neither circle nor multiply where paths meet again. It
// remembers so many, and drops further ones. After a pause it then sends a probe of its own, which finds
// a cycle that those have missed.
const (
	mostProbes = 256
	probePause = time.Second
)

// probe is the body of an event of that form: two numbers of 8 bytes, little endian. The key of
// the asker may follow.
type probe struct {
	origin  uint64 // tells it from earlier probes, which may have come before the cycle closed
	highest uint64 // the id of a step; 0 until it has passed a queued one
	asker   string // an entity that keeps back a timer, and is to hear of a postponed command; see hold_plan.go
}

func (x probe) encode() []byte {
	body := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, x.origin), x.highest)
	return append(body, x.asker...)
}

func parseProbe(body []byte) (x probe, ok bool) {
	if len(body) < 16 {
		return x, false
	}
	return probe{binary.LittleEndian.Uint64(body), binary.LittleEndian.Uint64(body[8:]), string(body[16:])}, true
}

// beginProbe follows a step that has queued behind the holder.
func (v *visit) beginProbe(step uint64) { v.passProbe(probe{origin: step, highest: step}) }

// passProbe sends a probe along the running steps of the holder, and reports whether that has changed.
func (v *visit) passProbe(x probe) bool {
	if v.work.Find((*work.Item).IsRequest, work.Steps) == nil {
		return false
	}
	holder := v.work.Holder()
	seen := holder.Wait().Probes
	digest := string(binary.LittleEndian.AppendUint64(nil, xxh3.Hash(x.encode())))
	if steps.HasDigest(seen, digest) {
		return false
	}
	if len(seen) >= mostProbes*len(digest) {
		soon := v.turn.Now().Add(probePause).UnixMilli()
		holder.EditWait(func(w *pending.Wait) { w.ProbeAt = cmp.Or(w.ProbeAt, soon) })
		return true
	}
	holder.EditWait(func(w *pending.Wait) { w.Probes += digest })
	v.sendProbe(x)
	return true
}

// sendProbe sends a probe to the receiver of each running request.
func (v *visit) sendProbe(x probe) {
	for _, p := range v.work.In(work.Steps) {
		if p.IsRequest() {
			v.tellReceiver(&p, pending.Head{Form: pending.Probe}, x.encode())
		}
	}
}

func (v *visit) tellReceiver(step *work.Item, h pending.Head, body []byte) {
	h.Step = step.Head().Step
	v.send(step.To(), &encoded{Head: h, name: step.Name(), body: body, from: v.key})
	v.host.Urge()
}

// takeAboutStep takes a message about a step from the entity at its other end. It runs no code of the
// program, so it also works in a key that is barred.
func (v *visit) takeAboutStep(c *encoded) {
	if c.Form == pending.StepEnd {
		v.takeStepEnd(c)
		return
	}
	if c.Form == pending.Probe && c.Step == 0 {
		v.letTimersLeave()
		return
	}
	var p *work.Item
	if c.Form == pending.Withdraw && c.Reply != pending.NoReply {
		p = v.work.OfSaga(c.from, c.Life) // a cancelled saga withdraws its one command like a step
	} else {
		p = v.work.ByStep(c.Step, c.name)
	}
	switch {
	case p == nil:
		v.leave() // the command has ended, and its sender is about to hear so
	case c.Form == pending.Withdraw:
		v.withdraw(p, &c.Head)
	default:
		v.takeProbe(p, c)
	}
}

// takeProbe takes a probe that has followed a step to its command.
func (v *visit) takeProbe(p *work.Item, c *encoded) {
	x, valid := parseProbe(c.body)
	if strings.Contains(x.asker, "/") && p.IsPostponed() { // format 10 may have a byte there that is no key
		v.answerAsker(x.asker, c.name)
	}
	holder := v.work.Holder()
	if !valid || holder == nil {
		v.leave()
		return
	}
	if p.HasBegun() {
		p = holder // it is never refused: its cycle also has a step that has not run
	}
	if p != holder && x.highest == c.Step && steps.IsUnawaited(c.Step) {
		v.detach(p)
		return
	}
	if p != holder && x.highest == c.Step {
		const text = "%w: %s holds %.200q and waits, in a cycle, for %.200q, whose step %s was not run"
		why := fmt.Errorf(text, ErrBusy, holder.Name(), v.key, c.from, c.name)
		if c.from == v.key && !v.mayChooseAnew() {
			why = errkind.MarkBadID(why)
		}
		v.turnAway(p, why)
		return
	}
	if p != holder {
		x.highest = max(x.highest, c.Step)
	}
	if v.passProbe(x) {
		v.planHolder()
	} else {
		v.leave()
	}
}

// mayChooseAnew reports whether the holder may have drawn the receiver of a step, or learned it from a call.
// A retry can then choose another, so a step to its own entity is no mistake of the client.
func (v *visit) mayChooseAnew() bool {
	return slices.ContainsFunc(v.work.In(work.Steps), func(p work.Item) bool {
		sort := p.Step().Sort
		return sort == steps.Value || sort == steps.Call
	})
}

// detach ends a step in its sender, and keeps its command here as if that were sent.
func (v *visit) detach(p *work.Item) {
	v.endStepOf(waiterFor(new(commandOf(p, v.key))), nil, 0)
	p.EditHead(func(h *pending.Head) { h.Step = 0 })
}

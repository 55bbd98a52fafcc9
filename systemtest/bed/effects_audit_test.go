//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/vnode"
)

// Why a command may wait for a person.
const (
	waitsInDoubt = "waits: a call that stays is in doubt"
	waitsForWord = "waits: a step has no word"
	waitsInSaga  = "waits: a retry must follow a refusal"
)

// How a restore may set the bank and the states apart.
const (
	holeOfVoid   = "holes: the restore has lost a void"
	holeOfPeriod = "holes: a period has ended before the repeat"
	holeOfWay    = "holes: the repeat has not come as far as a lost charge"
	holeOfTry    = "holes: a saga has made a lost charge in another try"
	holeOfLoop   = "holes: a loop has shifted the ids of a source"
)

// holeOfClock needs no restore. A journal keeps the turn of a key that has begun anew, but the clock of the keys goes
// on from the newest seal. So after a crash the key may be known again, and a retry gets the reply of the first wave.
const holeOfClock = "holes: a crash has brought the reply of an ended key back"

// sealedMall is one epoch. Its maps are by buyer.
type sealedMall struct {
	slips  map[string][]slip
	depots map[string]Depot
	holds  map[string]string // the spree that has yet to end
	faults map[string]string // for which that waits
	busy   map[string]string // anything that has not ended
}

var (
	mallCodec  = sheaf.CBOR[entity.State[mallKinds]]()
	spreeToken = regexp.MustCompile(`spree-[0-9a-f]{16}`)
)

func (m *mall) readSealed() *sealedMall {
	s := &sealedMall{
		slips: map[string][]slip{}, depots: map[string]Depot{},
		holds: map[string]string{}, faults: map[string]string{}, busy: map[string]string{},
	}
	rec := newestIn(m.place)
	if cut, _ := rec.CutOf(mallSource); cut.At < m.log.End() || rec.Sent.Count > 0 {
		s.busy[""] = "events are on their way"
	}
	err := ledger.Export(context.Background(), m.place, rec, func(_ vnode.ID, e vnode.Entry) error {
		m.checkSecret("a state", string(e.Value))
		var stored entity.State[mallKinds]
		err := mallCodec.Decode(e.Value, &stored)
		s.add(entity.ID(string(e.Key)), &stored)
		return err
	})
	if err != nil {
		s.busy[""] = err.Error()
	}
	return s
}

func (s *sealedMall) add(buyer string, stored *entity.State[mallKinds]) {
	switch of := stored.Of; {
	case of.Checkout != nil:
		if status := of.Checkout.Saga.Status; status != saga.Done && status != saga.Undone {
			s.busy[buyer] = "its saga"
		}
		return // it has a timer for its removal
	case of.Buyer != nil:
		s.slips[buyer] = of.Buyer.Slips
	case of.Depot != nil:
		s.depots[buyer] = *of.Depot
	}
	for _, p := range work.List("", stored.Pending) {
		s.busy[buyer] = p.Name + ": " + p.Fault
		if token := spreeToken.Find(slices.Concat(p.Body, p.Head)); token != nil {
			s.holds[buyer] = string(token)
		}

		if p.Fault != "" {
			s.faults[buyer] = p.Fault
		}
	}
}

// awaitRest waits until each purchase has ended, or waits for a person with a warning.
func (m *mall) awaitRest() (sealed *sealedMall) {
	var open []string
	began := time.Now()
	m.awaitWithin(20*pending.LongestPause, "each purchase has ended", func() bool { // the pause of a saga's retry
		<-time.After(time.Second + min(time.Since(began)/3, mallKeep/2))

		// The replies come first: with a journal, an earlier epoch may lack their turns.
		open = nil
		for _, v := range m.visits {
			if !v.isOfSource() && v.reply.Load() == nil {
				open = append(open, v.Name)
			}
		}
		m.flush()
		sealed = m.readSealed()
		for buyer := range sealed.busy {
			open = append(open, buyer)
		}
		open = slices.DeleteFunc(open, func(buyer string) bool { return m.waitsForGood(buyer, sealed) })
		if len(sealed.faults) > 0 && !m.warnsOfCommand() { // a new coordinator hears of a fault at its next try
			open = append(open, "no warning names a command that waits")
		}
		return len(open) == 0
	})
	if len(open) > 0 {
		m.tracef("OPEN %q: %v", open, sealed.busy)
	}
	return sealed
}

// waitsForGood reports whether a purchase waits with a fault, and has a reason for that.
func (m *mall) waitsForGood(buyer string, sealed *sealedMall) bool {
	return sealed.faults[buyer] != "" && m.visitOf(buyer).whyWaits(sealed.faults[buyer]) != ""
}

// whyWaits returns an empty text unless the program explains a fault, and that cannot pass.
func (p *purchase) whyWaits(fault string) string {
	stays := slices.ContainsFunc(p.Moves, func(m move) bool { return m.Word == staysWord })
	callStays := slices.ContainsFunc(p.Moves, func(m move) bool { return m.Word == staysWord && m.Sort != writeMove })
	says := func(text string) bool { return strings.Contains(fault, text) }
	switch {
	case says("does not say what becomes") && p.lacksWord():
		return waitsForWord
	case says("stays, and may have had its effect") && callStays && !p.Keeps:
		return waitsInDoubt
	case says("each try has the same results") && says(errDeclinedInDoubt.Error()) && stays:
		return waitsInSaga
	}
	return ""
}

// lacksWord reports whether the method has a step that must not have its effect.
func (p *purchase) lacksWord() bool {
	for i := range p.Moves {
		if p.Moves[i].Word == noWord && !p.isLastWrite(i) {
			return true
		}
	}
	return false
}

func (p *purchase) isLastWrite(i int) bool {
	return p.Moves[i].Sort == writeMove && i == len(p.Moves)-1 && !p.Refuses
}

func (m *mall) checkSecret(where, text string) {
	if strings.Contains(text, bankSecret) {
		m.trace.failf("the secret of a URL has reached %s: %q", where, text)
	}
}

// noteRestore takes the restored store.
func (b *cardBank) noteRestore(sealed *sealedMall) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.restored = time.Now()
	for buyer, all := range b.sprees {
		b.current[buyer] = nil
		for _, s := range all {
			s.resumes = s.token == sealed.holds[buyer]
			s.isLost = !s.resumes && !slices.Contains(sealed.depots[buyer].Sprees, s.token)
			if s.resumes {
				b.current[buyer] = s
			}
			b.m.tracef("BANK %s of %s is lost: %v, resumes: %v", s.token, buyer, s.isLost, s.resumes)
		}
	}
}

// checkRefusal follows a reply which says that nothing has happened, except for what the method has let stay.
func (b *cardBank) checkRefusal(v *visit, reply string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, x := range b.charges {
		switch word := b.m.moveOf(x.cardCharge).Word; {
		case x.spree != b.current[v.Name], !x.stands(), word == safeWord, word == staysWord && x.wasSeen:
		case v.abort > 0 && x.spree.wave < int(b.m.wave.Load()): // the reply may be of a spree that has never greeted
		case b.isBeforeRestore(x.used): // the audit judges what the restore may have lost
		case b.m.local != nil && x.spree.wave > 0 && x.spree.greeter.ctx.Err() != nil && v.firstReply.isRefusal():
			b.m.count(holeOfClock, 1)
		default:
			b.m.trace.failf("after %s the bank keeps %s, which has the word %s", reply, x.Item, word)
		}
	}
}

func (r *visitReply) isRefusal() bool { return r != nil && r.isFailure }

func (m *mall) audit(sealed *sealedMall) {
	if m.failed() {
		return
	}
	for buyer, fault := range sealed.faults {
		m.count(m.visitOf(buyer).whyWaits(fault), 1)
	}

	b := m.bank
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, v := range m.visits {
		a := visitAudit{cardBank: b, visit: v, slips: sealed.slips[v.Name], waiting: sealed.holds[v.Name]}
		a.checkSprees()
		a.checkReply()
		a.checkCrates(sealed.depots[v.Name].Crates)
		if b.shifted[v.Name] { // the bank has answered one charge with the response to another
			m.count(holeOfLoop, 1)
			continue
		}
		a.checkReceipts()
		a.checkCharges()
	}
	b.checkOrder(sealed)
}

func (m *mall) warnsOfCommand() bool {
	for _, p := range m.opened() {
		for _, problem := range p.instance().Status().Problems {
			text := fmt.Sprint(problem.Err)
			m.checkSecret("the status", text)
			waits := strings.Contains(text, " holds entity ") || strings.Contains(text, " waits in entity ")
			if problem.Kind == api.ProblemCommand && waits {
				return true
			}
		}
	}
	return false
}

// visitAudit judges one purchase. Its methods need the lock of the bank.
type visitAudit struct {
	*cardBank
	*visit
	slips   []slip
	waiting string // the spree that waits for a person; empty if none does
}

func (a visitAudit) failf(format string, args ...any) {
	a.m.trace.failf("%s: %s; its slips are %+v", a.Name, fmt.Sprintf(format, args...), a.slips)
}

// slipOf returns nil if a spree has not committed.
func (a visitAudit) slipOf(token string) *slip {
	if i := slices.IndexFunc(a.slips, func(s slip) bool { return s.Spree == token }); i >= 0 {
		return &a.slips[i]
	}
	return nil
}

// checkSprees checks that each request runs once, and that Keep commits.
func (a visitAudit) checkSprees() {
	var inWave [2]int
	for _, s := range a.sprees[a.Name] {
		if s.isLost {
			continue
		}
		inWave[s.wave]++
		mustCommit := a.Keeps && a.way != insisted && !a.lacksWord() && s.token != a.waiting
		if mustCommit && a.slipOf(s.token) == nil {
			a.failf("Keep has left no record of %s", s.token)
		}
	}
	for _, s := range a.slips {
		if s.IsKept {
			a.m.count("slips of Keep", 1)
		}
		if s.IsKept && (!a.Keeps || a.way == insisted) {
			a.failf("%s has failed, and has committed", s.Spree)
		}
	}

	switch {
	case a.way == insisted && len(a.slips) != 1 && a.waiting == "":
		a.failf("its saga has ended without one success")
	case a.way == insisted:
		a.m.count("retries of a saga", max(inWave[0]+inWave[1]-1, 0))
	case inWave[0] > 1, inWave[1] > 1, !a.hasKey() && inWave[1] > 0:
		a.failf("one request has run twice: %v", inWave)
	case a.hasKey() && inWave[1] > 0:
		a.m.count("keys that begin anew", 1)
	case a.hasKey() && a.m.wave.Load() > 0:
		a.m.count("keys that are still known", 1)
	}
}

func (a visitAudit) checkReply() {
	reply := a.reply.Load()
	if reply == nil || !a.hasKey() {
		return
	}
	if s := a.slipOf(reply.spree); !reply.isFailure && (s == nil || s.IsKept) {
		a.failf("its caller has heard of the success of %q", reply.spree)
	}

	// An abort may end a spree before it greets, so only the first wave tells whose failure this is.
	succeeded := slices.ContainsFunc(a.slips, func(s slip) bool { return !s.IsKept })
	if reply.isFailure && succeeded && a.m.wave.Load() == 0 {
		a.failf("its caller has heard of a failure")
	}
}

// checkReceipts checks that the bank has each charge on which a state counts.
func (a visitAudit) checkReceipts() {
	for _, s := range a.slips {
		for _, id := range s.Receipts {
			x, spree := a.charges[id], a.spreeOf(a.Name, s.Spree)
			endedAfterRestore := spree.resumes || !a.isBeforeRestore(spree.began)
			switch {
			case x.spree != spree:
				a.failf("an id is used for two requests: %s of %s and of %s", x.Item, s.Spree, x.spree.token)
			case x.stands(), s.IsKept && a.Moves[x.Move].Word == undoWord:
			case !endedAfterRestore || !a.isBeforeRestore(x.voided):
				a.failf("the books differ: %s counts on %s, which is voided", s.Spree, x.Item)
			case a.isBeforeRestore(x.used): // or checkVoided has counted it
				a.m.count(holeOfVoid, 1)
			}
		}
	}
}

// checkCharges checks that a state knows of each charge that the bank keeps.
func (a visitAudit) checkCharges() {
	type purchase struct {
		spree *bankSpree
		item  string
	}
	known := map[purchase]bool{}
	for _, x := range a.charges {
		if x.Buyer != a.Name || !x.stands() || a.Moves[x.Move].Word == safeWord {
			continue
		}
		switch hole := a.holeOf(x); {
		case a.isKnown(x) && known[purchase{x.spree, x.Item}] && hole == "":
			a.failf("the books differ: %s has charged %s twice", x.spree.token, x.Item)
		case a.isKnown(x):
			known[purchase{x.spree, x.Item}] = true
		case hole != "":
			a.m.count(hole, 1)
		default:
			a.failf("the books differ: the bank keeps %s of %s, under %s", x.Item, x.spree.token, x.id)
		}
	}
}

// isKnown reports whether the program has left a charge standing on purpose.
func (a visitAudit) isKnown(x *bankCharge) bool {
	s := a.slipOf(x.spree.token)
	switch {
	case x.spree.isLost:
		return false
	case x.spree.token == a.waiting:
		return true
	case a.Moves[x.Move].Word == undoWord:
		return s != nil && !s.IsKept && slices.Contains(s.Receipts, x.id)
	case s != nil:
		return slices.Contains(s.Receipts, x.id) || slices.Contains(s.Doubts, x.Item)
	}

	// The method has refused although it knew. But a saga's next try must go on from there.
	return x.wasSeen && a.way != insisted
}

// holeOf returns why a restore has left a charge behind; empty if it must not have.
func (a visitAudit) holeOf(x *bankCharge) string {
	repeat := x.spree.repeat
	if x.spree.resumes {
		repeat = x.spree
	}
	if !x.spree.isLost && !x.spree.resumes || !a.isBeforeRestore(x.used) {
		return ""
	}

	// The repeat has charged the item under another id, unless it has stopped short of that.
	var double *bankCharge
	for _, y := range a.charges {
		if y != x && y.spree == repeat && y.Item == x.Item && y.refusal == nil {
			double = y
		}
	}
	period := func(clock int64) int64 { return clock / mallKeep.Milliseconds() }
	switch {
	case double == nil:
		return holeOfWay
	case a.way == insisted && (x.followsFailure || double.followsFailure):
		return holeOfTry
	case a.hasKey() && x.spree.isLost && period(a.m.waveClock) != period(max(x.spree.clock, repeat.clock)):
		return holeOfPeriod
	}
	return ""
}

// checkCrates compares the writes to the depot with the slips. Both go back together.
func (a visitAudit) checkCrates(all []crate) {
	type write struct {
		spree string
		move  int
	}
	left := map[write]int{}
	for _, c := range all {
		if c.IsBack {
			left[write{c.Spree, c.Move}]--
		} else {
			left[write{c.Spree, c.Move}]++
		}
	}
	for _, s := range a.slips {
		for _, move := range s.Crates {
			if _, has := left[write{s.Spree, move}]; !has {
				a.failf("the books differ: the depot lacks move %d of %s", move, s.Spree)
			}
		}
	}

	for w, n := range left {
		s, word := a.slipOf(w.spree), a.Moves[w.move].Word
		isListed := s != nil && slices.Contains(s.Crates, w.move)
		isWanted := isListed && (!s.IsKept || word != undoWord)
		mayStay := w.spree == a.waiting || s == nil && word == staysWord && a.way != insisted
		switch {
		case word == noWord && (!a.isLastWrite(w.move) || !isListed):
			a.failf("a write without a word has happened: move %d of %s", w.move, w.spree)
		case word == safeWord, n == 1 && (isWanted || mayStay), n == 0 && !isWanted:
		default:
			a.failf("the books differ: the depot has %d of move %d of %s", n, w.move, w.spree)
		}
	}
}

// checkOrder compares the undoings of each spree, on each side of the restore. It needs the lock.
func (b *cardBank) checkOrder(sealed *sealedMall) {
	all := slices.Clone(b.undoings)
	for _, d := range sealed.depots {
		for _, c := range d.Crates {
			if c.IsBack {
				began := c.At.Add(time.Millisecond) // the time of a turn is rounded down
				all = append(all, &bankUndoing{spree: c.Spree, move: c.Move, began: began, ended: c.At})
			}
		}
	}
	for _, x := range all {
		for _, later := range all {
			belongs := x.spree == later.spree && b.isBeforeRestore(x.began) == b.isBeforeRestore(later.began)
			if belongs && x.move < later.move && (later.ended.IsZero() || x.began.Before(later.ended)) {
				const text = "an undoing has begun too early: that of move %d of %s, before the end of that of move %d"
				b.m.trace.failf(text, x.move, x.spree, later.move)
			}
		}
	}
}

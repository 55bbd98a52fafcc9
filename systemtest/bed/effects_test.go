//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// TestBankAgreesWithTheStates draws methods that charge cards and write to other entities, with each word and with
// none (I31). They come from callers, HTTP, a source, senders and sagas. They meet aborts, kills, outages and a
// restore, and their keys come again around the end of Keep. The bank judges:
//
//   - Its books equal the states, unless a command waits with a warning.
//   - No id is used after its void or its refusal, or for two requests.
//   - No undoing begins before those of later rounds have ended.
//   - After a 4xx it keeps only calls that stay. The secret in its URL reaches no state and no response.
//
// The audit names the known holes, tells them from faults, and counts them. Odd seeds run on one disk, and even ones
// on three members. The flag -bed.with takes "restore" and "again", and -bed.without takes these and the ways.
//
//	effects_app_test.go    the methods     effects_audit_test.go   the checks of responses, and the end
//	effects_bank_test.go   the bank, and the checks of each request to it
func TestBankAgreesWithTheStates(t *testing.T) {
	total := campaignOf(t, 16, runMall)
	if total.all["schedules"] < 2000 || *bedSkip != "" {
		return
	}
	for _, name := range []string{
		"crashes", "outages", "restores", "voids in advance", "ids that a restore has kept",
		"keys that begin anew", "keys that are still known", "slips of Keep", "retries of a saga",
		"responses: 200", "responses: 422", "responses: 500",
		waitsInDoubt, waitsForWord, waitsInSaga, holeOfVoid, holeOfPeriod, holeOfWay,
	} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

// mall is a schedule of purchases.
type mall struct {
	*stage
	bank     *cardBank
	log      *fairLog
	visits   []*visit
	restores bool

	wave      atomic.Int32 // 1 once the keys have come again
	waveClock int64        // of the keys, which no turn of the newest wave can have been behind
	callers   sync.WaitGroup
	hangUp    context.CancelFunc
}

// visit is a purchase with its way to the buyer.
type visit struct {
	purchase
	way   visitWay
	abort time.Duration // after the beginning of each wave; 0 for none

	firstReply *visitReply                // in the first wave, once that is over; nil if it had none
	reply      atomic.Pointer[visitReply] // to the newest request; nil while its caller has none
}

type visitWay string

const (
	byCaller visitWay = "caller"
	byHTTP   visitWay = "http"
	byLog    visitWay = "log"
	bySender visitWay = "sender"
	bySaga   visitWay = "saga"
	insisted visitWay = "insisted" // by a saga that cannot do without it
)

func (v *visit) hasKey() bool     { return v.way == byCaller || v.way == byHTTP }
func (v *visit) isOfSource() bool { return v.way == byLog || v.way == bySender }

type visitReply struct {
	spree     string // that has succeeded; empty for any other reply
	isFailure bool
}

const mallSource = "purchases"

func runMall(w *world) {
	m := newMall(w)
	comesAgain := m.has("again", 3)
	m.startMembers()
	m.log.add(entity.Telling("first", browse{}))
	m.awaitEpoch()
	m.plan.pause(m.over, mallKeep) // so a period may end anywhere

	m.runWave(m.restores && !comesAgain)
	if comesAgain && !m.failed() {
		m.awaitRest()
		m.dismissCallers()
		for _, v := range m.visits {
			v.firstReply = v.reply.Load()
		}
		<-time.After(mallKeep - 4*time.Second)
		m.plan.pause(m.over, 6*time.Second)
		m.wave.Store(1)
		m.runWave(m.restores)
	}
	m.audit(m.awaitRest())

	m.dismissCallers()
	m.end()
	m.stopAll((*process).crash)
	m.running.Wait()
}

// has draws whether the schedule has something, with a chance of one in n.
func (m *mall) has(name string, n int) bool {
	return m.plan.draw(n) == 0 && !leftOut(name) || askedFor(name)
}

func newMall(w *world) *mall {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("mall", 3)
	if w.seed%2 == 1 {
		journals.add(r)
	}
	m := &mall{stage: r.first, log: &fairLog{r: r}}
	if m.has(tables.name, 8) {
		tables.add(r)
	}
	m.restores = m.has("restore", 2)
	m.vnodes = 3
	m.loss = 0
	m.base.RecordsPerSecond = 0
	m.bank = &cardBank{
		m: m, charges: map[string]*bankCharge{}, sprees: map[string][]*bankSpree{}, current: map[string]*bankSpree{},
		declined: map[string]int{}, failed: map[string]bool{}, shifted: map[string]bool{},
	}
	m.program = func(p *process) program { return &outlet{job: &job{stage: m.stage, p: p}, m: m} }
	for i := range 6 {
		v := m.drawVisit(fmt.Sprint("b", i))
		m.visits = append(m.visits, v)
		m.tracef("PURCHASE by %s, aborted after %v: %+v", v.way, v.abort, v.purchase)
	}
	return m
}

func (m *mall) drawVisit(name string) *visit {
	d := m.plan
	ways := []visitWay{byCaller, byCaller, byHTTP, byHTTP, byHTTP, byLog, bySender, bySaga, insisted, insisted}
	v := &visit{purchase: purchase{Name: name, Keeps: d.draw(3) == 0}}
	v.way = oneOf(d, slices.DeleteFunc(ways, func(way visitWay) bool { return leftOut(string(way)) })...)
	if v.way != insisted {
		v.Refuses = d.draw(4) == 0
		v.abort = time.Duration(oneOf(d, 0, 0, 0, 1+d.draw(2000))) * time.Millisecond
	}
	for range 1 + d.draw(3) {
		v.Moves = append(v.Moves, m.drawMove())
	}
	return v
}

func (m *mall) drawMove() move {
	d := m.plan
	x := move{
		Sort:     oneOf(d, chargeMove, chargeMove, chargeMove, loopMove, loopMove, raceMove, writeMove, writeMove),
		Word:     oneOf(d, undoWord, undoWord, undoWord, staysWord, staysWord, safeWord),
		Declines: oneOf(d, 0, 0, 1),
		Within:   oneOf(d, 0, 0, 300*time.Millisecond, 800*time.Millisecond),
		Ignores:  d.draw(3) == 0,
	}
	if x.Sort == writeMove && d.draw(3) == 0 || x.Sort == chargeMove && d.draw(20) == 0 {
		x.Word = noWord
	}
	return x
}

func (m *mall) visitOf(buyer string) *visit {
	return m.visits[slices.IndexFunc(m.visits, func(v *visit) bool { return v.Name == buyer })]
}

func (m *mall) moveOf(c cardCharge) move { return m.visitOf(c.Buyer).Moves[c.Move] }

// keyClock returns the time of the keys in the newest record.
func (m *mall) keyClock() int64 {
	if rec := newestIn(m.place); rec != nil {
		return rec.KeyClock.Sealed
	}
	return 0
}

// runWave gives the purchases amid kills. If it restores, the backup is made before them, or among them.
func (m *mall) runWave(restores bool) {
	backupAt := -1
	if restores {
		backupAt = m.plan.draw(3)
		m.moveKeyClock()
		m.waveClock = m.keyClock()
		<-time.After(time.Second) // each vnode learns of that record
	}
	for i := range 3 {
		if i == backupAt {
			m.backUp()
		}
		if i == 0 {
			m.moveKeyClock() // perhaps into a period that the backup has not reached
			m.post()
		}
		m.plan.pause(m.over, time.Second)
		m.mayKill()
	}
	if restores && !m.failed() {
		m.plan.pause(m.over, 2*time.Second)
		m.returnToBackup()
	}
}

// moveKeyClock seals a turn. An idle store writes no record, and so leaves that clock behind.
func (m *mall) moveKeyClock() {
	m.throughAMember("a command is answered", func(ctx context.Context, j *job) error {
		return entity.Tell(ctx, j.p.program.(*outlet).buyers, "first", browse{})
	})
	m.flush()
}

func (m *mall) flush() {
	m.throughAMember("all is sealed", func(ctx context.Context, j *job) error { return j.p.instance().Flush(ctx) })
}

func (m *mall) mayKill() {
	switch n := m.plan.draw(24); {
	case n == 0:
		m.count("outages", 1)
		m.tracef("OUTAGE")
		m.stopAll((*process).crash)
		<-time.After(2 * mallKeep)
		m.startAll()
	case n < 6:
		m.count("crashes", 1)
		p := m.processOf(oneOf(m.plan, m.members...))
		m.tracef("CRASH %s", p.name)
		p.crash()
	}
}

func (m *mall) returnToBackup() {
	m.count("restores", 1)
	m.tracef("BACK to the backup")
	m.dismissCallers()
	m.stop()
	done := m.restore(m.points[0], false)
	if m.failed() {
		return
	}
	<-time.After(time.Millisecond) // all that the bank has got so far is before the restore
	m.bank.noteRestore(m.readSealed())
	m.resume(done)
	m.startCallers()
}

// post begins a wave. The source has its purchases only once.
func (m *mall) post() {
	ctx := m.startCallers()
	for _, v := range m.visits {
		switch {
		case m.wave.Load() > 0:
		case v.way == byLog:
			m.log.add(entity.Telling(v.Name, v.purchase))
		case v.way == bySender:
			m.log.add(entity.Telling(v.Name, sendPurchase{v.purchase}))
		}
		if v.abort > 0 {
			m.keepAsking(ctx, v.abort, func(ctx context.Context, o *outlet) bool {
				return entity.Tell(ctx, o.buyers, v.Name, abortPurchase{}) == nil
			})
		}
	}
}

// startCallers lets each caller give its request, with the same key as ever.
func (m *mall) startCallers() context.Context {
	ctx, cancel := context.WithCancel(m.over)
	m.hangUp = cancel
	for _, v := range m.visits {
		v.reply.Store(nil)
		if v.isOfSource() {
			continue
		}
		m.keepAsking(ctx, 0, func(ctx context.Context, o *outlet) bool {
			v.reply.Store(m.ask(ctx, o, v))
			return v.reply.Load() != nil
		})
	}
	return ctx
}

func (m *mall) dismissCallers() {
	m.hangUp()
	m.callers.Wait()
}

// keepAsking starts a caller, which tries any member until it is content.
func (m *mall) keepAsking(ctx context.Context, after time.Duration, try func(context.Context, *outlet) bool) {
	m.callers.Go(func() {
		select {
		case <-time.After(after):
		case <-ctx.Done():
		}
		for content := false; !content && ctx.Err() == nil; m.pause(ctx, 500*time.Millisecond) {
			if all := m.opened(); len(all) > 0 {
				ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
				content = try(ctx, oneOf(m.chance, all...).program.(*outlet))
				cancel()
			}
		}
	})
}

// ask returns nil if the outcome is unknown.
func (m *mall) ask(ctx context.Context, o *outlet, v *visit) *visitReply {
	if v.way == byHTTP {
		return m.askOverHTTP(ctx, o, v)
	}
	if v.way != byCaller {
		start := saga.Start[Checkout]{Input: Checkout{Purchase: v.purchase, Insists: v.way == insisted}, Key: v.Name}

		// Its Key fixes only the ids of the saga's own calls. Those of its commands follow from this request.
		if entity.TellOnce(ctx, o.buyers, sheaf.Once{ID: v.Name, Keep: 1000 * time.Hour}, v.Name, start) != nil {
			return nil
		}
		return new(visitReply)
	}

	token, err := entity.AskOnce(ctx, o.buyers, sheaf.Once{ID: v.Name, Keep: mallKeep}, v.Name, v.purchase)
	if err == nil {
		return &visitReply{spree: token}
	}
	m.checkSecret("the error of a caller", err.Error())
	if !errors.As(err, new(*sheaf.RefusedError)) || errors.Is(err, sheaf.ErrMayCount) {
		return nil
	}
	m.tracef("REPLY to %s: %v", v.Name, err)
	if !errors.Is(err, entity.ErrInDoubt) {
		m.bank.checkRefusal(v, "a refusal without doubt")
	}
	return &visitReply{isFailure: true}
}

func (m *mall) askOverHTTP(ctx context.Context, o *outlet, v *visit) *visitReply {
	body, _ := json.Marshal(v.purchase)
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/", bytes.NewReader(body))
	r.SetPathValue("id", v.Name)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Idempotency-Key", v.Name)
	o.handler.ServeHTTP(w, r)
	m.checkSecret("a response", w.Body.String())
	if w.Code == http.StatusServiceUnavailable || ctx.Err() != nil {
		return nil
	}

	m.tracef("REPLY to %s: %d %s", v.Name, w.Code, bytes.TrimSpace(w.Body.Bytes()))
	m.count(fmt.Sprint("responses: ", w.Code), 1)
	if w.Code == http.StatusOK {
		return &visitReply{spree: spreeToken.FindString(w.Body.String())}
	}
	if w.Code < http.StatusInternalServerError {
		m.bank.checkRefusal(v, "a 4xx")
	}
	return &visitReply{isFailure: true}
}

//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"

	"github.com/sheaf-go/sheaf"

	"github.com/sheaf-go/sheaf/entity"
)

// TestNoOutageLetsATimerWin plays one evening twice: first without a fault, and then with outages of the
// program, a member, the broker or the store. No timer may win that has lost in the twin, and with
// FollowSources no paid pass expires at all. Without it, timers are on time again once twice the outage has
// passed, even beside a dead hook. A limiter and a lease need timers, and must get them.
func TestNoOutageLetsATimerWin(t *testing.T) {
	total := campaignOf(t, 4, playTwins)
	if total.all["schedules"] < 1000 {
		return
	}
	for _, name := range []string{
		"strict", "dead hooks", "quiet hours", "limiters", "leases", "tables", "journal", "refused bids",
		"outages of the program", "outages of a member", "outages of the broker", "outages of the store",
		"passes that only the rules have saved", "passes that expire in both",
	} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

const (
	passes = 8

	// twinMargin is by how much a payment must win in the twin. An outage makes the running calls begin again.
	twinMargin = 20 * time.Second
	// punctual bounds how late a timer is in an app that is well.
	punctual = 8 * time.Second
	// bidGrace is for how long after its deadline a caller may find a pass open.
	bidGrace = 11 * time.Second
)

// evening is what happens in both twins. Its times count from when the passes are issued.
type evening struct {
	isStrict  bool
	size      int // of the cluster
	features  []feature
	connects  time.Duration
	quiet     time.Duration // before all else
	hookTakes time.Duration // 0 without a dead hook
	mails     int           // for the limiter
	hasLease  bool

	lasts    [passes]time.Duration
	payments []timedPayment // in their order
}

type timedPayment struct {
	at time.Duration
	passPayment
}

func passID(n int) string { return fmt.Sprint("pass ", n) }

func drawEvening(w *world) *evening {
	d := w.plan
	e := &evening{isStrict: d.draw(3) == 0, size: oneOf(d, 1, 1, 1, 2, 3), connects: oneOf(d, 0, 3*time.Second)}
	for _, f := range []feature{journals, tables} {
		if d.draw(4) == 0 {
			e.features = append(e.features, f)
		}
	}
	switch kind := d.draw(8); {
	case kind == 0 && d.draw(6) == 0:
		e.mails = 320
		e.size, e.features = 1, nil // they take 80 MB
	case kind == 1:
		e.hasLease = true
	case kind < 4 && !e.isStrict:
		e.hookTakes = oneOf(d, 4*time.Second, time.Hour)
		e.quiet = oneOf(d, 0, 0, time.Minute, time.Minute)
		if e.size == 1 && d.draw(8) == 0 {
			e.quiet = time.Hour
		}
	}

	var at time.Duration
	for n := range passes {
		e.lasts[n] = time.Duration(10+d.draw(60)) * time.Second
		if at += time.Duration(d.draw(4000)) * time.Millisecond; n > 0 { // the first is never paid
			e.payments = append(e.payments, timedPayment{at, drawPayment(d, n)})
		}
	}
	return e
}

// drawPayment draws a chain of up to five entities. Payments queue in the booths that they share.
func drawPayment(d *dice, n int) passPayment {
	p := passPayment{Pass: passID(n), Pay: payPass{Charge: oneOf(d, time.Second, time.Second, 28*time.Second)}}
	for i := range 1 + d.draw(4) {
		h := boothVisit{Booth: fmt.Sprint("booth ", i, " of ", oneOf(d, "all", p.Pass)), Asks: d.draw(3) == 0}
		switch takes := time.Duration(500+d.draw(3000)) * time.Millisecond; d.draw(4) {
		case 0, 1:
			h.Call = takes
		case 2:
			h.Sleep = takes
		}
		p.Route = append(p.Route, h)
	}
	return p
}

func (e *evening) tally(w *world) {
	for name, has := range map[string]bool{
		"strict": e.isStrict, "dead hooks": e.hookTakes > 0, "quiet hours": e.quiet == time.Hour,
		"limiters": e.mails > 0, "leases": e.hasLease,
	} {
		if has {
			w.count(name, 1)
		}
	}
	for _, f := range e.features {
		w.count(f.name, 1)
	}
}

func playTwins(w *world) {
	e := drawEvening(w)
	e.tally(w)
	w.tracef("%+v", *e)

	calm := newTheatre(w, e, "calm")
	twin := calm.play(func() {})
	troubled := newTheatre(w, e, "troubled")
	if !w.failed() {
		got := troubled.play(troubled.haveOutages)
		troubled.judge(got, twin)
	}

	w.end()
	for _, th := range []*theatre{calm, troubled} {
		th.running.Wait()
		th.visitors.Wait()
	}
}

// theatre is one twin.
type theatre struct {
	*stage
	*evening
	log *topic[entity.Event]

	began     time.Time // when the passes were issued
	recovered time.Time // when the last outage has ended; zero without one
}

func newTheatre(w *world, e *evening, name string) *theatre {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage(name, e.size)
	for _, f := range e.features {
		f.add(r)
	}
	th := &theatre{stage: r.first, evening: e, log: newTopic[entity.Event](e.connects)}
	th.vnodes = 3
	th.loss = 0
	th.limits = backend.Limits{} // the mailer's letters are large
	th.base.Epoch *= 3
	th.base.RecordsPerSecond = 0
	th.program = func(p *process) program { return &attendant{job: &job{stage: th.stage, p: p}, th: th} }
	return th
}

// play runs the evening beside a function, and returns the passes once all have ended.
func (th *theatre) play(disturb func()) (all []Pass) {
	th.startMembers()
	defer th.stopAll((*process).crash)
	th.await("the store knows the source", th.knowsSource)
	<-time.After(th.quiet)

	// The hook's messages come first, when the sealed time is as old as it gets.
	if th.hookTakes > 0 {
		th.log.add(slices.Repeat(eventsOf(entity.Telling("hook", ringHook{th.hookTakes})), 200)...)
	}
	th.began = time.Now()
	for n, lasts := range th.lasts {
		th.log.add(entity.Telling(passID(n), issuePass{lasts}))
	}
	th.r.awaitNoError("the passes are issued", func() error { return th.wantAll(&all, isIssued) })

	var both sync.WaitGroup
	both.Go(th.writeLog)
	both.Go(disturb)
	both.Wait()

	th.awaitLong("the passes end", func() error { return th.wantAll(&all, hasEnded) })
	th.awaitLong("the mailer and the printer end", th.wantWorkDone)
	th.wantPunctuality()
	th.wantSeats(all)
	return all
}

func (th *theatre) knowsSource() bool {
	open := th.opened()
	isCaughtUp := func(c sheaf.Cut) bool { return c.CaughtUp != 0 }
	return len(open) == len(th.members) && slices.ContainsFunc(open[0].instance().Cuts(), isCaughtUp)
}

func (th *theatre) writeLog() {
	for _, p := range th.payments {
		<-time.After(time.Until(th.began.Add(p.at)))
		th.log.add(entity.Telling(p.Route[0].Booth, p.passPayment))
	}
	if th.hasLease {
		th.log.add(entity.Telling("printer", printJob{}), entity.Telling("printer", printJob{}))
	}

	// These letters fill the queue before the first refill. The last ones wait in the log.
	if th.mails > 0 {
		th.log.add(entity.Telling("clock", windRefill{}))
	}
	letter := entity.Telling("mailer", mailLetter{strings.Repeat("x", 250<<10)})
	for range th.mails {
		th.log.add(letter)
		<-time.After(20 * time.Millisecond)
	}
}

// haveOutages has one or two, which mostly begin while payments are on their way.
func (th *theatre) haveOutages() {
	for range 1 + th.plan.draw(2) {
		th.plan.pause(th.over, 20*time.Second)
		of, mend := th.beginOutage()
		th.tracef("OUTAGE of %s", of)
		th.count("outages of "+of, 1)
		<-time.After(time.Duration(40+th.plan.draw(50)) * time.Second)
		if of == "the broker" {
			th.bid()
		}
		th.tracef("END OF THE OUTAGE")
		mend()
		th.recovered = time.Now()
	}
}

func (th *theatre) beginOutage() (of string, mend func()) {
	p := th.processOf(oneOf(th.plan, th.members...))
	switch kind := th.plan.draw(5); {
	case kind == 0:
		th.log.setDown(true)
		return "the broker", func() { th.log.setDown(false) }
	case kind == 1:
		return "the store", th.fillStore()
	case kind == 2 && p != nil:
		th.setAway(p.id, true)
		p.crash()
		return "a member", func() { th.setAway(p.id, false) }
	default:
		th.stopAll((*process).crash)
		return "the program", th.startAll
	}
}

func (th *theatre) setAway(id string, isAway bool) {
	th.mu.Lock()
	defer th.mu.Unlock()
	th.away[id] = isAway
}

// ask gives a function an open instance, and a few seconds.
func (th *theatre) ask(do func(context.Context, *entity.Instance[theatreKinds]) error) error {
	open := th.opened()
	if len(open) == 0 {
		return errors.New("no member is open")
	}
	ctx, cancel := context.WithTimeout(th.over, 5*time.Second)
	defer cancel()
	return do(ctx, open[0].program.(*attendant).in)
}

// bid asks for the pass that nobody pays.
func (th *theatre) bid() {
	err := th.ask(func(ctx context.Context, in *entity.Instance[theatreKinds]) error {
		return entity.Tell(ctx, in, passID(0), bidForPass{time.Now()})
	})
	if errors.Is(err, entity.ErrBusy) {
		th.count("refused bids", 1)
	}
}

func theatreState[S any](th *theatre, id string) (state S, err error) {
	err = th.ask(func(ctx context.Context, in *entity.Instance[theatreKinds]) (err error) {
		if state, err = entity.Get[S](ctx, in, id); errors.Is(err, entity.ErrNotFound) {
			return nil
		}
		return err
	})
	return state, err
}

func isIssued(_ int, p *Pass) bool { return p.Status != "" }
func hasEnded(n int, p *Pass) bool { return p.Status != passOpen && (n == 0 || !p.Reached.IsZero()) }

// wantAll reads the passes, and returns an error unless a condition holds for each.
func (th *theatre) wantAll(all *[]Pass, holds func(n int, p *Pass) bool) error {
	*all = nil
	for n := range passes {
		p, err := theatreState[Pass](th, passID(n))
		if err != nil {
			return err
		}
		if !holds(n, &p) {
			return fmt.Errorf("pass %d is %+v", n, p)
		}
		*all = append(*all, p)
	}
	return nil
}

// awaitLong allows for timers that are late by all outages.
func (th *theatre) awaitLong(what string, compare func() error) {
	var wrong error
	th.awaitWithin(4*patience, what, func() bool { wrong = compare(); return wrong == nil })
	if wrong != nil {
		th.tracef("WRONG: %v", wrong)
	}
}

func (th *theatre) wantCount(booth string, want int) error {
	b, err := theatreState[Booth](th, booth)
	if err == nil && b.Count != want {
		return fmt.Errorf("%s has counted %d, want %d", booth, b.Count, want)
	}
	return err
}

func (th *theatre) wantWorkDone() error {
	if th.hasLease {
		return th.wantCount("printer", 2)
	}
	return th.wantCount("mailer", th.mails)
}

// wantPunctuality sets a timer once no lead can be left. Only the dead hook keeps one until it runs out. That may
// count from the last epoch before the outage.
func (th *theatre) wantPunctuality() {
	if th.hookTakes > 0 && !th.recovered.IsZero() {
		lost := th.recovered.Sub(th.began) + 2*th.connects + punctual
		<-time.After(time.Until(th.recovered.Add(lost)))
	}
	var p Pass
	th.log.add(entity.Telling("clock", stopRefill{}), entity.Telling("last", issuePass{time.Second}))
	th.awaitLong("the last pass expires", func() (err error) {
		if p, err = theatreState[Pass](th, "last"); err == nil && p.Status != passExpired {
			return fmt.Errorf("it is %+v", p)
		}
		return err
	})
	if late := p.ExpiredAt.Sub(p.Deadline); late > punctual {
		th.failf("%s: a timer is still %v late", th.name, late)
	}
}

// wantSeats follows the last timer, and so all others.
func (th *theatre) wantSeats(all []Pass) {
	for n, p := range all {
		frees := map[string]int{passExpired: 1}[p.Status]
		seat, err := theatreState[Booth](th, seatOf(passID(n)))
		if err == nil && seat.Count > frees {
			th.failf("%s: the seat of the paid pass %d is freed", th.name, n)
		}
		th.awaitLong("the seat is freed", func() error { return th.wantCount(seatOf(passID(n)), frees) })
	}
}

// judge compares the passes with those of the twin.
func (th *theatre) judge(got, twin []Pass) {
	if th.failed() {
		return
	}
	if late := got[0].LatestBid.Sub(got[0].Deadline); late > bidGrace {
		th.failf("a bid was taken %v after the end", late)
	}
	if late := twin[0].ExpiredAt.Sub(twin[0].Deadline); late > punctual && !th.isStrict {
		th.failf("without an outage, a timer is %v late", late)
	}
	for i, payment := range th.payments {
		n := i + 1
		th.judgePass(n, &got[n], &twin[n], th.lasts[n]-payment.at)
	}
}

// judgePass takes a pass whose payment was in the log some time before its deadline.
func (th *theatre) judgePass(n int, got, twin *Pass, early time.Duration) {
	won := twin.Deadline.Sub(twin.Reached)
	switch isExpired := got.Status == passExpired; {
	case th.isStrict && early > 2*time.Second && (isExpired || twin.Status == passExpired):
		th.failf("the paid pass %d has expired in spite of FollowSources", n)
	case isExpired && won > twinMargin:
		th.failf("the paid pass %d has expired, which has won by %v in the twin", n, won)
	case isExpired && twin.Status == passExpired:
		th.count("passes that expire in both", 1)
	case !isExpired && got.Reached.After(got.Deadline):
		th.count("passes that only the rules have saved", 1)
	}
}

//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// TestFixEndsAsIfWithoutTheBug runs a release whose commands, timers and schedules panic for some tabs, and then rolls
// out one that does not. Each tab must end as if there had been no bug: with all entries of the log in their order, and
// not expired if it was paid.
//
// Meanwhile a customer repeats a checkout until it succeeds, against a bank whose voids fail for longer than its
// charges. No late void may cancel the payment. And during the rollout, the new members get a command that the old ones
// lack, whose callers repeat their keys. None may be refused for good, or count twice.
func TestFixEndsAsIfWithoutTheBug(t *testing.T) {
	total := campaignOf(t, 2, runTavern)
	if total.all["schedules"] < 100 {
		return
	}
	for _, name := range []string{"panics", "failed voids", "tips during a rollout", "tables", "journal", "crash"} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

const (
	tabs     = 6 // the even ones are paid
	tabLasts = 5 * time.Second
	tips     = 4
)

type (
	tavernKinds struct{ Tab *Tab }

	// Tab is one with a number, or else the order of the checkout, or the jar for the tips.
	Tab struct {
		Entries []int
		Status  string
		Audits  int
		Tips    int
	}

	openTab  struct{ ExpiryIsBuggy, AuditIsBuggy bool }
	auditTab struct{ IsBuggy bool }
	addEntry struct {
		Number  int
		IsBuggy bool
	}
	closeTab struct {
		Status  string
		IsBuggy bool
	}
	payTab struct{}
	addTip struct{}

	// bookTab charges the card of the order, or voids whatever was charged.
	bookTab struct {
		entity.Returns[bool]
		IsVoid bool
	}
)

// tavernRelease is what a method knows of its program.
type tavernRelease struct {
	w       *world
	hasBugs bool
}

func meetBug(t *entity.Turn, isBuggy bool) {
	if release := entity.Use[*tavernRelease](t); isBuggy && release.hasBugs {
		release.w.count("panics", 1)
		panic("a bug of the first release")
	}
}

func (c openTab) Apply(t *entity.Turn, tab *Tab) error {
	tab.Status = "open"
	entity.SendAfter(t, tabLasts, t.ID(), closeTab{"expired", c.ExpiryIsBuggy})
	return entity.Repeat(t, "audit", entity.Schedule{Every: time.Minute}, auditTab{c.AuditIsBuggy})
}

func (c auditTab) Apply(t *entity.Turn, tab *Tab) error {
	tab.Audits++
	t.StopRepeat("audit")
	meetBug(t, c.IsBuggy)
	return nil
}

func (c addEntry) Apply(t *entity.Turn, tab *Tab) error {
	tab.Entries = append(tab.Entries, c.Number)
	meetBug(t, c.IsBuggy)
	return nil
}

func (c closeTab) Apply(t *entity.Turn, tab *Tab) error {
	if tab.Status == "open" {
		tab.Status = c.Status
	}
	meetBug(t, c.IsBuggy)
	return nil
}

func (payTab) Apply(t *entity.Turn, tab *Tab) error {
	if tab.Status == "paid" {
		return nil // the customer has missed the answer
	}
	tab.Status = "paid"
	_, err := entity.CallStep(t, bookTab{}).Undo(func() { entity.CallStep(t, bookTab{IsVoid: true}) }).Wait()
	return err
}

func (addTip) Apply(_ *entity.Turn, jar *Tab) error {
	jar.Tips++
	return nil
}

// tavern is a schedule of that app.
type tavern struct {
	*stage
	log     *fairLog
	entries [tabs][]int

	chargesFrom, voidsFrom time.Time
	voidsAreFinal          bool

	bank      sync.Mutex      // guards the two fields below
	voids     map[string]bool // by id, since the bank carries each out once
	isCharged bool

	requests atomic.Int32 // of customers, that have yet to succeed
}

func runTavern(w *world) {
	s := newTavern(w)
	s.writeLog()
	s.startMembers()
	s.request("check out", 0, func(ctx context.Context, in *entity.Instance[tavernKinds]) error {
		return entity.Tell(ctx, in, "order", payTab{})
	})
	for n := range tips {
		s.tip(n)
	}

	s.disrupt()
	s.rollOut(func(own *settings) { own.version++ })
	s.disrupt()
	s.heal()
	<-time.After(time.Until(s.voidsFrom) + time.Minute) // by then a void that was left behind would have come
	s.r.awaitNoError("all ends as without the bug", s.compare)

	s.end()
	s.stopAll((*process).crash)
	s.running.Wait()
	s.visitors.Wait()
}

func newTavern(w *world) *tavern {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("tavern", 1+w.plan.draw(3))
	for _, f := range []feature{journals, tables} {
		if w.plan.draw(3) == 0 {
			f.add(r)
			w.count(f.name, 1)
		}
	}
	s := &tavern{stage: r.first, log: &fairLog{r: r}, voids: map[string]bool{}, voidsAreFinal: w.plan.draw(2) == 0}
	s.chargesFrom = time.Now().Add(oneOf(w.plan, 0, 10*time.Second))
	s.voidsFrom = s.chargesFrom.Add(oneOf(w.plan, 0, 20*time.Second))
	s.vnodes = 3
	s.loss = 0
	s.base.Epoch *= 5
	s.program = func(p *process) program {
		s.mu.Lock()
		defer s.mu.Unlock()
		return &landlord{job: &job{stage: s.stage, p: p, settings: s.settings[p.id]}, s: s}
	}
	return s
}

func tabID(n int) string { return fmt.Sprint("tab ", n) }

func (s *tavern) writeLog() {
	isBuggy := func() bool { return s.plan.draw(4) == 0 }
	for n := range tabs {
		s.log.add(entity.Telling(tabID(n), openTab{isBuggy(), isBuggy()}))
	}
	for number := range 4 * tabs {
		n := s.plan.draw(tabs)
		s.entries[n] = append(s.entries[n], number)
		s.log.add(entity.Telling(tabID(n), addEntry{number, isBuggy()}))
	}
	for n := 0; n < tabs; n += 2 {
		s.log.add(entity.Telling(tabID(n), closeTab{"paid", isBuggy()}))
	}
}

func (s *tavern) disrupt() {
	for range 1 + s.plan.draw(3) {
		s.plan.pause(s.over, oneOf(s.plan, 2*time.Second, 20*time.Second))
		s.fault()
	}
}

// request starts a customer, who repeats a request at a member of some least version until it succeeds.
func (s *tavern) request(what string, version int, try func(context.Context, *entity.Instance[tavernKinds]) error) {
	s.requests.Add(1)
	s.visitors.Go(func() {
		for ; s.over.Err() == nil; s.pause(s.over, 300*time.Millisecond) {
			open := s.opened()
			i := slices.IndexFunc(open, func(p *process) bool { return jobOf(p).settings.version >= version })
			if i < 0 {
				continue
			}
			ctx, cancel := context.WithTimeout(s.over, 20*time.Second)
			err := try(ctx, open[i].program.(*landlord).in)
			cancel()
			if err == nil {
				s.requests.Add(-1)
				return
			}
			s.tracef("%s: %v", what, err)
		}
	})
}

func (s *tavern) tip(n int) {
	once := sheaf.Once{ID: fmt.Sprint("tip ", n)}
	s.request(once.ID, 1, func(ctx context.Context, in *entity.Instance[tavernKinds]) error {
		err := entity.TellOnce(ctx, in, once, tabID(n), addTip{})
		if errors.Is(err, entity.ErrUnknownCommand) {
			s.count("tips during a rollout", 1)
		}
		if sheaf.Refusal(err) != nil || errors.Is(err, entity.ErrUnknownCommand) && !errors.Is(err, entity.ErrBusy) {
			s.trace.failf("a deploy has refused %s: %v", once.ID, err)
		}
		return err
	})
}

func (s *tavern) book(_ context.Context, id string, c bookTab) (bool, error) {
	s.bank.Lock()
	defer s.bank.Unlock()
	errDown := errors.New("the bank is down")
	switch now := time.Now(); {
	case !c.IsVoid && now.Before(s.chargesFrom):
		return false, errDown
	case !c.IsVoid:
		s.isCharged = true
	case now.Before(s.voidsFrom):
		s.count("failed voids", 1)
		s.voids[id] = false
		if s.voidsAreFinal {
			return false, entity.Final(errDown)
		}
		return false, errDown
	case !s.voids[id]:
		s.voids[id] = true
		s.isCharged = false
	}
	return true, nil
}

// compare returns what the entities still lack. It fails the schedule for what no time can mend.
func (s *tavern) compare() error {
	open := s.opened()
	if len(open) == 0 || s.requests.Load() > 0 {
		return fmt.Errorf("%d members are open, and %d requests have not succeeded", len(open), s.requests.Load())
	}
	s.auditBank()

	ctx, cancel := context.WithTimeout(s.over, 5*time.Second)
	defer cancel()
	for n := range tabs {
		want := Tab{Entries: s.entries[n], Status: []string{"paid", "expired"}[n%2], Audits: 1}
		if n < tips {
			want.Tips = 1
		}
		got, err := entity.Get[Tab](ctx, open[0].program.(*landlord).in, tabID(n))
		if got.Status == "expired" && want.Status == "paid" {
			s.trace.failf("the paid tab %d has expired", n)
		}
		if err != nil {
			return err
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("tab %d is %+v, want %+v", n, got, want)
		}
	}
	return nil
}

// auditBank follows the success of the checkout.
func (s *tavern) auditBank() {
	s.bank.Lock()
	defer s.bank.Unlock()
	if !s.isCharged {
		s.trace.failf("the order is paid, and the bank has no money")
	}
	for id, hasSucceeded := range s.voids {
		if !hasSucceeded {
			s.trace.failf("the void %s was given up", id)
		}
	}
}

// landlord is the program of a process of a [tavern].
type landlord struct {
	*job
	s  *tavern
	in *entity.Instance[tavernKinds]
}

// open implements [program].
func (l *landlord) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	parts := []entity.Part{
		entity.Applies[openTab](), entity.Applies[auditTab](), entity.Applies[addEntry](), entity.Applies[closeTab](),
		entity.Applies[payTab](), entity.Provide(&tavernRelease{l.world, l.settings.version == 0}),
		entity.Calls(l.s.book, entity.CallLimits{Timeout: time.Second, GiveUpAfter: 3 * time.Second}),
	}
	if l.settings.version > 0 {
		parts = append(parts, entity.Applies[addTip]())
	}
	app := entity.NewApp[tavernKinds](l.name, parts...)
	drawShelves(&app, l.s.world)
	app.Version = l.settings.version
	app.Reversible = true
	app.FollowSources = true // or an outage could let a tab expire before its payment is read
	l.in, err = sheaf.Open(ctx, cfg, app)
	return l.in, err
}

// begin implements [program].
func (l *landlord) begin() {
	if l.elastic || l.p.id == l.members[0] {
		l.keepTrying("attach", func() error {
			_, err := l.in.Attach(l.p.ctx, "tabs", l.s.log)
			return err
		})
	}
}

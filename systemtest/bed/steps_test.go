//go:build slow

package bed_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/saga"
)

// TestCommandsThatWaitEndRight runs commands with drawn steps against a model of the outside world
// (I26). They collect coins from other wallets and from a mint, and compensate when they fail.
// Callers retry and interrupt them, their code has bugs for a while, an operator uses each command,
// and processes crash. In the end each step has had its effect once, each caller has the answer of
// its own command, and each coin is in exactly one wallet.
//
//	steps_quests_test.go    the commands with steps        steps_callers_test.go   who gives them
//	steps_chores_test.go    what falls due in a hold       steps_mint_test.go      the outside
//	steps_operator_test.go  faults, deploys and orders     steps_audit_test.go     the end
func TestCommandsThatWaitEndRight(t *testing.T) {
	least := uint64(8)
	if !slowtest.Wanted() {
		least = leastSchedules
	}
	total := campaignOf(t, least, runFair)
	if total.all["schedules"] < 400 {
		return
	}
	for _, name := range fairSituations() {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

// fairSituations lists what a long campaign must have counted.
func fairSituations() []string {
	return []string{
		"crashes", "restarts", "outages", "fairs with journal", "fairs with tables", "fairs with erasing",
		"fairs that follow sources", "fairs with a bound on sends", "stores that have risen",
		"repeated requests", "requests that outlive their Keep", "retries after ErrBusy", "crowds", "floods",
		"rings of 1", "rings of 64", "interruptions", "interrupted quests", "compensations that began anew",
		"glitches: panic", "glitches: other step", "glitches: time-out", "glitches: unfit state",
		"deploys", "refused releases", "pause-calls", "restores", "rollbacks", "forks", "rescales",
		"orders for: holding", "orders for: step", "orders for: queued", "orders for: call",
	}
}

// fair is a schedule of commands with steps. Only its operator uses the fields that change, unless
// they say otherwise.
type fair struct {
	*stage
	mint    *mint
	log     *fairLog
	calm    bool // processes crash and restart, and nothing else fails
	follows bool // the app sets FollowSources

	quests     []*quest
	rings      [][]*quest
	chores     []string // the lines that the chores must leave
	flooded    int      // the drops that the log has
	serial     int      // of the newest hop
	glitch     atomic.Pointer[glitch]
	nonces     sync.Map  // of the hops of which a taking has arrived
	paused     bool      // the calls are
	restarted  time.Time // last, for a command that rests
	interfered bool      // some vnode may have restarted

	callers sync.WaitGroup
	hangUp  context.CancelFunc // ends the callers, before the app goes back

	books    sync.Mutex      // guards the fields below, and the answers of the quests
	excused  map[string]bool // by quest: an operator or the engine has ended a part of it
	tampered bool            // so it was with a chore
}

type fairKinds struct {
	Wallet *Wallet
	Outing *Outing
}

func runFair(w *world) {
	f := newFair(w)
	f.startMembers()
	f.startCallers()
	for range 5 + f.plan.draw(6) {
		if f.failed() {
			break
		}
		f.operate()
		f.plan.pause(f.over, oneOf(f.plan, 20*time.Millisecond, 300*time.Millisecond, 2*time.Second))
	}
	f.finish()
	f.hangUp()
	f.end()
	f.stopAll((*process).crash)
	f.callers.Wait()
	f.running.Wait()
	f.visitors.Wait()
}

func newFair(w *world) *fair {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("fair", oneOf(w.plan, 1, 1, 2, 3))
	for _, x := range []feature{journals, tables, erasing} {
		if w.plan.draw(4) == 0 && !leftOut(x.name) || askedFor(x.name) {
			x.add(r)
			w.count("fairs with "+x.name, 1)
		}
	}
	if w.plan.draw(8) == 0 {
		heldLevel.add(r)
	}
	f := &fair{
		stage: r.first, log: &fairLog{r: r}, calm: w.plan.draw(2) == 0, follows: w.plan.draw(4) == 0,
		excused: map[string]bool{},
	}
	f.vnodes = 3
	f.base.RecordsPerSecond = 0 // each step takes an epoch, and the schedule has hundreds
	if f.calm {
		f.loss = 0
	}
	if f.follows {
		f.count("fairs that follow sources", 1)
	}
	if f.plan.draw(4) == 0 {
		f.count("fairs with a bound on sends", 1)
		f.base.SendBytes = 16 << 10
	}
	f.tracef("calm: %v, journal: %v, follows: %v, level %d", f.calm, r.journals, f.follows, f.level)
	f.mint = newMint(f)
	f.program = func(p *process) program { return f.newStall(p) }
	f.drawQuests()
	f.drawChores()
	return f
}

// stall is the program of a process of a [fair].
type stall struct {
	*job
	f       *fair
	wallets *entity.Instance[fairKinds]
}

func (f *fair) newStall(p *process) *stall {
	f.mu.Lock()
	defer f.mu.Unlock()
	return &stall{job: &job{stage: f.stage, p: p, settings: f.settings[p.id]}, f: f}
}

// open implements [program].
func (s *stall) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	s.wallets, err = sheaf.Open(ctx, cfg, s.f.app(release{version: s.settings.version}, s.p))
	return closingStall{s.wallets}, err
}

// closingStall expects that Close reports the refusals whose callers have given up.
type closingStall struct{ *entity.Instance[fairKinds] }

func (s closingStall) Close(ctx context.Context) error {
	err := s.Instance.Close(ctx)
	if _, rejected := errors.AsType[*sheaf.RejectedError](err); rejected {
		return nil
	}
	return err
}

// app returns a release of the program, for a process or for none.
func (f *fair) app(x release, p *process) sheaf.App[string, entity.Event, entity.State[fairKinds]] {
	x.f = f
	limits := entity.CallLimits{Timeout: 2 * time.Second}
	parts := slices.Concat(x.questParts(), choreParts(), []entity.Part{
		entity.Calls(f.mint.client(f.returns.Load()).strike, limits),
		entity.Calls(f.mint.client(f.returns.Load()).melt, limits),
		entity.Calls(f.mint.passGate, entity.CallLimits{}),
		saga.New(1000*time.Hour, outingSteps()...),
		entity.DetailedHistory(4, time.Hour),
	})
	app := entity.NewApp[fairKinds](f.name, parts...)
	drawShelves(&app, f.world)
	app.Version = x.version
	app.Errors = []error{errRefused, errInterrupted}
	app.FollowSources = f.follows
	app.TurnTimeout = 400 * time.Millisecond
	app.DeadLetter = func(x sheaf.Rejected[entity.Event]) {
		p.tracef("rejected: %v: %.200v", x.Event, x.Err)
		if errors.Is(x.Err, sheaf.ErrTurnTimeout) || errors.Is(x.Err, sheaf.ErrMultiplied) {
			f.excuseEvent(x.Event) // a barred key rejects inputs, and so does the bound on sends
		}
	}
	return app
}

// begin implements [program].
func (s *stall) begin() {
	if !s.elastic && s.p.id != s.members[0] {
		return
	}
	s.keepTrying("attach", func() error {
		_, err := s.wallets.Attach(s.p.ctx, "fair", s.f.log)
		return err
	})
}

// fairLog is the source of a [fair]. The lock progress guards its events.
type fairLog struct {
	r      *pipeline
	events []entity.Event
}

func (l *fairLog) add(events ...entity.Event) {
	l.r.change(func() { l.events = append(l.events, events...) })
}

func (*fairLog) Log() string { return "fair" }

func (l *fairLog) End() uint64 {
	l.r.progress.Lock()
	defer l.r.progress.Unlock()
	return uint64(len(l.events))
}

func (l *fairLog) Open(_ context.Context, at uint64) (sheaf.Reader[entity.Event], error) {
	return &fairReader{l, int(at)}, nil
}

// fairReader reads at most 2,000 events a second, so that backpressure can keep up with it.
type fairReader struct {
	log *fairLog
	at  int
}

func (r *fairReader) Read(ctx context.Context, into []entity.Event, _ []uint64) (n int, err error) {
	copied := func() bool {
		n = copy(into[:min(len(into), 100)], r.log.events[r.at:])
		return n > 0
	}
	if !r.log.r.when(ctx.Done(), copied) {
		return 0, ctx.Err()
	}
	<-time.After(time.Duration(n) * 500 * time.Microsecond)
	r.at += n
	return n, nil
}

func (*fairReader) Close() error { return nil }

//go:build slow

package bed_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	bazaarKinds struct {
		Runner    *Runner
		Shelf     *Shelf
		Recall    *Recall
		Lobby     *Lobby
		Excursion *Excursion
		Agent     *Agent
		Vault     *Vault
		Tour      *Tour
	}
	// Runner runs one mission, or takes part in the backlog of swaps.
	Runner struct {
		Born    time.Time
		Runs    int
		Commits []string
		Swaps   []int // the numbers of those that it has made, in their order
		Gifts   int
		Heard   map[string][]int // by sender: the places of its swaps, gifts and memos, in their order
		PaidOff bool             // its mission has ended
		Lag     time.Duration    // the most by which its time was behind the machine's after a sleep
	}
	// Shelf lists the pieces that it has got.
	Shelf struct{ Pieces []string }
	// Recall is a saga whose compensation is a mission.
	Recall struct {
		Saga    saga.State
		Mission mission
	}
)

// turnStepper runs a program in its entity.
type turnStepper struct {
	t      *entity.Turn
	z      *bazaar
	runner *Runner
	text   string // for each request
}

func (e mission) Answer(t *entity.Turn, r *Runner) (string, error) {
	s := turnStepper{t: t, z: entity.Use[*bazaar](t), runner: r}
	if e.Zoned {
		r.Runs++
		s.text = r.Born.Format(time.RFC1123)
	}
	trace, err := e.perform(s)
	r.Commits = append(r.Commits, trace)
	if e.Wordy {
		trace = hugeText[:64<<10]
	}
	return trace, err
}

func (e mission) Apply(t *entity.Turn, r *Runner) error {
	_, err := e.Answer(t, r)
	return err
}

func waitFor[R any](step entity.Step[R]) func() error {
	return func() error {
		_, err := step.Wait()
		return err
	}
}

func (s turnStepper) tell(p piece) func() error {
	p.Text = cmp.Or(p.Text, s.text)
	return waitFor(entity.TellStep(s.t, s.t.ID(), p).Stays())
}

func (s turnStepper) borrow(name string) func() error {
	giveBack := func() { _ = s.tell(piece{Name: name + " back"})() }
	return waitFor(entity.TellStep(s.t, s.t.ID(), piece{Name: name, Text: s.text}).Undo(giveBack))
}

func (s turnStepper) call(name string, fee int) func() error {
	call := entity.CallStep(s.t, remit{name, fee, s.t.Now()})
	if s.z.missions[s.t.ID()].way == "saga" {
		return waitFor(call.Stays()) // so no retry begins anew, which the model could not follow
	}
	return waitFor(call.Undo(func() { entity.CallStep(s.t, remit{Name: name + " void"}) }))
}

func (s turnStepper) read() func() error          { return waitFor(entity.AskStep(s.t, s.t.ID(), stocktake{})) }
func (s turnStepper) sleep(d time.Duration) error { return s.t.Sleep(d) }
func (s turnStepper) send(p piece)                { entity.Send(s.t, s.t.ID(), p) }

// troubleLasts is the time until a bug is fixed, or a setting is changed back.
const troubleLasts = 3 * time.Second

func (s turnStepper) fee(call string) int {
	if at, made := s.z.firsts.Load(call); made && time.Since(at.(time.Time)) < troubleLasts {
		s.z.count("changed settings", 1)
		return 590
	}
	return 490
}

func (s turnStepper) bug(name string) {
	if s.z.sinceFirst(name) < troubleLasts {
		s.z.count("bugs", 1)
		panic("a bug")
	}
}

// checkClock leaves the verdict to the audit. Only a run that commits counts: Open tries the method
// with the stored time, and throws that run away.
func (s turnStepper) checkClock() {
	lag := entity.Remember(s.t, time.Now()).Sub(s.t.Now())
	s.runner.Lag = max(s.runner.Lag, lag)
}

func (p piece) Apply(t *entity.Turn, s *Shelf) error {
	if p.SoldOut || p.Shut && entity.Use[*bazaar](t).sinceFirst(p.Name) < troubleLasts {
		return errNoPiece
	}
	s.Pieces = append(s.Pieces, p.Name)
	return nil
}

type stocktake struct{}

func (stocktake) Answer(_ *entity.Turn, s *Shelf) (int, error) { return len(s.Pieces), nil }

// remit is a request to the bank.
type remit struct {
	Name string
	Fee  int
	At   time.Time
}

func (remit) Done(*entity.Turn, *Runner, bool, error) {}

// hire prepares a runner. With a deadline, it sets the timer that aborts its mission.
type hire struct{ Deadline time.Duration }

func (c hire) Apply(t *entity.Turn, r *Runner) error {
	r.Born = t.Now().In(time.FixedZone("JST", 9*3600))
	if c.Deadline > 0 {
		entity.SendAfter(t, c.Deadline, t.ID(), callOff{})
	}
	return nil
}

// payOff follows a mission in the log.
type payOff struct{}

func (payOff) Apply(_ *entity.Turn, r *Runner) error {
	r.PaidOff = true
	return nil
}

// callOff aborts. As a timer it comes again while the mission has yet to begin.
type callOff struct{}

func (callOff) Passes() {}

func (callOff) Answer(t *entity.Turn, _ *Runner) (bool, error) { return t.Abort(errStopped), nil }

func (c callOff) Apply(t *entity.Turn, r *Runner) error {
	if aborted, _ := c.Answer(t, r); !aborted && !r.PaidOff {
		entity.SendAfter(t, time.Second, t.ID(), c)
	}
	return nil
}

// handOn gives a mission to its runner in some way.
type handOn struct {
	Way     string
	Mission mission
}

func (c handOn) Apply(t *entity.Turn, _ *Runner) error {
	switch c.Way {
	case "entity":
		entity.Send(t, c.Mission.Name, c.Mission)
	case "timer":
		entity.SendAfter(t, time.Second, c.Mission.Name, c.Mission)
	case "step":
		return waitFor(entity.TellStep(t, c.Mission.Name, c.Mission))()
	}
	return nil
}

// swap gives another runner a gift. It has no caller, and returns the error of a cycle.
type swap struct {
	N    int
	To   string // empty in the gift itself
	From string // set only there
}

func (c swap) Apply(t *entity.Turn, r *Runner) error {
	if c.To == "" {
		r.Gifts++
		return swapMemo{c.From, c.N, 0}.Apply(t, r)
	}
	err := waitFor(entity.TellStep(t, c.To, swap{N: c.N, From: t.ID()}).Stays())()
	if errors.Is(err, entity.ErrBusy) {
		entity.Use[*bazaar](t).count("cycles", 1)
	}
	r.Swaps = append(r.Swaps, c.N)
	for i := range entity.Use[*bazaar](t).memos {
		entity.Send(t, c.To, swapMemo{t.ID(), c.N, i + 1})
	}
	_ = swapMemo{"log", c.N, 0}.Apply(t, r)
	return err
}

// swapMemo follows a swap or its gift, and so makes a queue long.
type swapMemo struct {
	From    string
	Swap, N int
}

func (c swapMemo) Apply(_ *entity.Turn, r *Runner) error {
	if r.Heard == nil {
		r.Heard = map[string][]int{}
	}
	r.Heard[c.From] = append(r.Heard[c.From], 100*c.Swap+c.N)
	return nil
}

func (z *bazaar) app(version int, patched isPatched) sheaf.App[string, entity.Event, entity.State[bazaarKinds]] {
	recalls := saga.New(1000*time.Hour,
		saga.Tell("hire",
			func(r Recall) entity.Event { return entity.Telling(r.Mission.Name, hire{}) },
			func(r Recall) entity.Event { return entity.Telling(r.Mission.Name, r.Mission) }),
		saga.Tell("fail", func(Recall) entity.Event { return entity.Telling("none", piece{SoldOut: true}) },
			func(Recall) entity.Event { return entity.Telling("none", payOff{}) }))
	app := entity.NewApp[bazaarKinds](z.name, append(slices.Concat(z.lobbyParts(version), z.office.parts()),
		recalls, entity.Provide(z),
		entity.Answers[mission](), entity.Applies[piece](), entity.Answers[stocktake](), entity.Applies[hire](),
		entity.Applies[payOff](), entity.Answers[callOff](), entity.Applies[handOn](), entity.Applies[swap](),
		entity.Applies[swapMemo](), entity.Provide(patched),
		entity.Calls(z.remit, entity.CallLimits{Timeout: 2 * time.Second}))...)
	drawShelves(&app, z.world)
	app.Errors = []error{errNoTicket}
	app.Version = version
	app.FollowSources = z.follows
	app.DeadLetter = func(x sheaf.Rejected[entity.Event]) {
		z.tracef("rejected: %v from %s: %.200v", x.Event, x.Origin, x.Err)
		z.origins.Store(entity.ID(x.Event.Key()), x.Origin)
	}
	return app
}

// remit is the bank, which does the work once for each id.
func (z *bazaar) remit(ctx context.Context, id string, r remit) (bool, error) {
	z.sinceFirst(r.Name)
	if other, _ := z.remitted.LoadOrStore(id, r.Name); other != r.Name {
		z.trace.failf("the calls %s and %s have one id", other, r.Name)
	}
	z.pause(ctx, 300*time.Millisecond)
	return true, ctx.Err()
}

// sinceFirst returns the time since it was first called with a name.
func (z *bazaar) sinceFirst(name string) time.Duration {
	first, _ := z.firsts.LoadOrStore(name, time.Now())
	return time.Since(first.(time.Time))
}

// booth is the program of a process of a [bazaar].
type booth struct {
	*job
	z       *bazaar
	runners *entity.Instance[bazaarKinds]
}

// open implements [program].
func (b *booth) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	b.runners, err = sheaf.Open(ctx, cfg, b.z.app(b.settings.version, isPatched(b.settings.patched)))
	return closingBooth{b.runners}, err
}

// closingBooth expects that Close reports a command which waits for a fix. A bug strikes for a while from its first
// run on, so it may outlast all other faults.
type closingBooth struct{ *entity.Instance[bazaarKinds] }

func (b closingBooth) Close(ctx context.Context) error {
	err := b.Instance.Close(ctx)
	if err != nil && strings.Contains(err.Error(), "waits for a fix") {
		return withoutRejections(err)
	}
	return err
}

// begin implements [program].
func (b *booth) begin() {
	if b.elastic || b.p.id == b.members[0] {
		b.keepTrying("attach", func() error {
			_, err := b.runners.Attach(b.p.ctx, "missions", b.z.log)
			return err
		})
	}
}

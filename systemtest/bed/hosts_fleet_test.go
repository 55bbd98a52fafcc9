//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// A fleet is some machines that start, answer, fail and stop as they like, and share only a bucket. This file
// runs them. hosts_troubles_test.go has what befalls them, and hosts_judge_test.go what they must keep to.

const (
	fleetTime = 2 * time.Minute // in which processes start
	askTime   = 2 * time.Second // for which a caller waits
)

type (
	// Guestbook has, by the name of each process, the number of its last signature.
	Guestbook     struct{ Last map[string]int }
	guestbookKind struct{ Guestbook *Guestbook }

	// signature is a command. It returns all that the book has, and causes a call and a message.
	signature struct {
		Process string
		Number  int
	}
	thanks struct{}
)

func (s signature) Answer(t *entity.Turn, book *Guestbook) (map[string]int, error) {
	if book.Last == nil {
		book.Last = map[string]int{}
	}
	book.Last[s.Process] = max(book.Last[s.Process], s.Number)
	if out := entity.Use[guestbookOutside](t); out.IsUsed {
		entity.Call(t, thanks{})
		entity.Emit(t, out.Output, s.Number)
	}
	return maps.Clone(book.Last), nil
}

func (thanks) Done(*entity.Turn, *Guestbook, bool, error) {}

// guestbookOutside says whether the commands of a schedule cause calls and messages.
type guestbookOutside struct {
	IsUsed bool
	Output *sheaf.Output[int]
}

// fleet is a schedule of such machines.
type fleet struct {
	*world
	bucket  *quotaStore
	latency time.Duration

	isBound    bool // all have state.restore_if_empty; else there is one machine, whose disk lasts
	isGentle   bool // no process has a trouble or crashes
	hasQuota   bool // the bucket may be full for a while
	hasOutside bool // the app has calls and a sink

	started atomic.Int64 // the number of processes
	judge   judge
}

// volume is the disk of a machine.
type volume struct {
	objects backend.Objects
	journal *disktest.Journal
	home    string // changes with a reboot
}

// tenant is one process of a machine.
type tenant struct {
	f    *fleet
	name string
	dice *dice // of its machine

	link, disk *backendtest.Faults
	journal    *disktest.Mount
	stray      *strayLine
	freezer    freezer
	health     health

	in        atomic.Pointer[entity.Instance[guestbookKind]] // nil until it is open
	isLeaving atomic.Bool                                    // it has begun to close or to crash
	asked     int                                            // the number of its last signature
}

func runFleet(w *world) {
	f := &fleet{
		world: w, bucket: &quotaStore{Objects: w.newObjects()},
		latency: oneOf(w.plan, time.Millisecond, 10*time.Millisecond, 50*time.Millisecond),
		isBound: w.plan.draw(5) > 0, isGentle: w.plan.draw(8) == 0,
		hasQuota: w.plan.draw(6) == 0, hasOutside: w.plan.draw(2) == 0,
	}
	f.judge.world = w
	w.tracef("FLEET bucket %v, bound: %v, gentle: %v, quota: %v, calls and a sink: %v",
		f.latency, f.isBound, f.isGentle, f.hasQuota, f.hasOutside)
	machines := 1
	if f.isBound {
		machines = oneOf(w.plan, 1, 2, 2, 3) // only a lone one has long times in which nobody calls
	}

	ctx, stop := context.WithTimeout(context.Background(), fleetTime)
	defer stop()
	var running sync.WaitGroup
	for n := range machines {
		running.Go(func() { f.runMachine(ctx, newDice(w.seed, uint64(10+n))) })
	}
	running.Wait()

	<-time.After(longestStray) // a late point may still arrive
	if book, isThere := f.readBackup(); isThere && f.isBound {
		f.judge.checkLosses(book)
	}
}

// runMachine starts one process after the other: on the same disk, after a reboot, or on an empty disk.
func (f *fleet) runMachine(ctx context.Context, d *dice) {
	disk := f.newVolume()
	folder := filepath.Join(f.folder, disk.home) // only for its lock
	for backoff.Pause(ctx, upTo(d, 10*time.Second)) == nil && !f.failed() {
		p := f.newTenant(d, disk)
		p.live(folder, disk)
		switch n := d.draw(4); {
		case n == 0:
			disk.home = "reboot after " + p.name
		case n == 1 && f.isBound:
			disk = f.newVolume()
		}
	}
}

// upTo draws a time of at least a millisecond.
func upTo(d *dice, most time.Duration) time.Duration {
	return time.Duration(1+d.draw(int(most.Milliseconds()))) * time.Millisecond
}

func (f *fleet) newVolume() *volume {
	v := &volume{objects: f.newObjects(), journal: disktest.NewJournal(f.seed)}
	v.home = fmt.Sprint("volume", f.started.Add(1))
	return v
}

func (f *fleet) newTenant(d *dice, disk *volume) *tenant {
	p := &tenant{f: f, name: fmt.Sprint("host", f.started.Add(1)), dice: d}
	line := slowStore{witnessedLine{f.bucket, p}, f.chance, f.latency}
	p.stray = &strayLine{Objects: line, chance: f.chance}
	p.link = backendtest.NewFaults(p.stray, f.seed)
	p.disk = backendtest.NewFaults(disk.objects, f.seed)
	p.journal = disk.journal.Mount(p.freezer.wait)
	return p
}

func (p *tenant) tracef(format string, args ...any) {
	p.f.tracef("%s  %s", p.name, fmt.Sprintf(format, args...))
}

// live is the process from its start to its end.
func (p *tenant) live(folder string, disk *volume) {
	defer p.crash()
	if !p.open(folder, disk) {
		return
	}
	in := p.in.Load()
	for rounds := 1 + p.dice.draw(3); rounds > 0 && in.Err() == nil; rounds-- {
		p.work(upTo(p.dice, 15*time.Second))
		lasts := p.mayHaveTrouble(2, 0)
		if rounds == 1 && p.dice.draw(3) == 0 {
			lasts = upTo(p.dice, lasts+time.Second) // it leaves amid the trouble
		} else {
			lasts += recoveryTime + time.Second
		}
		p.work(lasts)
	}

	switch {
	case in.Err() != nil:
		p.tracef("ended: %v", in.Err())
		p.f.judge.endedByItself(p, in.Err())
	case p.f.isGentle || p.dice.draw(4) > 0:
		p.close()
	}
}

// open reports whether the process has got an instance.
func (p *tenant) open(folder string, disk *volume) bool {
	state := backend.Local(folder)
	state.Backup = "s3://backups/guestbook"
	state.RestoreIfEmpty = p.f.isBound
	state.FastReplies = p.dice.draw(3) > 0
	p.tracef("starts on %s; journal: %v", disk.home, state.FastReplies)
	p.mayHaveTrouble(5, upTo(p.dice, oneOf(p.dice, time.Millisecond, 20*p.f.latency, 15*time.Second)))

	ctx := storehook.With(context.Background(), func(backend.Objects) backend.Objects {
		return frozenStore{p.disk, &p.freezer}
	})
	ctx = storehook.WithJournal(ctx, p.journal)
	ctx = storehook.WithBackup(ctx, frozenStore{p.link, &p.freezer})
	ctx = storehook.WithHome(ctx, disk.home)
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second+upTo(p.dice, 90*time.Second))
	defer cancel()

	began, isNew := time.Now(), len(keysIn(disk.objects, "ledger/")) == 0
	in, err := p.f.openGuestbook(ctx, state, p.name, p.act)
	p.tracef("open: %v", err)
	p.f.judge.opened(p, isNew, began, err)
	if err == nil {
		p.in.Store(in)
	}
	return err == nil
}

// openGuestbook opens the app. Each attempt of a call, and each delivery to the sink, calls act.
func (f *fleet) openGuestbook(
	ctx context.Context, state backend.Config, name string, act func(what string) error,
) (*entity.Instance[guestbookKind], error) {
	output := sheaf.NewOutput[int]("signatures")
	thank := func(context.Context, string, thanks) (bool, error) { return true, act("a call") }
	app := entity.NewApp[guestbookKind]("guestbook",
		entity.Answers[signature](),
		entity.Calls(thank, entity.CallLimits{}),
		entity.Provide(guestbookOutside{IsUsed: f.hasOutside, Output: output}),
	)
	if f.hasOutside {
		sink := func(context.Context, sheaf.Messages[int]) error { return act("a message") }
		app.Outputs = append(app.Outputs, output.To(sheaf.SinkFunc[int](sink)))
	}
	state.VnodeCapacity = 1
	return sheaf.Open(ctx, sheaf.Config{State: state, Log: f.log(name)}, app)
}

var errOutside = errors.New("the other service is down")

// act is the other service and the sink. Both fail while the process has a trouble, so that it repeats
// its attempts for as long as it dares.
func (p *tenant) act(what string) error {
	if !p.health.hasCrashed() {
		p.f.judge.acted(p, what, time.Now())
	}
	if p.f.isBound && !p.isLeaving.Load() && !p.health.isWellFor(0) {
		return errOutside
	}
	return nil
}

// work gives the process commands for some time, unless it ends.
func (p *tenant) work(lasts time.Duration) {
	in := p.in.Load()
	for end := time.Now().Add(lasts); time.Now().Before(end) && in.Err() == nil && !p.f.failed(); {
		p.asked++
		s := signing{number: p.asked, at: time.Now()}
		ctx, cancel := context.WithTimeout(context.Background(), askTime)
		book, err := entity.Ask(ctx, in, "book", signature{Process: p.name, Number: s.number})
		cancel()
		if err == nil {
			p.f.judge.answered(p, s, book)
		} else if in.Err() == nil {
			p.f.judge.unanswered(p, s, err)
		}
		<-time.After(upTo(p.dice, 3*time.Second))
	}
}

func (p *tenant) close() {
	p.mayHaveTrouble(4, upTo(p.dice, 10*p.f.latency))
	p.isLeaving.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), oneOf(p.dice, 30*time.Second, 90*time.Second))
	defer cancel()
	began := time.Now()
	err := p.in.Load().Close(ctx)
	p.tracef("closed: %v", err)
	p.f.judge.closed(p, began, err)

	// A bound process has successors that show what the backup has.
	if err == nil && !p.f.isBound {
		book, _ := p.f.readBackup()
		p.f.judge.checkBook("the backup", book, time.Now())
	}
}

func (p *tenant) crash() {
	p.isLeaving.Store(true)
	p.disk.Crash()
	p.link.Crash()
	p.journal.Crash(p.dice.draw(2) == 0)
	p.health.end()
	if in := p.in.Load(); in != nil {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = in.Close(ended)
		<-in.Done()
		_ = in.Close(context.Background()) // waits for the goroutines beside the engine
	}
}

// readBackup returns the book in the newest backup, if there is one.
func (f *fleet) readBackup() (book map[string]int, isThere bool) {
	ctx, disk := context.Background(), f.newObjects()
	if len(keysIn(f.bucket, "point/")) == 0 || f.failed() {
		return nil, false
	}
	if _, err := lifecycle.Restore(ctx, f.bucket.Objects, disk, lifecycle.RestoreOptions{}); err != nil {
		f.failf("the backup is not whole: %v", err)
		return nil, false
	}
	ctx = storehook.With(ctx, func(backend.Objects) backend.Objects { return disk })
	state := backend.Local(filepath.Join(f.folder, "check"))
	in, err := f.openGuestbook(ctx, state, "check", func(string) error { return nil })
	if err != nil {
		f.failf("open the restored store: %v", err)
		return nil, false
	}
	book, err = entity.Ask(ctx, in, "book", signature{Process: "check"})
	if err := errors.Join(err, in.Close(ctx)); err != nil {
		f.failf("read the restored store: %v", err)
	}
	return book, true
}

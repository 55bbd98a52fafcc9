//go:build slow

package bed_test

import (
	"context"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// operate does one thing that an operator or a fault may do to a fair.
func (f *fair) operate() {
	if !f.calm && f.plan.draw(2) == 0 {
		f.fault()
	}
	f.r.mayRise()
	f.r.mayErase()
	f.checkQueues()
	if f.flooded > 0 && f.seed%2 == 0 {
		return // so that some floods meet nothing else
	}
	f.interfered = true
	oneOf(f.plan,
		f.crashOne, f.crashOne, f.restart, f.beginGlitch, f.beginGlitch, f.orderAny, f.orderAny, f.togglePause,
		f.deploy, f.tryBadRelease, f.saveOrGoBack, f.saveOrGoBack, f.rescale,
	)()
}

func (f *fair) crashOne() {
	f.count("crashes", 1)
	if p := f.processOf(oneOf(f.plan, f.members...)); p != nil {
		f.tracef("CRASH %s", p.name)
		p.crash()
	}
}

// restart closes all members while callers wait, perhaps for so long that all is overdue.
func (f *fair) restart() {
	f.count("restarts", 1)
	f.tracef("RESTART")
	f.stopAll((*process).terminate)
	if f.plan.draw(3) == 0 {
		f.count("outages", 1)
		<-time.After(oneOf(f.plan, 10*time.Second, 2*time.Minute))
	}
	f.startAll()
}

// glitch is a time in which the code has a bug, as after a bad deploy that is then taken back.
type glitch struct {
	sort glitchSort
	salt uint64
	left atomic.Int32 // how often it strikes yet
}

type glitchSort string

const (
	panicGlitch     glitchSort = "panic"
	otherStepGlitch glitchSort = "other step"
	timeoutGlitch   glitchSort = "time-out"
	unfitGlitch     glitchSort = "unfit state"
)

func (f *fair) beginGlitch() {
	g := &glitch{sort: oneOf(f.plan, panicGlitch, otherStepGlitch, timeoutGlitch, unfitGlitch), salt: f.seed}
	g.left.Store(1000)
	if g.sort == timeoutGlitch {
		g.left.Store(oneOf[int32](f.plan, 1, 6)) // several bar a key
	}
	f.tracef("GLITCH %s", g.sort)
	f.glitch.Store(g)
	time.AfterFunc(oneOf(f.plan, time.Second, 5*time.Second), func() { f.glitch.CompareAndSwap(g, nil) })
}

// glitches reports whether a bug strikes the command with a name. It spares half of them.
func (f *fair) glitches(sort glitchSort, name string) bool {
	g := f.glitch.Load()
	if g == nil || g.sort != sort || xxh3.HashStringSeed(name, g.salt)%2 == 0 || g.left.Add(-1) < 0 {
		return false
	}
	f.count("glitches: "+string(sort), 1)
	return true
}

func (f *fair) togglePause() {
	f.paused = !f.paused
	f.tracef("OPERATION pause the calls: %v", f.paused)
	if !f.paused {
		f.resumeCalls()
		return
	}
	f.amend("pause-calls", func(n *ledger.Record) error {
		n.Steering.Pause(steer.Pause{Type: steer.AllTypes, Why: "sheaf pause-calls"})
		return nil
	})
}

func (s *stage) resumeCalls() {
	s.amend("resume-calls", func(n *ledger.Record) error {
		agenda.Resume(n, steer.AllTypes)
		return nil
	})
}

// deploy rolls the next version out. The first adds a field to a step, and each later one migrates it.
func (f *fair) deploy() {
	f.count("deploys", 1)
	f.tracef("OPERATION deploy version %d", f.version()+1)
	f.glitch.Store(nil) // or the release would rightly be refused
	f.rollOut(func(own *settings) { own.version++ })
}

// tryBadRelease stops the members, and checks a release that gives first steps other fields. It must
// be refused just if a sound holder has such a step, and no operator has ordered its end.
func (f *fair) tryBadRelease() {
	if f.local != nil {
		return // its journal may have other holders than its record
	}
	f.awaitEpoch()
	f.stop()
	defer f.startAll()
	f.glitch.Store(nil)
	<-time.After(latestWrite)
	sealed := f.readSealed()
	if sealed == nil || !sealed.record.Steering.Holds {
		return
	}

	bad := release{version: f.version() + 1, alters: true}
	f.mu.Lock()
	cfg := f.config(f.members[0], "127.0.0.1:7000")
	f.mu.Unlock()
	cfg.State.URL = (&url.URL{Scheme: "file", Path: f.folder}).String() // no reader takes a store in memory
	ctx := storehook.With(f.over, func(backend.Objects) backend.Objects { return f.place })
	verdict, err := sheaf.Check(ctx, cfg, f.app(bad, nil))
	want := slices.ContainsFunc(sealed.items, func(x pending.Item) bool {
		ends := func(o steer.Order) bool { return o.Key == x.Key && o.Item == x.ID() }
		isTaking := func(y pending.Item) bool { return y.Key == x.Key && y.Sort() == pending.Step && y.Name == "take" }
		return hasFirstTaking(x) && slices.ContainsFunc(sealed.items, isTaking) &&
			!slices.ContainsFunc(sealed.record.Steering.Orders, ends)
	})
	refused := verdict.Refusal != nil && strings.Contains(verdict.Refusal.Error(), "cannot follow")
	f.tracef("OPERATION check a bad release: %v, %v", verdict.Refusal, err)
	if err != nil || refused != want {
		f.failf("the bad release is refused: %v (%v), want %v", verdict.Refusal, err, want)
	}
	if refused {
		f.count("refused releases", 1)
	}
}

var hopCodec = sheaf.CBOR[hop]()

func hasFirstTaking(x pending.Item) bool {
	var c hop
	if x.Sort() != pending.Holding || x.Name != "hop" || x.Fault != "" || x.Head.Failure != nil {
		return false
	}
	takes := func(x leg) bool { return x.Sort == takeLeg || x.Sort == refusedLeg }
	return hopCodec.Decode(x.Body, &c) == nil && len(c.Rounds) > 0 && slices.ContainsFunc(c.Rounds[0], takes)
}

// orderAny fails or drops an item of a shared wallet, which may have ended meanwhile.
func (f *fair) orderAny() {
	sealed := f.readSealed()
	if sealed == nil {
		return
	}
	items := slices.DeleteFunc(sealed.items, func(x pending.Item) bool {
		ofHold := x.From == pending.Holder || x.From == pending.InQueue || pending.IsStep(x.From)
		return !ofHold || x.IsStretch() || !strings.HasPrefix(x.Key, "Wallet/w")
	})
	if len(items) == 0 {
		return
	}
	x := oneOf(f.chance, items...)
	tool, failure := "drop-pending", ""
	if f.draw(2) == 0 {
		tool, failure = "fail-pending", "an operator has failed it"
	}

	// To fail the call for a coin loses none, since the command melts it. Any other order may hit a
	// compensation, or end a holder without one.
	if x.Name != "strike" {
		f.excuseIn(x.Body)
	}
	f.count("orders for: "+string(x.Sort()), 1)
	f.tracef("OPERATION %s %s %s %s of %s", tool, x.Sort(), x.Type(), x.ID(), x.Key)
	f.amend(tool, func(n *ledger.Record) error {
		_, err := agenda.Order(n, &x, failure)
		return err
	})
}

var questName = regexp.MustCompile(`(q\d+|ring\d+|crowd\d+|before|after|long|first|flood)\.\d`)

// excuseIn excuses the quest whose names an encoded command has. Without any, it was a chore.
func (f *fair) excuseIn(command []byte) {
	f.books.Lock()
	defer f.books.Unlock()
	if found := questName.FindSubmatch(command); found != nil {
		f.excused[string(found[1])] = true
	} else {
		f.tampered = true
	}
}

func (f *fair) excuseEvent(e entity.Event) {
	text, _ := json.Marshal(e)
	f.excuseIn(text)
}

// isExcused takes the name of a quest, of a hop or of a coin.
func (f *fair) isExcused(name string) bool {
	f.books.Lock()
	defer f.books.Unlock()
	return f.excused[questOf(name)]
}

func (f *fair) isTampered() bool {
	f.books.Lock()
	defer f.books.Unlock()
	return f.tampered
}

func (f *fair) rescale() {
	f.awaitEpoch()
	f.tracef("OPERATION rescale")
	f.stop()
	if done := f.rewrite("rescale", lifecycle.RewriteOptions{Capacity: 3 + f.plan.draw(4)}); !f.failed() {
		f.count("rescales", 1)
		f.resume(done)
	}
}

// saveOrGoBack makes a pin or a backup, or returns to the one that it has made. Or it continues on a
// fork that it has just made.
func (f *fair) saveOrGoBack() {
	switch way := f.plan.draw(5); {
	case len(f.points) > 0:
		point := f.points[0]
		f.points = nil
		f.goBackBy(func() lifecycle.Outcome { return f.returnTo(point) })
	case way < 2:
		f.r.pinAll()
	case way < 4 || f.local != nil:
		f.backUp()
	default:
		f.continueOnFork()
	}
}

func (f *fair) returnTo(point savepoint) lifecycle.Outcome {
	f.tracef("BACK to epoch %d", point.epoch)
	if point.archive != nil {
		f.count("restores", 1)
		return f.restore(point, true)
	}
	f.count("rollbacks", 1)
	return f.rewrite("rollback", lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: point.pin}, PauseCalls: true})
}

func (f *fair) continueOnFork() {
	var copied backend.Objects
	var done lifecycle.Outcome
	f.copyStore("fork", func(ctx context.Context, from lifecycle.Origin) (err error) {
		copied = f.newObjects()
		done, err = lifecycle.Fork(ctx, from, copied, "", nil)
		return err
	})
	f.goBackBy(func() lifecycle.Outcome {
		f.tracef("BACK to a fork")
		f.count("forks", 1)
		f.replaceStore(copied)
		return done
	})
}

// goBackBy stops all, and takes the store back. Then the callers with ids ask again.
func (f *fair) goBackBy(command func() lifecycle.Outcome) {
	if f.failed() {
		return
	}
	f.hangUp()
	f.callers.Wait()
	f.stop()
	done := command()
	if f.failed() {
		return
	}
	f.returns.Add(1)
	f.resume(done)
	f.resumeCalls()
	f.paused = false
	f.startCallers()
}

// mendAll ends all faults, bugs and pauses.
func (f *fair) mendAll() {
	f.heal()
	f.glitch.Store(nil)
	f.resumeCalls()
}

// restartIfResting follows the advice for a command whose turn has timed out or was not stored: the
// next process tries it at once.
func (f *fair) restartIfResting(sealed *sealedFair) {
	rests := func(x pending.Item) bool { return x.Head.Costly > 0 }
	whole := len(f.opened()) == len(f.members) // a static cluster closes only with all its members
	if whole && slices.ContainsFunc(sealed.items, rests) && time.Since(f.restarted) > 45*time.Second {
		f.tracef("ADVICE restart")
		f.stopAll((*process).terminate)
		f.startAll()
		f.restarted = time.Now()
	}
}

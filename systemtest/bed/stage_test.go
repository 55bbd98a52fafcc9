//go:build slow

package bed_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/view"
	"github.com/sheaf-go/sheaf/window"
)

// holding is the state of a key of the apps of a [pipeline]. Each kind of keys uses its own field.
type holding struct {
	Version  int // of the app that has written it
	Tally    tally
	Drawn    uint64 // sum of the tries that have changed Tally
	Windows  window.Open[tally]
	Sides    window.Sides[fact, fact]
	Expiring window.Expiring[watched]
	Timers   window.Timers
	Ordered  window.Ordered[fact, chain]
	Rolling  window.Ordered[fact, recent]
	Scroll   string `cbor:",omitempty"` // see largeStates
}

// kind is a kind of keys: what the app does with their facts, and what a plain program does.
type kind struct {
	name   string
	update func(t turn, s *holding, f fact) error
	wake   func(t turn, s *holding) error
	// plain gets all facts of a key that count, in the order of their times. It calls emit for each row or [failure], and returns the tally that stays.
	plain func(facts []fact, emit func(what string, at int64, t tally)) tally

	apart      bool // the logs have no facts for its keys
	straggling bool // it rejects a late fact with [window.ErrLate], or else counts it in full
	untied     bool // its rows are only defined if the facts of a key differ in their times, so the second app does not have it
}

// turn is a turn of a key in a process.
type turn struct {
	*sheaf.Turn
	job *job
	try try
}

func (t turn) key() string          { return sheaf.KeyOf[string](t.Turn) }
func (t turn) grace() time.Duration { return t.job.settings.grace }

// emit passes a row to the sink, and to the second app.
func (t turn) emit(what string, at int64, sum tally) {
	message := row{t.key(), what, at, sum, t.try}
	if rows.Emit(t.Turn, message); t.job.feeds() {
		passedOn.Emit(t.Turn, message)
	}
}

// tallies is the kind that every schedule has: a key adds up its facts, and emits each.
var tallies = kind{
	name: "tally",
	update: func(t turn, s *holding, f fact) error {
		t.add(s, f)
		t.emit("added", f.At, tallyOf(f))
		return nil
	},
	plain: func(facts []fact, emit func(string, int64, tally)) tally {
		for _, f := range facts {
			emit("added", f.At, tallyOf(f))
		}
		return tallyOf(facts...)
	},
}

var (
	rows     = sheaf.NewOutput[row]("rows")
	letters  = sheaf.NewOutput[sheaf.DeadLetter[fact]]("letters")
	holdings = sheaf.CBOR[holding]()
)

// settings are what an operator may change in a program, besides its configuration.
type settings struct {
	version int
	grace   time.Duration
	patched bool // it runs other code under the same version
}

// stage is one app of a [pipeline], with its cluster and its sinks.
type stage struct {
	*cluster
	r       *pipeline
	name    string
	trial   bool // it runs beside the real one, on a copy
	rows    *database[row]
	letters *database[sheaf.DeadLetter[fact]]
	returns atomic.Int32 // how often it has gone back

	hasFollowed atomic.Bool // some process has followed the feed, which the app has thereby claimed

	settings map[string]settings // of the next process of each member; the lock of the world guards it

	// Only the operator uses these.
	takenBack int // the version that it has taken back last
	points    []savepoint
	archive   *place
	archives  int // before this one; names it in pins, where an address would keep a seed from repeating
}

func (r *pipeline) newStage(name string, members int) *stage {
	s := &stage{
		cluster: r.newCluster(name, members), r: r, name: name, settings: map[string]settings{}, archive: newPlace(r.newObjects()),
		rows: &database[row]{w: r.world}, letters: &database[sheaf.DeadLetter[fact]]{w: r.world},
	}
	s.program, s.latency = s.newJob, oneOf(r.plan, time.Millisecond, 5*time.Millisecond, 20*time.Millisecond)
	s.latency = cmp.Or(*bedStore, s.latency)
	if r.journals {
		s.goLocal()
	}
	if r.backsUp {
		s.backUpContinuously()
	}
	grace := drawGrace(r.plan)
	for _, id := range s.members {
		s.settings[id] = settings{grace: grace}
	}
	return s
}

func drawGrace(d *dice) time.Duration { return oneOf(d, 0, time.Hour, mostGrace) }

func (s *stage) isFirst() bool { return s.name == s.r.first.name }
func (s *stage) feeds() bool   { return s.isFirst() && s.r.second != nil }

// version returns that of the next processes. Only the operator may call it.
func (s *stage) version() int { return s.settings[s.members[0]].version }

// ended reports whether the ends of all sources are sealed.
func (s *stage) ended() bool {
	return !slices.ContainsFunc(s.opened(), func(p *process) bool {
		cuts := p.instance().Cuts()
		return len(cuts) == 0 || slices.ContainsFunc(cuts, func(c sheaf.Cut) bool { return !c.Ended && c.Source != sheaf.SentSource })
	})
}

// finished reports whether the programs of the members have nothing left to do.
func (s *stage) finished() bool {
	return !slices.ContainsFunc(s.opened(), func(p *process) bool { return !p.finished.Load() })
}

// job is the program of a process of a [stage].
type job struct {
	*stage
	p        *process
	settings settings
	in       *sheaf.Instance[string, fact, holding]
	view     atomic.Pointer[view.View[string, holding]]
	analyst  atomic.Pointer[analyst]
	refusal  atomic.Pointer[error] // why the program could not follow the feed, as its log says; nil if it could
}

func (s *stage) newJob(p *process) program {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := &job{stage: s, p: p, settings: s.settings[p.id]}
	if s.r.festival != nil {
		return &stallholder{job: j}
	}
	if s.name == shopName {
		return &clerk{job: j}
	}
	return j
}

// staff is a [job], or a program that builds on one.
type staff interface {
	base() *job
	// probe shows that the process can read, and that its cluster writes records.
	probe(ctx context.Context) error
	// check calls sheaf.Check with the app that the program would open.
	check(ctx context.Context, cfg sheaf.Config) (sheaf.Verdict, error)
}

func (j *job) base() *job                      { return j }
func (j *job) probe(ctx context.Context) error { return probe(ctx, j.in, j.p.id) }

// jobOf returns the program of a process that is open.
func jobOf(p *process) *job { return p.program.(staff).base() }

// open implements [program].
func (j *job) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	j.in, err = sheaf.Open(ctx, cfg, j.app())
	return j.in, err
}

// check implements [staff].
func (j *job) check(ctx context.Context, cfg sheaf.Config) (sheaf.Verdict, error) {
	return sheaf.Check(ctx, cfg, j.app())
}

func (j *job) app() sheaf.App[string, fact, holding] {
	app := sheaf.App[string, fact, holding]{
		Name: j.name, Version: j.settings.version, Migrate: j.migrate, Update: j.update, Wake: j.wake, RejectTo: letters,
		KeysOf: func(keys []string, f fact) []string { return append(keys, f.keys()...) },
		TimeOf: fact.time, Lateness: mostGrace, TurnTimeout: j.r.turnTimeout,
		Outputs: []sheaf.Outlet{rows.To(j.rows), letters.To(j.letters)},
	}
	if j.p.stray {
		app.Outputs = []sheaf.Outlet{rows.To(&database[row]{w: j.world}), letters.To(&database[sheaf.DeadLetter[fact]]{w: j.world})}
	}
	if j.isFirst() {
		app.Lateness, app.MinSources, app.Sends = lateness, len(j.r.logs), j.r.sends()
	}
	if j.feeds() {
		app.Outputs = append(app.Outputs, passedOn.ToFeed())
	}
	if j.r.reversible {
		app.Reversible = true
		app.Migrate = nil
	}
	return app
}

// begin implements [program].
func (j *job) begin() {
	j.keepMirror(j.streamTables)
	if peek(j, j.in, j.askTally); !j.isFirst() {
		j.keepTrying("follow", j.follow)
		return
	}
	for i, l := range j.r.logs {
		switch mine := j.members[i%len(j.members)] == j.p.id; {
		case l.name == inletSource && mine:
			j.keepTrying("supply "+l.name, func() error { return j.supply(l) })
		case l.pushed && mine:
			j.keepTrying("push "+l.name, func() error { return j.push(l) })
		case !l.pushed && (mine || j.elastic):
			j.keepTrying("attach "+l.name, func() error {
				_, err := j.in.Attach(j.p.ctx, l.name, logSource{factLog: l, r: j.r})
				return err
			})
		}
	}
	for _, program := range j.r.programs {
		program(j)
	}
}

// closed implements [program].
func (*job) closed() {}

// keepTrying starts a goroutine of the program, which calls a function until that succeeds.
func (j *job) keepTrying(what string, try func() error) {
	j.p.work.Go(func() {
		for j.p.running() {
			err := try()
			if err == nil || !j.p.running() {
				return
			}
			j.p.tracef("%s: %v", what, err)
			j.pause(j.p.ctx, time.Second)
		}
	})
}

func (j *job) update(t *sheaf.Turn, s *holding, f fact) error {
	if f.Refused && f.Hops == 0 {
		if f.Blocks {
			<-j.over.Done()
		}
		return errRefused
	}
	j.checkScroll(t, s)
	if j.checkVersion(t, s); f.Peeks {
		return show(t, s)
	}
	own := j.newTurn(t, f.Drew)
	err := j.r.kindOf(own.key()).update(own, s, f)
	deleteStamped(t)
	s.Scroll = j.r.scrollOf(s)
	if err == nil {
		s.Version = j.settings.version
		own.mayPanic(s, f)
	}
	return err
}

func (j *job) wake(t *sheaf.Turn, key string, s *holding) error {
	j.checkVersion(t, s)
	defer deleteStamped(t)
	return j.r.kindOf(key).wake(j.newTurn(t, 0), s)
}

// deleteStamped lets a key go with its last window. Its version and its scroll would keep it, as a balance does.
func deleteStamped(t *sheaf.Turn) {
	if t.Deleted() {
		t.Delete()
	}
}

// checkVersion checks that a program that migrates gets only states of its own version.
func (j *job) checkVersion(t *sheaf.Turn, s *holding) {
	if !j.r.reversible && t.Existed() && s.Version != j.settings.version {
		j.trace.failf("%s has version %d, and got key %s of version %d", j.p.name, j.settings.version, sheaf.KeyOf[string](t), s.Version)
	}
}

// migrate checks that each state is converted once.
func (j *job) migrate(from int, stored []byte) (s holding, err error) {
	if err = holdings.Decode(stored, &s); err == nil && (s.Version != from || from >= j.settings.version) {
		err = fmt.Errorf("%s has version %d, and is to migrate a state of version %d from %d", j.p.name, j.settings.version, s.Version, from)
		j.trace.failf("%v", err)
	}
	s.Version = j.settings.version
	return s, err
}

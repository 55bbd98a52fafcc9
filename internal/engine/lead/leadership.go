package lead

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/connector"
	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/state"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// leadership holds the actors that an instance runs while it coordinates, or tries to: the coordinator and the merger.
type leadership struct {
	coordinator  *actor.PID
	merger       *actor.PID // nil if the app has no results
	leaderActors *cluster.LeaderActors
	ctx          context.Context // ends with the leadership
	cancel       context.CancelFunc
	outlets      atomic.Pointer[[]*outlet]
	wg           sync.WaitGroup // outlets; the next leadership waits for them
}

// Leading begins and ends the leaderships of this instance.
type Leading struct {
	process     *local.Process
	newest      *local.Newest
	system      *local.System
	config      *api.ClusterConfig
	peers       *cluster.Peers
	coordinator *cluster.Link
	requests    *cluster.Requests
	oneStore    *cluster.OneStore
	changes     *cluster.Changes
	watch       *local.Stopwatch
	epochs      *state.Epochs
	ledger      *ledger.Ledger // nil for a client
	objects     backend.Objects
	newcomer    newcomer
	outlets     []merger.Outlet
	program     ledger.Program
	limits      protocol.CoordinatorLimits
	grace, gap  time.Duration
	level       int
	found       vnode.Epoch                // newest epoch that was sealed before this start
	last        *leadership                // used only by the follower
	returning   *returnVerdict             // used only by the follower
	current     atomic.Pointer[leadership] // nil while another instance coordinates
}

// Config says how an instance coordinates.
type Config struct {
	Ledger  *ledger.Ledger // nil for a client
	Objects backend.Objects
	Preload func() error // is called before each try to take a store over; an error ends the start
	Program ledger.Program
	Outlets []merger.Outlet
	Limits  protocol.CoordinatorLimits
	Level   int           // an older format at which a test holds the store; 0 in a program
	Grace   time.Duration // for which every record is kept
	Gap     time.Duration // least time between two records on average; 0 for no bound
	Found   vnode.Epoch   // newest epoch that was sealed before this start
}

// New makes the part. The instance does not coordinate until Lead is called.
func New(here local.Parts, c cluster.Parts, epochs *state.Epochs, cfg Config) *Leading {
	return &Leading{
		process: here.Process, newest: here.Newest, system: here.System, watch: here.Watch,
		config: c.Config, peers: c.Peers, coordinator: c.Coordinator, requests: c.Requests, oneStore: c.OneStore, changes: c.Changes,
		epochs: epochs, ledger: cfg.Ledger, program: cfg.Program, outlets: cfg.Outlets, limits: cfg.Limits, found: cfg.Found,
		grace: cfg.Grace, gap: cfg.Gap, level: cfg.Level,
		objects: cfg.Objects, newcomer: newcomer{preload: cfg.Preload},
	}
}

// Lead begins a term on a record, in the background. First it waits until the sinks have returned from the calls of this
// instance's previous leadership.
func (l *Leading) Lead(rec *ledger.Record, report protocol.MemberReport) {
	last := l.last
	r := &leadership{}
	l.last = r
	r.ctx, r.cancel = context.WithCancel(l.process.Context())
	l.process.Background(func(ctx context.Context) {
		if last != nil && !l.awaitPreviousSinks(ctx, last) || !l.oneStore.Unrivalled(ctx, rec) {
			return
		}
		if l.process.Started() {
			if err := rec.CheckTypes(l.program, true); err != nil { // an older program may still pass on what waits
				if l.config.Merger == "" { // another member may succeed where this one cannot
					l.process.Problems().Failed(api.ProblemMember, cluster.OwnVnodes, err)
					err = fmt.Errorf("%w: %w", protocol.ErrSuperseded, err)
				}
				l.system.TellFollower(cluster.Resigned{Why: err})
				return
			}
		}
		searched := rec // only this one is known to be in force, as a collection needs
		if !l.process.Started() && l.config.Merger != "" {
			var err error
			if rec, err = l.approach(ctx, rec); err != nil {
				l.system.TellFollower(cluster.Resigned{Why: err})
				return
			}
		}
		floor := l.collectAfterFailure(ctx, searched)
		dated := l.findDated(ctx, rec)
		if !l.startCoordinator(r) {
			return
		}
		base := l.startOutlets(r, rec)
		members := protocol.Cluster{
			Report: report, Placement: l.config.Placement, Program: l.program, Floor: floor, Level: l.level,
			Dated: dated,
		}
		if w := l.process.JournalWriter(); w != nil {
			members.HasNotes = len(w.Pending()) > 0
		}
		l.system.Send(r.coordinator, begin{
			newest: base, self: l.process.Self(), cluster: members, limits: l.limits, grace: l.grace, gap: l.gap,
		})
	})
}

// findDated returns [protocol.Cluster].Dated for a term on rec. A record that cannot be read costs only the
// search by time, so it does not stop the term.
func (l *Leading) findDated(ctx context.Context, rec *ledger.Record) *ledger.Record {
	if l.program.AppVersion <= rec.StateVersion {
		return nil
	}
	for earlier, err := range l.ledger.Records(ctx, rec) {
		if err != nil || earlier.Epoch != rec.Epoch || earlier.Identity.Store != rec.Identity.Store {
			break
		}
		if earlier.Writer == earlier.Coordinator {
			return earlier
		}
	}
	return nil
}

// startOutlets lets the messages of each output pass to its sink, once a term has begun on rec. It returns the base of that term. An
// instance that starts first asks its sinks how far they are: its store may have been put back from a copy.
func (l *Leading) startOutlets(r *leadership, rec *ledger.Record) (base *ledger.Record) {
	var all []*outlet
	outlets := slices.Clone(l.outlets)
	for _, o := range rec.Outputs {
		if !slices.ContainsFunc(l.outlets, func(x merger.Outlet) bool { return x.Name == o.Name }) {
			refuse := func(context.Context, []merger.Encoded) error { return errUnlisted }
			outlets = append(outlets, merger.Outlet{Name: o.Name, Emit: refuse})
		}
	}
	reached, asks := make(chan vnode.Epoch, len(outlets)), !l.process.Started() && rec.Term > 0
	for _, x := range outlets {
		if x.Emit == nil {
			x.Emit = func(context.Context, []merger.Encoded) error { return errNoSink }
		}
		o := &outlet{process: l.process, found: l.found, term: rec.Seq + 1, offered: rec.Epoch}
		o.sealedMessages = sealedMessages{Outlet: x, newest: l.newest, epochs: l.epochs, merge: func(m merger.Request) { l.system.Send(r.merger, m) }}
		o.took = func(at ledger.Output) { l.system.Send(r.coordinator, at) }
		o.history, o.keeps = l.limits.FeedHistory > 0, func(k parcel.Keeping) { l.system.Send(r.coordinator, k) }
		o.search = func() { l.system.TellFollower(cluster.Doubt{}) }
		p := &parker{outlet: o, limits: l.limits, parked: func(k protocol.Parking) { l.system.Send(r.coordinator, k) }}
		r.run(l.process, p.run)
		copied := func(k ledger.Copy) { l.system.Send(r.coordinator, k) }
		r.run(l.process, func(ctx context.Context) { o.copyMessages(ctx, copied) })
		all = append(all, o)
		r.run(l.process, func(ctx context.Context) {
			ctx = connector.WithApp(ctx, connector.App{Name: rec.Identity.App, Store: rec.Identity.Store})
			if asks {
				reached <- o.reached(ctx, rec.Identity.Store)
			}
			o.run(ctx)
		})
	}
	if r.outlets.Store(&all); !asks {
		return rec
	}
	return aboveSinks(r.ctx, rec, reached, len(all))
}

// collectAfterFailure collects before a term begins, if the last one ended with its first record. Perhaps that start failed,
// as did those before it. Each of them creates a record and may end before it has collected, so without this the records would
// grow for ever. An instance that has started already does not collect here, since a cluster waits for its term.
// collectAfterFailure returns the number of the floor if that is in the store now, so that the first record can raise it; else 0.
func (l *Leading) collectAfterFailure(ctx context.Context, rec *ledger.Record) uint64 {
	onlyBegun := rec.Seq == rec.Term || rec.Seq == rec.Term+1 && protocol.IsRollCall(rec)
	if l.process.Started() || rec.Term == 0 || !onlyBegun {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, collectTime)
	defer cancel()
	if _, err := ledger.NewCollector(l.ledger, ledger.CollectorConfig{}).Run(ctx, rec); err != nil {
		return 0 // the next start, or the collector of this term, does the rest
	}
	return rec.Floor.K
}

// collectTime is how long a new term waits for a collection.
const collectTime = time.Second

// awaitPreviousSinks waits until the sinks have returned from the calls of the previous leadership, since messages are handed
// over in order (I6). It returns false if the instance ends first. Meanwhile another member may begin the
// term.
func (l *Leading) awaitPreviousSinks(ctx context.Context, last *leadership) bool {
	gone := make(chan struct{})
	if !l.process.Spawn(func() { last.wg.Wait(); close(gone) }) {
		return false
	}
	for {
		select {
		case <-gone:
			l.process.Problems().Fine(beginTerm)
			return true
		case <-ctx.Done():
			return false
		case <-time.After(local.LetGoTime):
			l.process.Problems().Failed(api.ProblemSink, beginTerm, last.unreturned())
		}
	}
}

const beginTerm = "become the coordinator"

// startCoordinator spawns the coordinator and the merger; false if the instance has ended.
func (l *Leading) startCoordinator(r *leadership) bool {
	return l.process.WhileRunning(func() { // the end of the instance stops only the actors that it finds
		if l.coordinator.Folds() {
			r.merger = l.system.Spawn(&merger.Actor{})
		}
		r.coordinator = l.system.Spawn(newCoordinator(leaderHost{l, r}, l.process, l.changes, l.ledger))
		r.leaderActors = cluster.NewLeaderActors(r.coordinator, r.merger)
		l.current.Store(r)
		l.coordinator.Occupy(r.leaderActors)
	})
}

// Sealed records that a record seals an epoch, whichever instance created it.
func (l *Leading) Sealed() { l.process.Problems().Fine(sealEpoch) }

// Unreturned returns an error that names the function of the program that keeps an instance from ending.
func (l *Leading) Unreturned() error { return l.current.Load().unreturned() }

// leaderHost is the instance as the coordinator uses it.
type leaderHost struct {
	*Leading
	r *leadership
}

var _ host = leaderHost{}

// publishRecord sends a record to the peers, and to the follower of this instance, which treats it as followers elsewhere do.
func (g leaderHost) publishRecord(rec *ledger.Record) {
	g.system.TellFollower(cluster.PublishedRecord{Rec: rec})
	g.peers.Publish(rec)
}

// sayHeartbeat sets the heartbeat to repeat, and sends it at once if it holds news.
func (g leaderHost) sayHeartbeat(b wire.Heartbeat, news bool) {
	b.From = g.process.Self()
	g.r.leaderActors.Say(b)
	if news {
		g.system.TellFollower(b)
		g.peers.TellPeers(b)
	}
}

// respond sends the response to a request.
func (g leaderHost) respond(to vnode.Member, a protocol.Response) {
	if to == g.process.Self() {
		g.requests.Responded(a)
		return
	}
	g.peers.Tell(to.Instance, a)
}

// unannounced notifies an instance that the store does not hold its announcement.
func (g leaderHost) unannounced(to vnode.Member, e vnode.Epoch) {
	g.peers.Tell(to.Instance, wire.Unannounced{Epoch: e})
}

// stepDown ends this leadership.
func (g leaderHost) stepDown(why error, successor *ledger.Record) {
	if !g.coordinator.Vacate(g.r.leaderActors) {
		return
	}
	g.current.CompareAndSwap(g.r, nil)
	g.r.cancel()
	g.process.Problems().Fine(createRecord) // the next coordinator does that
	g.system.Dismiss(g.r.leaderActors.Actors())
	g.system.TellFollower(cluster.Resigned{Why: why, Successor: successor})
}

// abandoned reports why an attempt was given up.
func (g leaderHost) abandoned(why error) {
	g.watch.Abandon()
	g.process.Problems().Failed(api.ProblemSeal, sealEpoch, why)
	g.system.TellFollower(cluster.Doubt{})
}

// run runs an outlet in a goroutine, until it returns soon after the end of the leadership.
func (r *leadership) run(p *local.Process, outlet func(context.Context)) {
	r.wg.Add(1)
	if !p.Spawn(func() { defer r.wg.Done(); outlet(r.ctx) }) {
		r.wg.Done()
	}
}

// unreturned returns an error that names the sink that has not returned, though its context has ended.
func (r *leadership) unreturned() error {
	if r != nil {
		if all := r.outlets.Load(); all != nil {
			for _, o := range *all {
				if o.call.Load() != nil {
					return fmt.Errorf("the sink of output %q has not returned, though its context has ended", o.Name)
				}
			}
		}
	}
	return errors.New("a source, a sink or a function of the app has not returned, though its context has ended")
}

func (g leaderHost) appendRecord(ctx context.Context, rec *ledger.Record) (ledger.Outcome, *ledger.Record, error) {
	// A start must not begin a term once another process has taken the journal.
	if rec.Term == rec.Seq && !g.process.Started() {
		if err := g.process.JournalWriter().AdmitTerm(rec); err != nil {
			g.process.Stop(err)
			return ledger.Unknown, nil, err
		}
	}
	return g.epochs.Append(ctx, rec)
}

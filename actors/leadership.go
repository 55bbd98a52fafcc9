package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// leadership holds the actors that an instance runs while it coordinates, or tries to: the coordinator and the merger.
type leadership struct {
	coordinator *actor.PID
	merger      *actor.PID                // nil if the app has no results
	says        atomic.Pointer[heartbeat] // newest heartbeat
	ctx         context.Context           // ends with the leadership
	cancel      context.CancelFunc
	outlets     atomic.Pointer[[]*outlet]
	wg          sync.WaitGroup // outlets; the next leadership waits for them
}

// leading begins and ends the leaderships of this instance.
type leading struct {
	process     *process
	newest      *newestRecord
	system      *localActors
	peers       *peers
	coordinator *coordinatorLink
	requests    *pendingRequests
	oneStore    *oneStore
	changes     *changes
	watch       *stopwatch
	epochs      *epochs
	ledger      *backend.Ledger // nil for a client
	outlets     []merger.Outlet
	program     backend.Program
	limits      protocol.CoordinatorLimits
	found       vnode.Epoch // newest epoch that was sealed before this start
	last        *leadership // used only by the follower
}

// lead begins a term on a record, in the background. First it waits until the sinks have returned from the calls of this
// instance's previous leadership.
func (l *leading) lead(rec *backend.Record, report protocol.MemberReport) {
	last := l.last
	r := &leadership{}
	l.last = r
	r.ctx, r.cancel = context.WithCancel(l.process.ctx)
	l.process.background(func(ctx context.Context) {
		if last != nil && !l.awaitPreviousSinks(ctx, last) || !l.oneStore.unrivalled(ctx) {
			return
		}
		if l.process.started.Load() {
			if err := rec.CheckTypes(l.program, true); err != nil { // an older program may still pass on what waits
				if l.peers.cluster.Merger == "" { // another member may succeed where this one cannot
					l.process.problems.failed(findRecord, err)
					err = fmt.Errorf("%w: %w", protocol.ErrSuperseded, err)
				}
				l.system.Root.Send(l.system.follower, resigned{why: err})
				return
			}
		}
		floor := l.collectAfterFailure(ctx, rec)
		if !l.startCoordinator(r) {
			return
		}
		cluster := protocol.Cluster{Report: report, Placement: l.peers.cluster.Placement, Program: l.program, Floor: floor}
		l.system.Root.Send(r.coordinator, begin{newest: rec, self: l.process.self, cluster: cluster, limits: l.limits})
		l.passMessages(r, rec)
	})
}

// passMessages passes the messages of each output to its sink.
func (l *leading) passMessages(r *leadership, rec *backend.Record) {
	var all []*outlet
	outlets := slices.Clone(l.outlets)
	for _, o := range rec.Outputs {
		if !slices.ContainsFunc(l.outlets, func(x merger.Outlet) bool { return x.Name == o.Name }) {
			outlets = append(outlets, merger.Outlet{Name: o.Name, Emit: func(context.Context, merger.Encoded) error { return errUnlisted }})
		}
	}
	for _, x := range outlets {
		if x.Emit == nil {
			x.Emit = func(context.Context, merger.Encoded) error { return errNoSink }
		}
		o := &outlet{Outlet: x, process: l.process, newest: l.newest, epochs: l.epochs, found: l.found}
		o.merge = func(m merger.Request) { l.system.Root.Send(r.merger, m) }
		o.took = func(at backend.Output) { l.system.Root.Send(r.coordinator, at) }
		all = append(all, o)
		r.run(l.process, o.run)
	}
	r.outlets.Store(&all)
}

// collectAfterFailure collects before a term begins, if the last one ended with its first record. Perhaps that start failed,
// as did those before it. Each of them creates a record and may end before it has collected, so without this the records would
// grow for ever. An instance that has started already does not collect here, since a cluster waits for its term.
// collectAfterFailure returns the number of the floor if that is in the store now, so that the first record can raise it; else 0.
func (l *leading) collectAfterFailure(ctx context.Context, rec *backend.Record) uint64 {
	if l.process.started.Load() || rec.Term == 0 || rec.Seq != rec.Term {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, collectTime)
	defer cancel()
	if _, err := backend.NewCollector(l.ledger, backend.CollectorConfig{}).Run(ctx, rec); err != nil {
		return 0 // the next start, or the collector of this term, does the rest
	}
	return rec.Floor.K
}

// collectTime is how long a new term waits for a collection.
const collectTime = time.Second

// awaitPreviousSinks waits until the sinks have returned from the calls of the previous leadership, since messages are handed
// over in order (I6). It returns false if the instance ends first. Meanwhile another member may begin the
// term.
func (l *leading) awaitPreviousSinks(ctx context.Context, last *leadership) bool {
	gone := make(chan struct{})
	if !l.process.spawn(func() { last.wg.Wait(); close(gone) }) {
		return false
	}
	for {
		select {
		case <-gone:
			l.process.problems.fine(beginTerm)
			return true
		case <-ctx.Done():
			return false
		case <-time.After(letGoTime):
			l.process.problems.failed(beginTerm, last.unreturned())
		}
	}
}

const beginTerm = "begin a term"

// letGoTime is how long a function of the program may take to return after its context has ended. After that time a problem
// is reported.
const letGoTime = 5 * time.Second

// startCoordinator spawns the coordinator and the merger; false if the instance has ended.
func (l *leading) startCoordinator(r *leadership) bool {
	root, fatal := l.system.Root, actor.WithGuardian(&guardian{l.process.stop})
	at := leaderHost{l, r}
	l.process.over.RLock() // Abort stops only the actors that it finds
	defer l.process.over.RUnlock()
	if l.process.ctx.Err() != nil {
		return false
	}
	if l.coordinator.folds {
		r.merger = root.Spawn(actor.PropsFromProducer(func() actor.Actor { return &merger.Actor{} }, fatal))
	}
	r.coordinator = root.Spawn(actor.PropsFromProducer(func() actor.Actor {
		return &coordinator{in: at, retry: backoff.ForIO(), process: l.process, changes: l.changes, ledger: l.ledger, began: time.Now(), responses: map[uint64]func(protocol.Response){}}
	}, fatal))
	l.coordinator.leadership.Store(r)
	return true
}

// leaderHost is the instance as the coordinator uses it.
type leaderHost struct {
	leading *leading
	r       *leadership
}

var _ host = leaderHost{}

// publishRecord sends a record to the peers, and to the follower of this instance, which treats it as followers elsewhere do.
func (g leaderHost) publishRecord(rec *backend.Record) {
	g.leading.system.Root.Send(g.leading.system.follower, publishedRecord{rec})
	g.leading.peers.tellPeers(rec)
}

// sayHeartbeat sets the heartbeat to repeat, and sends it at once if it holds news.
func (g leaderHost) sayHeartbeat(b heartbeat, news bool) {
	b.From = g.leading.process.self
	g.r.says.Store(&b)
	if news {
		g.leading.system.Root.Send(g.leading.system.follower, b)
		g.leading.peers.tellPeers(b)
	}
}

// respond sends the response to a request.
func (g leaderHost) respond(to vnode.Member, a protocol.Response) {
	if to == g.leading.process.self {
		g.leading.requests.responded(a)
		return
	}
	g.leading.system.Root.Send(remotePID(to.Instance), a)
}

// unannounced notifies an instance that the store does not hold its announcement.
func (g leaderHost) unannounced(to vnode.Member, e vnode.Epoch) {
	g.leading.system.Root.Send(remotePID(to.Instance), unannounced{e})
}

// stepDown ends this leadership.
func (g leaderHost) stepDown(why error, successor *backend.Record) {
	if !g.leading.coordinator.leadership.CompareAndSwap(g.r, nil) {
		return
	}
	g.r.cancel()
	g.leading.process.problems.fine(createRecord) // the next coordinator does that
	root := g.leading.system.Root
	root.Stop(g.r.coordinator)
	if g.r.merger != nil {
		root.Stop(g.r.merger)
	}
	root.Send(g.leading.system.follower, resigned{why, successor})
}

// abandoned reports why an attempt was given up.
func (g leaderHost) abandoned(why error) {
	g.leading.watch.abandon()
	g.leading.process.problems.failed(sealEpoch, why)
	g.leading.system.Root.Send(g.leading.system.follower, doubt{})
}

// run runs an outlet in a goroutine, until it returns soon after the end of the leadership.
func (r *leadership) run(p *process, outlet func(context.Context)) {
	r.wg.Add(1)
	if !p.spawn(func() { defer r.wg.Done(); outlet(r.ctx) }) {
		r.wg.Done()
	}
}

// unreturned returns an error that names the sink that has not returned, though its context has ended.
func (r *leadership) unreturned() error {
	if r != nil {
		if all := r.outlets.Load(); all != nil {
			for _, o := range *all {
				if o.calls.Load() {
					return fmt.Errorf("the sink of output %q has not returned, though its context has ended", o.Name)
				}
			}
		}
	}
	return errors.New("a source, a sink or a function of the app has not returned, though its context has ended")
}

// progressRecorded reports whether the newest record says that the sinks have everything up to its epoch, except those that fail since began.
// If not, it asks the coordinator for such a record, and to open no more epochs: with the events of other members, they would
// never end. An attempt that is open already may still seal one, which is then awaited as well.
func (l *leading) progressRecorded(began time.Time) bool {
	done := true
	for _, o := range l.lagging(l.newest.Load()) {
		f := o.failure.Load()
		done = done && f != nil && (f.stuck || time.Since(began) > sinkTime && time.Since(f.since) > sinkTime)
	}
	if !done && l.coordinator.leads() {
		l.coordinator.tellLocal(conclude{})
	}
	return done
}

// sinkTime is how long a closing instance waits for a sink that fails each time.
const sinkTime = 5 * time.Second

// lagging lists the outputs whose sinks do not have everything up to the epoch of a record; none if another instance passes messages on.
func (l *leading) lagging(k *currentRecord) (all []*outlet) {
	if !l.coordinator.leads() && (len(k.rec.Assignment.Members) > 1 || !k.ours) {
		return nil
	}
	var outlets []*outlet // none before a leadership has begun
	if r := l.coordinator.leadership.Load(); r != nil && r.outlets.Load() != nil {
		outlets = *r.outlets.Load()
	}
	for _, o := range k.rec.Outputs {
		if o.Epoch == k.rec.Epoch {
			continue
		}
		late := &outlet{Outlet: merger.Outlet{Name: o.Name}}
		if i := slices.IndexFunc(outlets, func(x *outlet) bool { return x.Name == o.Name }); i >= 0 {
			late = outlets[i]
		}
		all = append(all, late)
	}
	return all
}

// left returns an error that names an output whose sink lacks a part of what is sealed; nil if there is none.
func (l *leading) left() error {
	k := l.newest.Load()
	all := l.lagging(k)
	if len(all) == 0 {
		return nil
	}
	err := fmt.Errorf("the sink of output %q does not have everything up to epoch %d; the store keeps the rest for it", all[0].Name, k.rec.Epoch)
	if f := all[0].failure.Load(); f != nil {
		err = fmt.Errorf("%w: %w", err, f.last)
	}
	return err
}

// status adds how far the sinks are. While another instance coordinates, the newest record says so.
func (l *leading) status(rec *backend.Record, st *Status) {
	for _, o := range rec.Outputs {
		st.Outputs = append(st.Outputs, OutputStatus{Name: o.Name, Epoch: o.Epoch, Behind: int(rec.Seq - o.Seq)})
	}
	r := l.coordinator.leadership.Load()
	if r == nil || r.outlets.Load() == nil {
		return
	}
	for _, x := range *r.outlets.Load() {
		i := slices.IndexFunc(st.Outputs, func(o OutputStatus) bool { return o.Name == x.Name })
		if i < 0 {
			continue
		}
		if st.Outputs[i].Messages = x.messages.Load(); x.told.Load() != nil {
			at := x.told.Load()
			st.Outputs[i].Epoch, st.Outputs[i].Behind = min(max(at.Epoch, st.Outputs[i].Epoch), rec.Epoch), int(rec.Seq-min(rec.Seq, at.Seq))
		}
	}
}

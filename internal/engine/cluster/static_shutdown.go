package cluster

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// lingerFor is the longest time that a closing member serves the inputs of others. Container runtimes often kill a process ten seconds
// after they asked it to stop.
const lingerFor = 8 * time.Second

// StaticShutdown lets the members of a static cluster close at different times. No epoch is sealed once
// one of them has ended, so each stays until the others have sealed their inputs too.
type StaticShutdown struct {
	process *local.Process
	newest  *local.Newest
	peers   *Peers
	elastic *Elastic
	closing atomic.Bool // the inputs of this instance are shut and sealed

	mu   sync.Mutex            // guards said
	said map[string]lastInputs // by instance
}

type lastInputs struct {
	from vnode.Member
	wire.Inputs
}

func newStaticShutdown(here local.Parts, c Parts) *StaticShutdown {
	return &StaticShutdown{
		process: here.Process, newest: here.Newest, peers: c.Peers, elastic: c.Elastic,
		said: map[string]lastInputs{},
	}
}

// Heard takes what another member says of its inputs.
func (f *StaticShutdown) Heard(from vnode.Member, m wire.Inputs) {
	k := f.newest.Load()
	if f.process.Client() || memberOf(k.Rec, from.Instance) != from {
		return
	}
	f.mu.Lock()
	f.said[from.Instance] = lastInputs{from, m}
	f.mu.Unlock()
	f.process.TellNews()
	if m.Closing && !f.closing.Load() {
		f.peers.Tell(from.Instance, wire.Inputs{Open: f.hasInputs(k.View)})
	}
}

// hasInputs reports whether this process reads a source or has a producer.
func (f *StaticShutdown) hasInputs(w *vnode.View) bool {
	self := slices.Index(w.Assignment.Members, f.process.Self())
	return slices.Contains(slices.Collect(maps.Values(w.Openers)), f.process.Sender()) ||
		self >= 0 && slices.ContainsFunc(w.Assignment.Sources, func(s vnode.SourceOwner) bool { return s.Owner == self && s.Log != layout.Sent })
}

// Linger serves the other members until none has an open input, or one is gone. It leaves a quarter of the time of ctx for the rest of
// the close. The inputs of this instance must be shut. It reports whether those of others are still open.
func (f *StaticShutdown) Linger(ctx context.Context) (othersGoOn bool) {
	if !f.peers.Clustered() {
		return false
	}
	most := lingerFor
	if end, limited := ctx.Deadline(); limited {
		most = min(most, time.Until(end)/4*3)
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	wait := f.process.Problems().LongWait(api.ProblemWaiting, "close")
	defer wait.End()
	f.closing.Store(true)
	for over := false; !over && ctx.Err() == nil && f.process.Err() == nil; {
		f.peers.TellPeers(wire.Inputs{Closing: true})
		wait.GoesOn(func() string { return "the inputs of " + strings.Join(f.awaited(), ", ") + " to close" })
		round, end := context.WithTimeout(ctx, followerTick)
		over = f.process.Await(round, func() bool { return len(f.awaited()) == 0 || f.broken() || f.elastic.misses.Load() }) == nil
		end()
	}
	return len(f.awaited()) > 0
}

// awaited lists the other members that may have open inputs.
func (f *StaticShutdown) awaited() (ids []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.newest.Load().Rec.Assignment.Members {
		if last := f.said[m.Instance]; m != f.process.Self() && (last.from != m || last.Open) {
			ids = append(ids, m.Instance)
		}
	}
	return ids
}

// broken reports whether a member has closed and has not come back.
func (f *StaticShutdown) broken() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, last := range f.said {
		if _, up := f.peers.upOf(id); last.Closing && !up && memberOf(f.newest.Load().Rec, id) == last.from {
			return true
		}
	}
	return false
}

// WhileWhole runs a step that waits for an epoch. If a member has closed, or does so meanwhile, it gives the step up without an error.
func (f *StaticShutdown) WhileWhole(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	broke := make(chan bool)
	go func() {
		err := f.process.Await(ctx, f.broken)
		if err == nil {
			cancel()
		}
		broke <- err == nil
	}()
	err := step(ctx)
	if cancel(); <-broke {
		return nil
	}
	return err
}

package cluster

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/timelinekind"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// Plans holds what the coordinator's heartbeats ask of this instance: moves of vnodes, and new bases.
type Plans struct {
	process  *local.Process
	plan     atomic.Pointer[announcedPlan]
	prepared atomic.Pointer[protocol.PlanID]
	bases    atomic.Bool
	news     chan struct{}
}

func newPlans(p *local.Process) *Plans { return &Plans{process: p, news: make(chan struct{}, 1)} }

// announcedPlan is the plan in the newest heartbeat of the coordinator.
type announcedPlan struct {
	plan    *protocol.Plan
	attempt vnode.Attempt // attempt that carries out the plan; zero if there is none yet
	stopped atomic.Bool   // a vnode has stopped for that attempt
}

// id identifies the plan; zero if there is none.
func (t *announcedPlan) id() protocol.PlanID {
	if t == nil || t.plan == nil {
		return protocol.PlanID{}
	}
	return t.plan.ID
}

// told takes the coordinator's plan from a heartbeat, and whether it needs new bases.
func (p *Plans) told(b wire.Heartbeat) {
	p.bases.Store(b.Bases)
	t, old := &announcedPlan{plan: b.Plan}, p.plan.Load()
	if b.Moving {
		t.attempt = b.Attempt
	}
	if old != nil && t.attempt == old.attempt {
		t.stopped.Store(old.stopped.Load())
	}
	if p.plan.Store(t); t.id() != old.id() {
		p.Stir()
	}
}

// Moves reports whether a vnode that captures for an attempt gets a new owner when the attempt is sealed.
func (p *Plans) Moves(a vnode.Attempt, v vnode.ID) bool {
	t := p.plan.Load()
	if t == nil || t.plan == nil || t.attempt != a || !t.plan.Moving(v) {
		return false
	}
	if !t.stopped.Swap(true) {
		p.process.Timeline().Note(time.Time{}, timelinekind.Move, "vnodes stop, to move with epoch %d", a.Number)
	}
	return true
}

// CarriedOutBy reports whether the seal of an attempt carries out a plan.
func (p *Plans) CarriedOutBy(a vnode.Attempt) bool {
	t := p.plan.Load()
	return t != nil && t.plan != nil && t.attempt == a
}

// Coming returns the current plan, and the vnodes that it moves to this instance.
func (p *Plans) Coming() (*protocol.Plan, []vnode.ID) {
	t := p.plan.Load()
	if t == nil || t.plan == nil {
		return nil, nil
	}
	var vnodes []vnode.ID
	for _, m := range t.plan.Moves {
		if m.To == p.process.Self().Instance {
			vnodes = slices.Collect(m.Vnodes.All)
		}
	}
	return t.plan, vnodes
}

// Stir says that the slices which were loaded for a plan need another look: after a change of the plan, a seal or a restore.
func (p *Plans) Stir() { local.Signal(p.news) }

// Stirred holds a token after Stir.
func (p *Plans) Stirred() <-chan struct{} { return p.news }

// Prepared records that this instance has loaded what a plan moves here.
func (p *Plans) Prepared(id protocol.PlanID) { p.prepared.Store(&id) }

// NeedBases reports whether the coordinator needs a new base of every vnode.
func (p *Plans) NeedBases() bool { return p.bases.Load() }

func (p *Plans) amend(report *protocol.MemberReport) {
	if id := p.prepared.Load(); id != nil {
		report.Prepared = *id
	}
}

// Describe adds the planned moves to a status.
func (p *Plans) Describe(st *api.Status) {
	if t := p.plan.Load(); t != nil && t.plan != nil {
		for _, m := range t.plan.Moves {
			st.Moving += m.Vnodes.Len()
		}
	}
}

//go:build slow

package bed_test

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// filmTakes sees all attempts of a [studio], and checks each as it begins.
type filmTakes struct {
	studio *studio

	mu      sync.Mutex // guards the fields below, and those of the takes
	byCall  map[string][]*filmTake
	running []*filmTake
	ordered map[string]bool   // the films for which an operator has given an order
	killed  map[*process]bool // in a calm studio
}

// filmTake is one attempt.
type filmTake struct {
	ctx      context.Context
	by       *filmCrew
	callType string
	plot     plot
	answered bool // with a result, or a final error
}

// isLive reports whether an attempt that has not returned may still have an effect.
func (x *filmTake) isLive() bool { return x.ctx.Err() == nil && x.by.p.ctx.Err() == nil }

// begin returns the number of the attempt among all of its call.
func (all *filmTakes) begin(x *filmTake) int {
	all.mu.Lock()
	defer all.mu.Unlock()
	id := x.plot.id()
	x.by.p.tracef("begins %s %s", x.callType, id)
	all.studio.count("attempts", 1)
	if x.isLive() {
		all.checkLimits(x)
		all.checkRepetition(x)
	}
	all.byCall[id] = append(all.byCall[id], x)
	all.running = append(all.running, x)
	return len(all.byCall[id])
}

func (all *filmTakes) end(x *filmTake, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	x.by.p.tracef("ends %s %s: %v", x.callType, x.plot.id(), err)
	x.answered = err == nil || errors.Is(err, errRefused)
	all.running = slices.DeleteFunc(all.running, func(o *filmTake) bool { return o == x })
}

// checkLimits needs the lock, as does checkRepetition. The limit of a member holds under all faults.
func (all *filmTakes) checkLimits(x *filmTake) {
	var inCluster, inGroup, onMember int
	for _, o := range all.running {
		if o.callType != x.callType || !o.isLive() {
			continue
		}
		inCluster++
		if o.plot.Film == x.plot.Film {
			inGroup++
		}
		if o.by == x.by {
			onMember++
		}
	}
	l := x.by.limits
	clusterIsFull := inCluster >= l.Parallel || l.PerGroup > 0 && inGroup >= l.PerGroup
	if l.PerMember != nil && onMember >= *l.PerMember || all.studio.calm && clusterIsFull {
		all.studio.trace.failf("a limit is passed: %s begins beside %d attempts, %d of its group and %d on %s",
			x.plot.id(), inCluster, inGroup, onMember, x.by.p.name)
	}
}

func (all *filmTakes) checkRepetition(x *filmTake) {
	if !all.studio.calm {
		return
	}
	afterLoss := false
	for _, o := range all.byCall[x.plot.id()] {
		// An attempt also fails, after its function, if the answer to a report is lost.
		mayNotCount := o.plot.Frames > 0 || all.studio.migrates && o.by.settings.version != x.by.settings.version
		if afterLoss && o.plot.Refused && o.callType != "shoot" {
			mayNotCount = true // its final error waits for the lost attempt, and ends with that term
		}
		afterLoss = afterLoss || all.killed[o.by.p]
		if !all.killed[o.by.p] && (o.answered && !mayNotCount || slices.Contains(all.running, o)) {
			all.studio.trace.failf("repeated without a failure: %s of %s, on %s", x.plot.id(), o.by.p.name, x.by.p.name)
		}
	}
}

// checkUndoing is called as the undoing of a call begins.
func (all *filmTakes) checkUndoing(p plot) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.studio.count("undoings", 1)

	// A lost attempt is not awaited if the service has answered its id, or against an operator's order.
	answered := slices.ContainsFunc(all.byCall[p.id()], func(x *filmTake) bool { return x.answered })
	if !all.studio.calm && (answered || all.ordered[p.Film]) {
		return
	}
	for _, x := range all.running {
		if x.plot.id() == p.id() && x.isLive() {
			all.studio.trace.failf("undone while its attempt runs: %s on %s", p.id(), x.by.p.name)
		}
	}
}

// live returns the attempts that may still have an effect.
func (all *filmTakes) live() []*filmTake {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(all.running), func(x *filmTake) bool { return !x.isLive() })
}

func (all *filmTakes) recordKill(p *process) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.killed[p] = true
}

func (all *filmTakes) recordOrder(film string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.ordered[film] = true
}

package protocol

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/vnode"
)

// lease is how long a report counts without being repeated, if it comes from an instance that is not a member.
const lease = 12 * reportAgain

// reports holds what members, and instances that want to be members, have reported to this coordinator.
type reports struct {
	self   vnode.Member
	newest map[string]MemberReport  // newest report, by instance
	heard  map[string]time.Duration // time of the last report, by instance
}

func newReports(self vnode.Member, own MemberReport) *reports {
	return &reports{self: self, newest: map[string]MemberReport{self.Instance: own}, heard: map[string]time.Duration{}}
}

// of returns the report of a member; false if it has sent none in this term.
func (r *reports) of(m vnode.Member) (MemberReport, bool) {
	report, heard := r.newest[m.Instance]
	return report, heard && report.From == m
}

// take records a report, if it counts. The result changed is true if it says something new.
func (r *reports) take(m MemberReport, a vnode.Assignment, now time.Duration) (counts, changed bool) {
	id := m.From.Instance
	if void(m, a) || (id == r.self.Instance && m.From != r.self) {
		return false, false
	}
	old, known := r.newest[id]
	if old.From == m.From && m.Edition < old.Edition {
		return false, false
	}
	inForce, _ := a.InForce(id)
	if known && old.From != m.From && inForce == (vnode.Member{}) && now < r.heard[id]+lease {
		return false, false // two processes report under one id: the first keeps its place while it repeats its report
	}
	r.newest[id], r.heard[id] = m, now

	// The time of its sources moves each second, and changes no assignment.
	if old.Reached != m.Reached {
		old.Reached, old.Edition = m.Reached, m.Edition
	}
	return true, !known || !old.same(&m)
}

// void reports whether a report comes neither from a current member nor from an incarnation that may replace it.
func void(m MemberReport, a vnode.Assignment) bool {
	inForce, _ := a.InForce(m.From.Instance)
	return inForce != m.From && (inForce.Incarnation != m.Supersedes || a.SinceOf(inForce) != m.Since)
}

// dropVoid forgets the reports that a new assignment makes void.
func (r *reports) dropVoid(a vnode.Assignment) {
	for id, m := range r.newest {
		if m.From != r.self && void(m, a) {
			delete(r.newest, id)
		}
	}
}

// expire forgets the reports of instances that are not members and no longer repeat them.
func (r *reports) expire(a vnode.Assignment, now time.Duration) (changed bool) {
	for id, end := range r.leases(a) {
		if now >= end {
			delete(r.newest, id)
			delete(r.heard, id)
			changed = true
		}
	}
	return changed
}

// leases returns when the reports of instances that are not members expire, by instance.
func (r *reports) leases(a vnode.Assignment) map[string]time.Duration {
	ends := map[string]time.Duration{}
	for id, at := range r.heard {
		if inForce, _ := a.InForce(id); inForce != r.newest[id].From {
			ends[id] = at + lease
		}
	}
	return ends
}

// claimedOwners returns for each vnode the member of a static cluster that claims it. It fails if a report is missing, or if the
// claims contradict each other.
func (r *reports) claimedOwners(static []string, vnodes int) ([]string, error) {
	var claims []placement.Claim
	var absent []string
	for _, id := range static {
		if m, heard := r.newest[id]; heard {
			claims = append(claims, m.Claim)
		} else {
			absent = append(absent, id)
		}
	}
	if len(absent) > 0 {
		return nil, &AbsentError{absent}
	}
	o, err := placement.ResolveClaims(vnodes, claims)
	if err != nil {
		return nil, err
	}
	owners := make([]string, len(o.Owners))
	for v, owner := range o.Owners {
		owners[v] = o.Members[owner]
	}
	return owners, nil
}

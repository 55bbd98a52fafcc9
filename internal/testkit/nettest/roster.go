package nettest

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/remote"
)

// Roster tells the instances of an elastic cluster which of them exist. Its lists are late.
type Roster struct {
	mu      sync.Mutex // guards the fields below
	members map[string]remote.Member
	hidden  map[string]bool
	changed chan struct{} // closed and replaced at every change
}

// NewRoster returns a roster without members.
func NewRoster() *Roster {
	return &Roster{members: map[string]remote.Member{}, hidden: map[string]bool{}, changed: make(chan struct{})}
}

// Hide leaves an instance out of the lists that the others get, or lists it again.
func (r *Roster) Hide(instance string, hidden bool) {
	r.change(func() { r.hidden[instance] = hidden })
}

// Membership returns the membership of one process, whose lists are late by a time.
func (r *Roster) Membership(late time.Duration) remote.Membership {
	return &membership{roster: r, late: late}
}

func (r *Roster) change(how func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	how()
	close(r.changed)
	r.changed = make(chan struct{})
}

func (r *Roster) list() (all []remote.Member, changed <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.members)) {
		if !r.hidden[id] {
			all = append(all, r.members[id])
		}
	}
	return all, r.changed
}

type membership struct {
	roster *Roster
	late   time.Duration
	self   remote.Member
	cancel context.CancelFunc // nil before Join
	tells  sync.WaitGroup
}

// Join implements [remote.Membership].
func (m *membership) Join(ctx context.Context, self remote.Member, changed func([]remote.Member)) error {
	ctx, m.cancel = context.WithCancel(ctx)
	m.self = self
	m.roster.change(func() { m.roster.members[self.Instance] = self })
	m.tells.Go(func() {
		for ctx.Err() == nil {
			all, next := m.roster.list()
			changed(all)
			select {
			case <-next:
			case <-ctx.Done():
				return
			}
			select {
			case <-time.After(m.late):
			case <-ctx.Done():
			}
		}
	})
	return nil
}

// Update implements [remote.Membership].
func (m *membership) Update(self remote.Member) error {
	m.roster.change(func() {
		if m.roster.members[self.Instance].Incarnation == self.Incarnation {
			m.roster.members[self.Instance] = self
		}
	})
	return nil
}

// Leave implements [remote.Membership].
func (m *membership) Leave(context.Context) error { return m.Close() }

// Close implements [remote.Membership].
func (m *membership) Close() error {
	if m.cancel == nil {
		return nil
	}
	m.cancel()
	m.tells.Wait()
	m.roster.change(func() {
		if m.roster.members[m.self.Instance].Incarnation == m.self.Incarnation {
			delete(m.roster.members, m.self.Instance)
		}
	})
	return nil
}

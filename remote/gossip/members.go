package gossip

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
)

// maxLogged bounds the refusals that are remembered as logged. Later ones are only counted.
const maxLogged = 1024

// members holds the nodes that memberlist reported. Memberlist calls these methods while it holds its own lock, so they
// only copy: they never wait, and never call memberlist.
type members struct {
	own  identity
	log  *zap.Logger
	news chan struct{} // holds one value if something changed

	mu      sync.Mutex // guards the fields below
	meta    []byte     // encoded description of self
	nodes   map[string]node
	former  map[string]former // members that disappeared without leaving by plan, by instance
	refused map[string]uint64 // refusals, by kind
	logged  map[string]bool   // logged refusals, by name and kind
}

// node is a process that memberlist considers alive.
type node struct {
	remote.Member
	at netip.AddrPort // address of its gossip
}

// former is the last address of a node that disappeared.
type former struct {
	at    netip.AddrPort
	since time.Time
}

const (
	// formerFor is how long the address of a former member is called: memberlist forgets it, and all seeds of this
	// instance may be dead.
	formerFor = 24 * time.Hour
	maxFormer = 64 // only the newest ones are kept
)

var (
	_ memberlist.Delegate      = (*members)(nil)
	_ memberlist.EventDelegate = (*members)(nil)
	_ memberlist.AliveDelegate = (*members)(nil)
	_ memberlist.MergeDelegate = (*members)(nil)
)

func newMembers(own identity, log *zap.Logger) *members {
	return &members{
		own: own, log: log, news: make(chan struct{}, 1),
		nodes: map[string]node{}, former: map[string]former{}, refused: map[string]uint64{}, logged: map[string]bool{},
	}
}

// say sets the description of self.
func (m *members) say(meta []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.meta = meta
}

// all returns the newest incarnation of each instance, sorted by instance. Incarnations are ordered by time.
func (m *members) all() []remote.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	newest := map[string]remote.Member{}
	for _, n := range m.nodes {
		if x, ok := newest[n.Instance]; !ok || bytes.Compare(n.Incarnation[:], x.Incarnation[:]) > 0 {
			newest[n.Instance] = n.Member
		}
	}
	return slices.SortedFunc(maps.Values(newest), func(a, b remote.Member) int { return cmp.Compare(a.Instance, b.Instance) })
}

// at reports whether a known node gossips at an address.
func (m *members) at(a netip.AddrPort) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, n := range m.nodes {
		if n.at == a {
			return true
		}
	}
	return false
}

// alone reports whether no other node is known.
func (m *members) alone() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.nodes) <= 1
}

// read decodes the description of a node, and refuses a node that cannot belong to this cluster.
func (m *members) read(n *memberlist.Node) (remote.Member, *remote.RefusedError) {
	id, member, err := decodeMeta(n.Meta)
	if err == nil && n.Name != nameOf(member) {
		err = fmt.Errorf("meta is of %s", nameOf(member))
	}
	if err != nil {
		return member, &remote.RefusedError{Peer: n.Name, Kind: refusalkind.Meta, Reason: err.Error()}
	}
	return member, m.own.refuse(n.Name, id)
}

// judge is like read, and also counts and logs refusals.
func (m *members) judge(n *memberlist.Node) error {
	_, refused := m.read(n)
	if refused == nil {
		return nil
	}
	m.mu.Lock()
	m.refused[refused.Kind]++
	key := refused.Peer + " " + refused.Kind
	first := !m.logged[key] && len(m.logged) < maxLogged
	if first {
		m.logged[key] = true
	}
	m.mu.Unlock()
	if first {
		m.log.Warn("gossip refused", zap.String("peer", refused.Peer), zap.Stringer("at", addressOf(n)),
			zap.String("kind", refused.Kind), zap.String("reason", refused.Reason))
	}
	return refused
}

func addressOf(n *memberlist.Node) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(n.Addr)
	return netip.AddrPortFrom(ip.Unmap(), n.Port)
}

// change changes the nodes and signals news.
func (m *members) change(do func(nodes map[string]node)) {
	m.mu.Lock()
	do(m.nodes)
	m.mu.Unlock()
	select {
	case m.news <- struct{}{}:
	default: // the signal that is waiting already covers this change
	}
}

// NotifyAlive implements [memberlist.AliveDelegate].
func (m *members) NotifyAlive(peer *memberlist.Node) error { return m.judge(peer) }

// NotifyMerge implements [memberlist.MergeDelegate]. It accepts the other end if at least one of its nodes is
// acceptable, since NotifyAlive judges each node later. If the other end refuses this one, it reports that itself.
func (m *members) NotifyMerge(peers []*memberlist.Node) error {
	var refused error
	for _, p := range peers {
		if refused = m.judge(p); refused == nil {
			return nil
		}
	}
	return refused
}

// NotifyJoin implements [memberlist.EventDelegate].
func (m *members) NotifyJoin(n *memberlist.Node) { m.NotifyUpdate(n) }

// NotifyUpdate implements [memberlist.EventDelegate].
func (m *members) NotifyUpdate(n *memberlist.Node) {
	member, refused := m.read(n)
	if refused != nil {
		return // judge reported the refusal before
	}
	name, now := n.Name, node{member, addressOf(n)}
	m.change(func(nodes map[string]node) {
		nodes[name] = now
		delete(m.former, member.Instance)
	})
}

// NotifyLeave implements [memberlist.EventDelegate].
func (m *members) NotifyLeave(n *memberlist.Node) {
	name := n.Name
	m.change(func(nodes map[string]node) {
		gone, known := nodes[name]
		delete(nodes, name)
		if known && !gone.Leaving && !m.knows(gone.Instance) {
			m.remember(gone)
		}
	})
}

// knows reports whether an instance has a node.
func (m *members) knows(instance string) bool {
	for _, n := range m.nodes {
		if n.Instance == instance {
			return true
		}
	}
	return false
}

// remember keeps the last address of a node. Beyond maxFormer, the oldest one is dropped (I8).
func (m *members) remember(gone node) {
	m.former[gone.Instance] = former{gone.at, time.Now()}
	if len(m.former) > maxFormer {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(m.former)), func(a, b string) int { return m.former[a].since.Compare(m.former[b].since) })
		delete(m.former, oldest)
	}
}

// formers lists the addresses of former members to call again, and drops those that are too old.
func (m *members) formers() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []string
	for instance, f := range m.former {
		if time.Since(f.since) > formerFor {
			delete(m.former, instance)
			continue
		}
		all = append(all, f.at.String())
	}
	return all
}

// NodeMeta implements [memberlist.Delegate].
func (m *members) NodeMeta(int) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.meta
}

// NotifyMsg implements [memberlist.Delegate]; no messages are used.
func (m *members) NotifyMsg([]byte) {}

// GetBroadcasts implements [memberlist.Delegate]; no broadcasts are used.
func (m *members) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState implements [memberlist.Delegate]; there is no state besides Meta.
func (m *members) LocalState(bool) []byte { return nil }

// MergeRemoteState implements [memberlist.Delegate].
func (m *members) MergeRemoteState([]byte, bool) {}

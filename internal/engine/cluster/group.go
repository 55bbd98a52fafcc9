package cluster

import (
	"slices"

	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// Each instance says in its signs of life whom it hears. From these, protocol/group.go finds the
// instances that could serve together after a split. Only the follower calls the functions here.

// linked returns the instances that this one can send to and that it hears, without clients. The
// result silent is true if there are others that it can send to.
func (e *Elastic) linked() (all []vnode.Member, silent bool) {
	if e.config.Membership == nil || e.process.Client() {
		return nil, false
	}
	for _, id := range e.peers.all() {
		switch peer, up := e.peers.upOf(id); {
		case !up || peer.Client:
		case e.peers.silent(peer.Member):
			silent = true
		default:
			all = append(all, peer.Member)
		}
	}
	return all, silent
}

// hears returns the list for this instance's sign of life. In a whole cluster it is nil, or the signs
// would grow with the square of the members.
func (e *Elastic) hears() []string {
	if e.config.Membership == nil || e.process.Client() {
		return nil
	}
	heard, silent := e.linked()
	heard = append(heard, e.process.Self())
	slices.SortStableFunc(heard, protocol.ByInstance)
	if !silent && slices.Equal(heard, e.newest.Load().Rec.Assignment.Members) {
		return nil
	}
	ids := make([]string, len(heard))
	for i, m := range heard {
		ids[i] = m.Instance
	}
	return ids
}

// fitPeers returns the linked instances that could own vnodes.
func (e *Elastic) fitPeers() (peers []protocol.Peer) {
	heard, _ := e.linked()
	for _, m := range heard {
		last := e.signs.of(m)
		if last.fresh() && last.Storeless == "" && !last.Aside && !last.Leaving {
			peers = append(peers, protocol.Peer{Member: m, Hears: last.Hears})
		}
	}
	return peers
}

// withDeaf adds the members that say that they do not hear this outsider to those that it misses. A
// link that is cut in one direction shows at only one end. The other end would join again and again,
// to be left out each time.
func (e *Elastic) withDeaf(missed, members []vnode.Member) []vnode.Member {
	for _, m := range members {
		last := e.signs.of(m)
		deaf := last.fresh() && !last.deafFrom.IsZero() && last.at.Sub(last.deafFrom) >= aliveEvery
		if deaf && !slices.Contains(missed, m) {
			missed = append(missed, m)
		}
	}
	slices.SortStableFunc(missed, protocol.ByInstance)
	return missed
}

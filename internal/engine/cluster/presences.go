package cluster

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file has what the keeper of presences needs of the other members.

// reaches reports whether a process is connected.
func (p *Peers) reaches(m vnode.Member) bool {
	peer, connected := p.upOf(m.Instance)
	return connected && peer.Member.Incarnation == m.Incarnation
}

// ShowTo sends a [wire.Shown] to a member that is connected. For any other it calls done at once.
func (p *Peers) ShowTo(to vnode.Member, data []byte, done func()) {
	if !p.reaches(to) {
		done()
		return
	}
	p.Send(to.Instance, wire.Shown{Data: data}.Frame(done))
}

// MissesMember reports whether another member of the newest record is not connected, and has given its last sign
// of life some time ago. A cluster puts such a member out within seconds. So if the record still has it, this
// instance may have missed the record in which it was put out itself.
func (p *Peers) MissesMember(silence time.Duration) bool {
	return slices.ContainsFunc(p.newest.Load().Rec.Assignment.Members, func(m vnode.Member) bool {
		heardAt := p.signs.of(m).at // zero for this instance, and for one that has only just come
		return !heardAt.IsZero() && time.Since(heardAt) >= silence && !p.reaches(m)
	})
}

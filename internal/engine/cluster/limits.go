package cluster

import (
	"cmp"

	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// RecordLimits takes the limits of a connected member.
func (p *Peers) RecordLimits(from vnode.Member, l wire.Limits) {
	if old, _ := p.limits.Swap(from.Instance, l); old != l {
		p.process.TellNews()
	}
}

func (p *Peers) limitsOf(id string) wire.Limits {
	x, _ := p.limits.Load(id)
	l, _ := x.(wire.Limits)
	return l
}

// MaxFrame is the largest size of a batch to another instance, in bytes. A frame that the receiver refuses would be repeated for ever.
func (p *Peers) MaxFrame(to string) int {
	own := wire.BatchLimit(p.config.Transport.MaxFrame)
	return min(own, cmp.Or(p.limitsOf(to).Frame, own))
}

// MaxSources is the number of names of sources that both this instance and a coordinator allow.
func (p *Peers) MaxSources(coordinator string) int {
	return min(p.own.Sources, cmp.Or(p.limitsOf(coordinator).Sources, p.own.Sources))
}

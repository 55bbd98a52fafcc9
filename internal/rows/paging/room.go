package paging

import (
	"context"
	"fmt"
	"time"
)

// A vnode that outgrows the limit of a capture stops the commits of all. So rows stop growing well
// before that, and the other entities keep room for their states. The bounds are shares of that limit:
//
//	1/4   the rows of one entity; with the reserve 5/16
//	1/2   a warning
//	3/4   no rows of the vnode grow; with the reserve 13/16

// room knows the size of a capture of the whole vnode. No stored number has that, but the chain is at
// least as large. So a vnode is measured only if it may have come to the warning.
type room struct {
	size     int // with the growth of the rows since it was estimated or measured
	chain    int // bytes of the chain at that time
	known    bool
	measured bool
	survey   *survey // nil unless tables are being measured
	warned   time.Time
}

// survey measures tables in the background, since it must read them all.
type survey struct {
	size   chan int
	growth int // of the rows since it has begun
	cancel func()
}

func (r *room) grow(bytes int) {
	r.size += bytes
	if r.survey != nil {
		r.survey.growth += bytes
	}
}

// Fits implements [rows.Pages].
func (p *editPages) Fits(entity, growth int, reserve bool) error {
	limit, extra := p.cfg.Limit, 0
	if reserve {
		extra = limit / 16
	}
	if entity > limit/4+extra {
		const text = "its collections would take more than %s: trim or delete rows, or spread them over several entities"
		return fmt.Errorf(text, sizeText(limit/4))
	}

	size := p.size() + p.staged.growth + growth
	if size > limit/2 && p.room.measured && time.Since(p.room.warned) > time.Minute {
		p.room.warned = time.Now()
		p.cfg.Host.Warn(fmt.Sprint("keep the rows of vnode ", p.cfg.Vnode), p.crowded(size))
	}
	if size > limit/4*3+extra {
		return p.crowded(size)
	}
	return nil
}

// PrefersSmall implements [rows.Pages]. Small pages take more room, and a turn that splits a large one
// grows even if it deletes. So they are made only within half of each limit.
func (p *editPages) PrefersSmall(entity int) bool {
	return p.cfg.Tables == nil && entity <= p.cfg.Limit/8 && p.size() <= p.cfg.Limit/8*3
}

func (p *Pager) crowded(size int) error {
	const text = "the entities of vnode %d take %s, and their collections stop growing at %s: " +
		"trim or delete rows, or give the store more vnodes with sheaf rescale"
	return fmt.Errorf(text, p.cfg.Vnode, sizeText(size), sizeText(p.cfg.Limit/4*3))
}

func sizeText(bytes int) string { return fmt.Sprintf("%.4g MiB", float64(bytes)/(1<<20)) }

// size returns about the bytes of the vnode before this turn. Below the warning it may be too high.
func (p *editPages) size() int {
	r, warnAt := &p.room, p.cfg.Limit/2
	if r.survey != nil {
		r.takeSurvey()
		return r.size
	}

	// States without rows grow and shrink too, which only the chain shows.
	chain := p.cfg.Slice.ChainBytes()
	if change := max(chain-r.chain, r.chain-chain); !r.known || change > p.cfg.Limit/16 {
		r.known = true
		r.measured = false
		r.chain = chain
		r.size = max(r.size, min(chain, warnAt))
	}
	if r.size >= warnAt && !r.measured {
		p.pause(p.measure)
	}
	return r.size
}

func (p *Pager) measure() {
	r, tables := &p.room, p.cfg.Tables
	if tables == nil || len(tables.Tables()) == 0 {
		r.size = p.cfg.Slice.MemoryBytes() + p.kept.growth
		r.measured = true
		return
	}

	above, err := p.cfg.Slice.AboveFloor()
	if err != nil {
		return // the next capture fails too, and finds the turn to blame
	}
	stack := tables.Tables()
	s := &survey{size: make(chan int, 1), growth: p.kept.growth}
	read := tables.Start(p.cfg.Vnode, func(ctx context.Context) error {
		defer close(s.size)
		if size, err := stack.Size(ctx, above); err == nil {
			s.size <- size
		}
		return nil // a later turn tries again, with the tables of its time
	})
	s.cancel = read.Cancel
	r.survey = s
}

func (r *room) takeSurvey() {
	select {
	case size, succeeded := <-r.survey.size:
		if succeeded {
			r.size = size + r.survey.growth
			r.measured = true
		}
		r.survey = nil
	default:
	}
}

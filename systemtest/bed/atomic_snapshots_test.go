//go:build slow

package bed_test

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
)

// picture has the lists in the states of one epoch, as a view, a scan or a query shows them.
type picture struct {
	by      string
	lists   map[string][]string
	hasRows bool // it also has the lists in the rows
}

// lacks reports whether a node has written something that the picture should have, and has not.
func (p picture) lacks(n *node) bool {
	return n.does(marks) && !slices.Contains(p.lists[n.cell], n.id) ||
		n.does(addsRow) && p.hasRows && !slices.Contains(p.lists[rowsOfCell(n.cell)], n.id)
}

// watchEpochs takes pictures until the process ends.
func (d *exchangeDesk) watchEpochs() error {
	v, err := view.Of(d.p.ctx, d.cells, nil)
	if err != nil {
		return err
	}
	defer v.Close()

	var last *view.Snapshot[string, entity.State[cellKinds]]
	for ; d.p.running(); d.pause(d.p.ctx, 50*time.Millisecond) {
		now := v.Snapshot()
		if now == last {
			continue
		}
		last = now
		d.keep(newPicture("a view", now.All()))
		if d.draw(4) > 0 {
			continue
		}
		scan := d.cells.At(d.p.ctx, now.Epoch())
		if p := newPicture("a scan", scan.All()); scan.Err() == nil {
			d.keep(p)
		}
	}
	return nil
}

func newPicture(by string, all iter.Seq2[string, entity.State[cellKinds]]) picture {
	p := picture{by: by, lists: map[string][]string{}}
	for key, s := range all {
		if s.Of.Cell != nil {
			p.lists[entity.ID(key)] = slices.Clone(s.Of.Cell.Marks)
		}
	}
	return p
}

func (d *exchangeDesk) keep(p picture) {
	d.count("pictures", 1)
	d.x.record.Lock()
	defer d.x.record.Unlock()
	d.x.pictures[d.restores] = append(d.x.pictures[d.restores], p)
}

// checkPictures returns an error unless each shows only what has committed, and each unit whole or not at all.
func (x *exchange) checkPictures(v *verdicts, lists map[string][]string) error {
	x.record.Lock()
	defer x.record.Unlock()
	for _, p := range x.pictures[x.returns.Load()] {
		shown := map[*unit]bool{}
		for cell, ids := range p.lists {
			if all := lists[cell]; len(ids) > len(all) || !slices.Equal(ids, all[:len(ids)]) {
				return fmt.Errorf("%s has seen what has not happened: %q in %s", p.by, ids, cell)
			}
			for _, id := range ids {
				shown[x.nodes[id].unit] = true
			}
		}
		for _, id := range slices.Concat(x.doing(v, marks), x.doing(v, addsRow)) {
			if n := x.nodes[id]; shown[n.unit] && p.lacks(n) {
				return fmt.Errorf("%s shows half of a transaction: it lacks %s, and has %q", p.by, id, p.lists)
			}
		}
	}
	return nil
}

//go:build slow

package bed_test

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/query"
)

// The lists of all cells. Each line has the name of a list, a place in it, and an id.
const (
	selectMarks = `SELECT format('%s %06d %s', _id, m.key, m.value) FROM cell, json_each(cell.Marks) m`
	selectRows  = `SELECT format('%s/rows %06d %s', _id, _row, Node) FROM cell_rows`
)

// watchMirror queries after each epoch and each reply, until the process ends.
func (d *exchangeDesk) watchMirror() error {
	db := d.openMirror(func(ctx context.Context, e query.Engine) (*query.DB, error) { return query.Open(ctx, d.cells, e) })
	if db == nil {
		return nil
	}
	defer db.Close()

	var last []string
	var shown sheaf.Epoch
	var checked int // of the nodes that are done
	for ; d.p.running(); d.pause(d.p.ctx, 50*time.Millisecond) {
		done := d.doneSoFar()
		if d.cells.Status().Epoch <= shown && len(done) == checked {
			continue
		}
		epoch, lines, err := readMirror(d.p.ctx, db, selectMarks, selectRows)
		d.checkNoRebuild()
		if err != nil {
			d.p.tracef("%v", err)
			continue
		}
		p := pictureOf(lines)
		d.checkReplies(p, done)
		if !slices.Equal(lines, last) {
			d.count("pictures by queries", 1)
			d.keep(p)
		}
		last = lines
		shown = epoch
		checked = len(done)
	}
	return nil
}

func pictureOf(lines []string) picture {
	p := picture{by: "a query", lists: map[string][]string{}, hasRows: true}
	for _, line := range lines {
		words := strings.Fields(line)
		p.lists[words[0]] = append(p.lists[words[0]], words[2])
	}
	return p
}

// doneSoFar returns the nodes that callers know to have committed. After a restore, their replies may not hold.
func (d *exchangeDesk) doneSoFar() (ids []string) {
	for _, q := range d.x.requests {
		if reply := q.reply.Load(); reply != nil && reply.err == nil && d.restores == 0 {
			ids = append(ids, reply.found.Done...)
		}
	}
	return ids
}

func (d *exchangeDesk) checkReplies(p picture, done []string) {
	for _, id := range done {
		if p.lacks(d.x.nodes[id]) {
			d.failf("a query is stale: %s lacks %s after its reply, and has %q", d.p.name, id, p.lists)
		}
	}
}

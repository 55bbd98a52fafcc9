//go:build slow

package bed_test

import (
	"context"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// tables gives most processes the setting state.memory, with room for at most four keys in a vnode, and a disk that fails. The others keep all states, so
// vnodes pass between both kinds. With the least memory, senders wait after a few events.
// Some disks are too small from the start, and stay so: their members work from the store.
var tables = feature{"tables", func(r *pipeline) {
	r.tabled = &tabled{
		memory: oneOf[backend.Size](r.plan, 4<<10, 1<<30), without: oneOf(r.plan, 0, 0, 1),
		room:   oneOf[int64](r.plan, 0, 0, 1, 4<<10),
		tuning: cold.Tuning{Keys: oneOf(r.plan, -1, 1, 4, 4), Due: oneOf(r.plan, 1, 1000), Block: oneOf(r.plan, 1, 400, 0)},
	}
	r.tracef("tables: %+v", *r.tabled)
}}

type tabled struct {
	memory  backend.Size
	tuning  cold.Tuning
	without int   // of three processes
	room    int64 // bytes of each small disk; 0 if there is none
}

// equip gives a new process its setting and its disk.
func (t *tabled) equip(p *process) {
	if t == nil || p.c.draw(3) < t.without {
		return
	}
	p.cfg.State.Memory, p.disk = t.memory, new(disktest.Disk)
	if t.room > 0 && p.c.draw(2) == 0 {
		p.c.count("small disks", 1)
		p.disk.SetRoom(t.room)
	}
}

// withDisk returns the context for opening the instance of a process.
func (p *process) withDisk(ctx context.Context) context.Context {
	if p.disk == nil {
		return ctx
	}
	return storehook.WithTables(ctx, storehook.Tables{Tuning: p.c.tabled.tuning, Disk: p.disk})
}

// spoilDisk fills or damages the disk of a process, if it has one.
func (c *cluster) spoilDisk(p *process) {
	switch {
	case p.disk == nil:
	case c.plan.draw(2) == 0:
		p.disk.Damage(1 + c.plan.draw(200))
	default:
		p.disk.SetFull(true)
		c.endLater(func() { p.disk.SetFull(false) })
	}
}

// checkDisk follows the end of an instance.
func (p *process) checkDisk() {
	if p.disk == nil {
		return
	}
	select {
	case <-p.instance().Done():
	default:
		return // a function of the program has not returned
	}
	t := p.instance().Status().Tables
	p.c.count("misses", int(t.Misses))
	p.c.count("reads of tables", int(t.Reads))
	p.c.count("reads of tables from the store", int(t.StoreReads))
	if files, _ := p.disk.Use(); files > 0 {
		p.c.failf("%s has left %d files open", p.name, files)
	}
}

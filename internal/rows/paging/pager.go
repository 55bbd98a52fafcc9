// Package paging gives the turns of a vnode the pages of their collections; see package rows.
//
// Pages are further keys of the slice. To insert a key may move all others, while a turn points to its
// state, and a round of wake-ups walks the slots. So a write waits here until those have ended:
//
//	Edit.Commit ─▶ staged ── Keep, if the turn counts ─▶ kept ── Flush ─▶ the slice
//
// A read looks at these three in that order, and then at the tables (read.go). room.go keeps the
// vnode below the size at which it could not be committed.
package paging

import (
	"context"

	"github.com/sheaf-go/sheaf/internal/partition/stall"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
)

// Slice is the state of the vnode.
type Slice interface {
	// Page returns false if the memory has neither a page nor its tombstone.
	Page(key string) (_ rows.Node, known bool)
	SetPage(w rows.Write)
	// DecodePage takes the state of a page from a table.
	DecodePage(state []byte) (rows.Node, error)

	// ChainBytes returns the size of the sealed slices, with the entries that later ones replace.
	ChainBytes() int
	// MemoryBytes returns about the size of a capture of all keys in memory. It visits each.
	MemoryBytes() int
	// AboveFloor returns the entries that no table has, as a delta.
	AboveFloor() ([]byte, error)
}

// Host is the instance.
type Host interface {
	// Lineage is that of [rows.Pages].
	Lineage() uint64
	// ReadTables repeats a job until it succeeds. It gives up after some seconds, or if the vnode moves.
	ReadTables(vnode int, job func(context.Context) error) error
	// Warn shows advice in the status for some minutes.
	Warn(doing string, err error)
}

// Config has the parts of one activation.
type Config struct {
	Vnode  int
	Slice  Slice
	Tables *cold.TableSet // nil if all keys are in memory
	Watch  *stall.Watch
	Host   Host
	Limit  int // bytes of a capture

	// Wrote takes the key of each page that the slice gets or loses, for the followers of maps.
	Wrote func(key string)
}

// Pager belongs to one activation, and only its goroutine uses it. A nil Pager has nothing to do.
type Pager struct {
	cfg          Config
	staged, kept writes
	cache        cache
	room         room
	unread       error
}

// writes has the newest write of each page.
type writes struct {
	byKey  map[string]rows.Write
	growth int
}

func (ws *writes) add(w rows.Write) {
	if ws.byKey == nil {
		ws.byKey = map[string]rows.Write{}
	}
	if earlier, written := ws.byKey[w.Key]; written {
		w.Had = earlier.Had // the slice still has the page as it was before both
	}
	ws.byKey[w.Key] = w
}

// reset keeps a small map for the next turn.
func (ws *writes) reset() {
	if len(ws.byKey) > 8 {
		ws.byKey = nil
	}
	clear(ws.byKey)
	ws.growth = 0
}

// New returns the pager of an activation.
func New(cfg Config) *Pager { return &Pager{cfg: cfg} }

// BeginTurn drops the writes of an earlier turn that has not counted.
func (p *Pager) BeginTurn() { p.staged.reset() }

// Keep ends a turn that counts.
func (p *Pager) Keep() {
	for _, w := range p.staged.byKey {
		p.kept.add(w)
	}
	p.kept.growth += p.staged.growth
	p.room.grow(p.staged.growth)
	p.staged.reset()
}

// Pending reports whether the slice lacks pages that its entities name. Nothing may read it then.
func (p *Pager) Pending() bool { return p != nil && len(p.kept.byKey) > 0 }

// Flush gives the slice the pages of the turns that have ended.
func (p *Pager) Flush() {
	for _, w := range p.kept.byKey {
		p.cache.drop(w.Key)
		p.cfg.Slice.SetPage(w)
		p.cfg.Wrote(w.Key)
	}
	p.kept.reset()
}

// Unread returns why a turn could not read the tables, or nil. The activation must then end, whatever
// the method has done with its panic, and no command is to blame (I21).
func (p *Pager) Unread() error {
	if p == nil {
		return nil
	}
	return p.unread
}

// Close ends the work in the background.
func (p *Pager) Close() {
	if p != nil && p.room.survey != nil {
		p.room.survey.cancel()
	}
}

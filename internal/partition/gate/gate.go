// Package gate bounds the memory of the captures that are not in the store yet (I8). A vnode passes the gate before it captures, and the
// checkpointer frees the bytes once they are written or no longer needed.
package gate

import "sync"

// Pass is the message that gives a place to a vnode that has waited. Its receiver calls [Place.Grant].
type Pass struct{}

// Gate belongs to one instance.
type Gate struct {
	places int   // captures that may run at once, since their sizes are known only afterwards
	limit  int64 // bytes from which no further capture begins
	admit  func(vnode int)

	mu      sync.Mutex // guards the fields below
	inside  int
	bytes   int64
	waiting []int // vnodes, oldest first
}

// New returns an open gate. The function admit sends a [Pass] to a vnode, and returns at once.
func New(places int, limit int64, admit func(vnode int)) *Gate {
	return &Gate{places: places, limit: limit, admit: admit}
}

// Place is the way of one vnode through a gate. The zero Place has no gate, and never waits.
type Place struct {
	gate  *Gate
	vnode int
	held  bool
}

// PlaceOf returns the place of a vnode, which does not hold it yet.
func (g *Gate) PlaceOf(vnode int) Place { return Place{gate: g, vnode: vnode} }

// Take reports whether the vnode holds the place now. If not, it gets a [Pass] later.
func (p *Place) Take() bool {
	p.held = p.held || p.gate == nil || p.gate.enter(p.vnode)
	return p.held
}

// Grant follows a [Pass].
func (p *Place) Grant() { p.held = true }

// Leave gives the place back if the vnode holds it, and counts the bytes that were captured there.
func (p *Place) Leave(bytes int) {
	if p.held && p.gate != nil {
		p.gate.change(-1, bytes)
	}
	p.held = false
}

func (g *Gate) enter(vnode int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.open() {
		g.waiting = append(g.waiting, vnode)
		return false
	}
	g.inside++
	return true
}

// Free no longer counts some bytes.
func (g *Gate) Free(bytes int) {
	if bytes > 0 {
		g.change(0, -bytes)
	}
}

// Use returns the bytes that are counted, and their limit.
func (g *Gate) Use() (bytes, limit int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.bytes, g.limit
}

// Full reports whether the bytes have reached their limit.
func (g *Gate) Full() bool {
	bytes, limit := g.Use()
	return bytes >= limit
}

func (g *Gate) open() bool { return g.inside < g.places && g.bytes < g.limit }

func (g *Gate) change(places, bytes int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside, g.bytes = g.inside+places, g.bytes+int64(bytes)
	for ; len(g.waiting) > 0 && g.open(); g.waiting = g.waiting[1:] {
		g.inside++
		g.admit(g.waiting[0])
	}
}

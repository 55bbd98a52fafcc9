// Package gate bounds the memory of the captures that are not in the store yet (I8). A vnode passes the gate before it captures, and the
// checkpointer frees the bytes once they are written or no longer needed.
package gate

import "sync"

// Pass is the message that gives a place to a vnode that has waited. Its receiver must call [Gate.Leave].
type Pass struct{}

// Gate belongs to one instance. A nil Gate lets everybody pass.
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

// Enter takes a place. If it returns false, the vnode gets a [Pass] later.
func (g *Gate) Enter(vnode int) bool {
	if g == nil {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.open() {
		g.waiting = append(g.waiting, vnode)
		return false
	}
	g.inside++
	return true
}

// Leave gives a place back, and counts the bytes that were captured there.
func (g *Gate) Leave(bytes int) {
	if g != nil {
		g.change(-1, bytes)
	}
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

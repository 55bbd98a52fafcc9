package calls

// A try that hangs holds its slot until its time-out, and no order of turns can take that back. So
// some slots stay free for those who come later:
//
//   - A group begins a try only while it has fewer than are free. Alone it gets half of the slots,
//     and a hundred such groups leave a hundredth.
//   - If its last try had an outcome, it may have eight times as many as are free.
//   - The groups whose last try has failed leave an eighth of the slots to the others.
//   - Those groups may always have an eighth themselves. With a backlog no slot stays free, so they
//     would otherwise get no retry.
const share = 8

// group holds the calls that share a bound.
type group struct {
	name        string
	first, last *Call  // those that are ready, oldest first
	next        *group // in its line
	calls       int32  // in any state
	running     int32
	need        int32 // free slots for which it is held; 0 if it is not
	heldAt      int32 // its index among those that are held
	line        uint8 // in which it waits, or has waited last
	inLine      bool
	answered    bool // its last try had an outcome
	failing     bool // its last try has failed, or takes too long
}

// line is a queue of groups that wait for their turn.
type line struct{ first, last *group }

// groups holds the groups of a queue. One that has a ready call is in a line, is held until more
// slots are free, or is at its own bound until one of its tries ends.
type groups struct {
	byName map[string]*group
	lines  [2]line
	held   ranked[group]
	turn   int // the line that is served next

	// retries counts the running tries that have come from the line of the failing groups. A first
	// try that becomes slow is none, or a backlog of long jobs would use up the share of that line.
	retries int
}

// The lines.
const (
	sound = iota
	failing
)

func newGroups() groups { return groups{byName: map[string]*group{}, held: groupsByNeed()} }

// shrink frees the room of many groups that are gone.
func (all *groups) shrink() {
	if len(all.byName) == 0 {
		*all = newGroups()
	}
}

func (all *groups) join(name string) *group {
	g := all.byName[name]
	if g == nil {
		g = &group{name: name}
		all.byName[name] = g
	}
	g.calls++
	return g
}

func (all *groups) leave(g *group) {
	g.calls--
	all.forget(g)
}

// forget drops a group that has nothing left. One with a try that has outlived its call still counts.
func (all *groups) forget(g *group) {
	if g.calls == 0 && g.running == 0 {
		delete(all.byName, g.name)
	}
}

// push adds a call that is ready.
func (all *groups) push(c *Call) {
	g := c.group
	c.prev, c.next = g.last, nil
	if g.last == nil {
		g.first = c
	} else {
		g.last.next = c
	}
	g.last = c
	all.lineUp(g)
}

// unlink removes a call that is ready.
func (all *groups) unlink(c *Call) {
	g := c.group
	if c.prev == nil {
		g.first = c.next
	} else {
		c.prev.next = c.next
	}
	if c.next == nil {
		g.last = c.prev
	} else {
		c.next.prev = c.prev
	}
	c.prev, c.next = nil, nil
}

func (all *groups) lineUp(g *group) {
	if g.need > 0 {
		all.held.remove(g)
		g.need = 0
	}
	if g.inLine || g.first == nil {
		return
	}
	g.line = sound
	if g.failing {
		g.line = failing
	}
	l := &all.lines[g.line]
	if l.last == nil {
		l.first = g
	} else {
		l.last.next = g
	}
	l.last, g.inLine = g, true
}

// nextInLine removes the group whose turn it is, with so many slots free; nil if there is none.
func (all *groups) nextInLine(limits Limits, free int) *group {
	reserved := min(max(limits.Parallel/share, 1), limits.Parallel-1)
	mayRetry := free > reserved || all.retries < reserved
	for range all.lines {
		which := all.turn
		all.turn = 1 - which
		l := &all.lines[which]
		if l.first == nil || which == failing && !mayRetry {
			continue
		}
		g := l.first
		l.first = g.next
		if l.first == nil {
			l.last = nil
		}
		g.next, g.inLine = nil, false
		return g
	}
	return nil
}

// pop removes the ready call whose turn it is, and counts its try; nil if there is none.
func (all *groups) pop(limits Limits, free int) *Call {
	for g := all.held.first(); g != nil && int(g.need) <= free; g = all.held.first() {
		all.lineUp(g)
	}
	for free > 0 {
		g := all.nextInLine(limits, free)
		switch {
		case g == nil:
			return nil
		case g.first == nil || limits.PerGroup > 0 && int(g.running) >= limits.PerGroup:
		case int(g.needs()) > free:
			g.need = g.needs()
			all.held.add(g)
		default:
			c := g.first
			all.unlink(c)
			g.running++
			c.isRetry = g.line == failing
			if c.isRetry {
				all.retries++
			}
			all.lineUp(g)
			return c
		}
	}
	return nil
}

// needs returns the number of slots that must be free for the group to begin another try.
func (g *group) needs() int32 {
	if g.answered && !g.failing {
		return g.running/share + 1
	}
	return g.running + 1
}

// release records the end of a try, which had an outcome or not.
func (all *groups) release(c *Call, answered bool) {
	c.group.answered = answered
	c.group.failing = !answered
	all.free(c)
}

// free gives up the slot of a try.
func (all *groups) free(c *Call) {
	if c.isRetry {
		c.isRetry = false
		all.retries--
	}
	g := c.group
	g.running--
	all.lineUp(g)
	all.forget(g)
}

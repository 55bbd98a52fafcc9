package notes

import "maps"

// Claims knows the sources of which notes hold unsealed events. An answer has seen these, so no vnode can take them back. Such a source stays in the
// assignment, with a reader or without, and no epoch is sealed until it is read that far again (I22). The zero value has no claims.
type Claims struct {
	all   map[string]claim
	fence uint64 // a vnode that knows no later version of the assignment may have events of a source that is about to leave
}

// claim is the highest position of a source in any note, and the version of that note.
type claim struct{ at, version uint64 }

// Take adds the sources of a note, or reports that the note must not be written.
func (c *Claims) Take(n *Note) bool {
	if len(n.Sources) == 0 || n.Version <= c.fence {
		return len(n.Sources) == 0
	}
	for _, p := range n.Sources {
		c.Add(p, n.Version)
	}
	return true
}

// Add adds a position of a note that is written already.
func (c *Claims) Add(p Position, version uint64) {
	if c.all == nil {
		c.all = map[string]claim{}
	}
	if p.At > c.all[p.Name].at {
		c.all[p.Name] = claim{p.At, version}
	}
}

// Of returns the position up to which a source must be read; 0 if it need not.
func (c *Claims) Of(source string) uint64 { return c.all[source].at }

// Hold reports whether a source must stay in the assignment of a version. If not, no note of that version claims it any more.
func (c *Claims) Hold(source string, cut, version uint64) bool {
	if c.Of(source) > cut {
		return true
	}
	c.fence = max(c.fence, version)
	return false
}

// Learn drops the claims that the cuts of a record have reached, and those that a repair has given up.
func (c *Claims) Learn(cuts map[string]uint64, r Repairs) {
	c.fence = max(c.fence+1, r.Newest) - 1
	maps.DeleteFunc(c.all, func(source string, x claim) bool { return x.at <= cuts[source] || x.version < r.Forgotten[source] })
}

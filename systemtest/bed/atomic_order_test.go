//go:build slow

package bed_test

import (
	"fmt"
	"slices"
)

// precedence is a graph of units. An edge says that one comes before another in any serial order.
type precedence map[*unit][]precedenceEdge

type precedenceEdge struct {
	to  *unit
	why string
}

func (g precedence) add(from, to *unit, why string) {
	if from != to {
		g[from] = append(g[from], precedenceEdge{to, why})
	}
}

// checkOrder returns an error unless the units have a serial order, in which each has seen what it has told.
func (x *exchange) checkOrder(v *verdicts, lists map[string][]string) error {
	x.record.Lock()
	defer x.record.Unlock()
	for _, s := range slices.Concat(v.sights, x.glances) {
		if ids := lists[s.List]; s.Len > len(ids) || s != sightOf(s.Node, s.List, ids[:s.Len]) {
			const text = "%s has seen what has not happened: %d ids of %s, which has %q"
			return fmt.Errorf(text, s.Node, s.Len, s.List, ids)
		}
	}

	g := precedence{}
	for list, ids := range lists {
		for i := 1; i < len(ids); i++ {
			g.add(x.nodes[ids[i-1]].unit, x.nodes[ids[i]].unit, "has written "+list+" before")
		}
	}
	for _, s := range v.sights {
		reader, ids := x.nodes[s.Node], lists[s.List]
		if s.Len > 0 {
			g.add(x.nodes[ids[s.Len-1]].unit, reader.unit, "has written "+s.List+" for")
		}
		for _, id := range ids[s.Len:] {
			writer := x.nodes[id]
			if writer.unit == reader.unit && writer.precedes(reader) {
				return fmt.Errorf("%s has missed an earlier step of its own transaction: %s in %s", s.Node, id, s.List)
			}
			g.add(reader.unit, writer.unit, "has read "+s.List+" before the write of")
		}
	}
	x.addRealTime(g, v)

	for _, u := range x.units {
		if cycle := g.pathTo(u, u, map[*unit]bool{}); cycle != "" {
			return fmt.Errorf("there is no serial order: %s%s", u.top.id, cycle)
		}
	}
	return nil
}

// addRealTime adds the order that the callers and the programs know.
func (x *exchange) addRealTime(g precedence, v *verdicts) {
	for _, u := range x.units {
		if u.next != nil {
			g.add(u, u.next, "is the part before")
		}
		if _, hasCommitted := v.found[u]; hasCommitted && u.inner != nil {
			g.add(u.inner, u, "is a step of")
		}

		reply := u.request.reply.Load()
		for _, later := range x.units {
			if reply != nil && reply.at < later.request.began.Load() {
				g.add(u, later, "was answered before the beginning of")
			}
		}
	}
}

// pathTo describes a way between two units; it is empty if there is none.
func (g precedence) pathTo(from, to *unit, seen map[*unit]bool) string {
	seen[from] = true
	for _, e := range g[from] {
		text := " " + e.why + " " + e.to.top.id
		if e.to == to {
			return text
		}
		if seen[e.to] {
			continue
		}
		if rest := g.pathTo(e.to, to, seen); rest != "" {
			return text + ", which" + rest
		}
	}
	return ""
}

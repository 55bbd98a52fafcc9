package tracing

import (
	"cmp"
	"slices"
	"strings"
)

// A client chooses the tracestate and the baggage, and each call and command that follows stores a copy.

const (
	// The W3C asks for 512 characters of a tracestate. Its entries of over 128 go first, and then the last.
	mostState  = 512
	largeEntry = 128

	// A turn gives so many bytes of a large baggage to its calls and commands. The later ones get smallBaggage.
	mostBaggageInTurn = 256 << 10
	smallBaggage      = 512
)

func shortState(state string) string {
	if len(state) <= mostState {
		return state
	}
	entries := strings.Split(state, ",")
	for i, size := len(entries)-1, len(state); i >= 0 && size > mostState; i-- {
		if len(entries[i]) > largeEntry {
			size -= len(entries[i]) + 1
			entries = slices.Delete(entries, i, i+1)
		}
	}
	state = strings.Join(entries, ",")
	for len(state) > mostState {
		state = state[:strings.LastIndexByte(state, ',')]
	}
	return state
}

// Copies gives out the copies of one turn's parent. The zero Copies has given none.
type Copies struct {
	given int    // bytes
	small Parent // with a small baggage; empty until it is needed
}

// Next returns that of the next call or command.
func (c *Copies) Next(of Parent) Parent {
	if len(of) <= smallBaggage {
		return of
	}
	if c.given < mostBaggageInTurn {
		c.given += len(of)
		return of
	}
	if c.small == "" {
		_, bag := of.parse()
		c.small = of[:len(of)-len(bag)] + Parent(smallMembers(bag))
	}
	return c.small
}

// smallMembers returns those of a baggage that fit into smallBaggage. The W3C forbids to cut a member.
func smallMembers(bag string) string {
	members := strings.Split(bag, ",")
	slices.SortFunc(members, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	size := -1 // the first has no comma
	for i, member := range members {
		if size += 1 + len(member); size > smallBaggage {
			return strings.Join(members[:i], ",")
		}
	}
	return bag
}

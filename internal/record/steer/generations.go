package steer

import (
	"slices"

	"github.com/zeebo/xxh3"
)

// GenerationFormat is the format that a store needs to keep generations.
const GenerationFormat = 7

// Generations tells apart the uses of one name for a source and its log. The id of a call follows
// from that name and a position, so a name that was forgotten would otherwise repeat its ids.
//
// Each name counts for itself. So a program that repeats its work after a restore gets the same ids,
// in whatever order it forgets its sources.
type Generations struct {
	Listed []Generation `json:"listed,omitempty"` // oldest first; replaced, never changed in place
	Others uint64       `json:"others,omitempty"` // of each name that is not listed
}

// Generation is the number of the present or the next use of a name.
type Generation struct {
	Log    LogID  `json:"log,string"`
	Number uint64 `json:"number"`
}

// LogID is the hash of the names of a source and its log.
type LogID uint64

// LogIDOf returns that hash.
func LogIDOf(source, log string) LogID {
	return LogID(xxh3.HashStringSeed(log, xxh3.HashString(source)))
}

// mostForgotten bounds the list besides the names in use, since every record repeats it.
const mostForgotten = 256

// Of returns the generation of a name. It is 0 until one is forgotten.
func (g *Generations) Of(log LogID) uint64 {
	if i := g.indexOf(log); i >= 0 {
		return g.Listed[i].Number
	}
	return g.Others
}

func (g *Generations) indexOf(log LogID) int {
	return slices.IndexFunc(g.Listed, func(x Generation) bool { return x.Log == log })
}

// Raise gives a name a generation that it has never had. The names in use keep theirs.
func (g *Generations) Raise(log LogID, inUse []LogID) {
	next := Generation{log, g.Of(log) + 1}
	g.Listed = slices.DeleteFunc(slices.Clone(g.Listed), func(x Generation) bool { return x.Log == log })
	g.Listed = append(g.Listed, next)
	if len(g.Listed) <= mostForgotten+len(inUse) {
		return
	}

	// The oldest name joins the others, which may thus skip some numbers.
	for _, used := range inUse {
		if g.indexOf(used) < 0 {
			g.Listed = append(g.Listed, Generation{used, g.Others})
		}
	}
	for len(g.Listed) > mostForgotten+len(inUse) {
		oldest := slices.IndexFunc(g.Listed, func(x Generation) bool { return !slices.Contains(inUse, x.Log) })
		g.Others = max(g.Others, g.Listed[oldest].Number)
		g.Listed = slices.Delete(g.Listed, oldest, oldest+1)
	}
}

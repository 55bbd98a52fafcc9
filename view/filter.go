package view

import (
	"slices"
	"strconv"

	"github.com/sheaf-go/sheaf"
)

// maxUnfiltered is the most keys of a vnode that are remembered because the filter panicked for them.
// Of further ones only their existence is, since a filtered store may be far larger than the memory.
const maxUnfiltered = 8

// unfiltered holds the keys of one vnode for which the filter has panicked. A copy is independent.
type unfiltered[K sheaf.Key] struct {
	known []keyFault[K]
	more  bool // there may be others
}

type keyFault[K sheaf.Key] struct {
	key K
	why error
}

// remember takes the outcome of the filter for the newest state of a key; nil if it has not panicked.
func (u *unfiltered[K]) remember(key K, why error) {
	same := func(f keyFault[K]) bool { return f.key == key }
	if slices.ContainsFunc(u.known, same) {
		u.known = slices.DeleteFunc(slices.Clone(u.known), same)
	}
	switch {
	case why == nil:
	case len(u.known) < maxUnfiltered:
		u.known = append(slices.Clip(u.known), keyFault[K]{key, why})
	default:
		u.more = true
	}
}

// unsure reports whether only a read of the whole vnode can tell if any such key is left.
func (u *unfiltered[K]) unsure() bool { return u.more && len(u.known) == 0 }

// keeps calls the filter.
func (l *loader[K, S]) keeps(key K, state S) (kept bool, panicked error) {
	if l.config.Filter == nil {
		return true, nil
	}
	defer recoverKey(&panicked)
	return l.config.Filter(key, state), nil
}

// leftOut says for which keys the filter has panicked; nil if for none.
func (l *loader[K, S]) leftOut() error {
	var first keyFault[K]
	n, about := 0, ""
	for _, p := range l.vnodes {
		if n == 0 && len(p.unfiltered.known) > 0 {
			first = p.unfiltered.known[0]
		}
		if p.unfiltered.more {
			about = "at least "
		}
		n += len(p.unfiltered.known)
	}
	if n == 0 {
		return nil
	}
	return leftOut("the filter", about+strconv.Itoa(n), first.key, first.why)
}

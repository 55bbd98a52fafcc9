package vnode

import "maps"

// The commands of entities wait for a fix in their own states, and count towards the same bound as the lines of a
// stream app (I8). An activation learns of them by their rejected turns, which come at least twice a minute.

// entityLines sums up the commands that wait in the entities of a vnode.
type entityLines struct {
	byKey  map[string]measuredLines
	bytes  map[string]int // by origin
	isNews bool
}

// measuredLines are those of one entity, at a number of pending items.
type measuredLines struct {
	length int
	bytes  map[string]int
}

// mayHaveLines reports whether a turn of a key needs a call of follow. A healthy vnode pays one comparison.
func (l *entityLines) mayHaveLines(wasRejected bool) bool { return wasRejected || len(l.byKey) > 0 }

// follow takes the number of an entity's pending items after a turn. To measure that after each turn would cost the
// square of a long line, so it waits until the length has changed by an eighth.
func (l *entityLines) follow(key string, wasRejected bool, length int, measure func() map[string]int) {
	before, isKnown := l.byKey[key]
	change := max(length-before.length, before.length-length)
	if !isKnown && !wasRejected || isKnown && 8*change < before.length && length >= 8 {
		return
	}
	now := measuredLines{length, measure()}
	if maps.Equal(now.bytes, before.bytes) {
		return
	}

	if l.byKey == nil {
		l.byKey, l.bytes = map[string]measuredLines{}, map[string]int{}
	}
	for origin, n := range now.bytes {
		l.bytes[origin] += n
	}
	for origin, n := range before.bytes {
		l.bytes[origin] -= n
		if l.bytes[origin] == 0 {
			delete(l.bytes, origin)
		}
	}
	l.byKey[key] = now
	if len(now.bytes) == 0 {
		delete(l.byKey, key)
	}
	l.isNews = true
}

// followLines comes before the end of an entity's turn.
func (a *Actor[K, E, S]) followLines(k K, state *S, wasRejected bool) {
	length, measure := a.hooks.Lines(state)
	key := any(k).(string) //nolint:forcetypeassert // the keys of entities are strings
	a.core.lines.follow(key, wasRejected, length, measure)
}

package presences

import "sync"

// board has what the readers of a room see, by the ids of the presences. So a value stays while its presence moves to
// another link. The room's lock guards it.
type board struct {
	version uint64
	entries map[string]entry

	removed   []string // the ids that have gone with this version
	removedAt uint64   // the newest version with which any has gone

	// Most readers have the version before this one, or nothing. These are their frames, once one was asked for.
	newest, whole *Frame
}

type entry struct {
	json    []byte
	version uint64 // with which it came
}

const null = "null"

func newBoard() board {
	return board{version: 1, entries: map[string]entry{}}
}

// change takes new values by id, and removes those whose presences a list lacks. It reports whether a reader would see
// any of that.
func (b *board) change(values map[string][]byte, list List) bool {
	isListed := make(map[string]bool, len(list))
	for _, id := range list {
		isListed[id] = true
	}
	var removed []string
	for id := range b.entries {
		if !isListed[id] || string(values[id]) == null {
			delete(b.entries, id)
			removed = append(removed, id)
		}
	}
	hasChanged := len(removed) > 0
	for id, json := range values {
		if string(json) != null && string(json) != string(b.entries[id].json) {
			b.entries[id] = entry{json, b.version + 1}
			hasChanged = true
		}
	}
	if !hasChanged {
		return false
	}

	b.version++
	b.removed = removed
	if len(removed) > 0 {
		b.removedAt = b.version
	}
	b.newest, b.whole = nil, nil
	return true
}

// frameAfter returns what a reader lacks that has a version; 0 if it has none.
func (b *board) frameAfter(has uint64) *Frame {
	switch {
	case has > 0 && has == b.version-1:
		if b.newest == nil {
			b.newest = b.encode(has)
		}
		return b.newest
	case has == 0, has < b.removedAt: // the board has forgotten whom this reader must remove
		if b.whole == nil {
			b.whole = b.encode(0)
		}
		return b.whole
	}
	return b.encode(has)
}

func (b *board) encode(has uint64) *Frame {
	text := []byte{'{'}
	add := func(id string, json []byte) {
		if len(text) > 1 {
			text = append(text, ',')
		}
		text = append(text, '"')
		text = append(text, id...) // it has only letters and digits
		text = append(text, '"', ':')
		text = append(text, json...)
	}
	for id, e := range b.entries {
		if e.version > has {
			add(id, e.json)
		}
	}
	if has > 0 {
		for _, id := range b.removed {
			add(id, []byte(null))
		}
	}
	return &Frame{JSON: append(text, '}'), IsAll: has == 0}
}

// Frame is a change of what the presences of an entity show. Readers share it, so nobody may change it.
type Frame struct {
	JSON  []byte // an object of values by id, with null for one that has gone
	IsAll bool   // it replaces all that the reader has

	once     sync.Once
	rendered []byte
}

// Rendered returns what a function makes of the frame. It calls only that of the first reader.
func (f *Frame) Rendered(render func(*Frame) []byte) []byte {
	f.once.Do(func() { f.rendered = render(f) })
	return f.rendered
}

package kept

import "slices"

// A refusal may be a filter, which must never stop its app. So letters have bounds, beyond which they are only
// counted (I8). Each origin and type of command has its own room, so that junk crowds out no credit.

// Bounds of the letters in one vnode.
const (
	MaxLetters    = 256 << 10 // bytes of one origin and type
	maxAllLetters = 4 << 20   // bytes of all
	maxShelves    = 1024      // further origins and types share one count
)

// letters is the part of a [Book] for dead letters.
type letters struct {
	all     []*Item            // letters and counts, oldest first
	ofKey   map[string][]*Item // the letters whose keys have a state
	shelves map[shelfName]*shelf
	size    int // bytes of the letters
	held    int // their number
	counted uint64
	newest  *Item // nil if there is no letter
}

type shelfName struct{ origin, command string }

// shelf has the letters of one origin and type.
type shelf struct {
	bytes int
	count *Item // nil while all were kept
}

// HasRoomFor reports whether another letter of an origin and a type is kept.
func (b *Book) HasRoomFor(origin, command string) bool {
	s := b.shelves[shelfName{origin, command}]
	if s == nil {
		return b.size < maxAllLetters && len(b.shelves) < maxShelves
	}
	return b.size < maxAllLetters && s.bytes < MaxLetters
}

// AddLetter stores a letter for which there is room.
func (b *Book) AddLetter(x *Item, now When) {
	b.add(x, now)
	b.file(x)
}

// CountLetter counts a letter that is not kept. Of that, it needs only the hash, the origin, the type and the time.
func (b *Book) CountLetter(letter Item, now When) {
	name := shelfName{letter.Origin, letter.Type}
	if b.shelves[name] == nil && len(b.shelves) >= maxShelves {
		name = shelfName{}
	}
	s := b.shelfOf(name)
	if s.count == nil {
		x := &Item{ID: ID{Hash: letter.Hash}, Sort: Count, Origin: name.origin, Type: name.command, Since: letter.Since}
		b.AddLetter(x, now)
	}
	s.count.Count++
	b.counted++
	b.change(s.count, now)
}

func (b *Book) shelfOf(name shelfName) *shelf {
	if b.shelves[name] == nil {
		setIn(&b.shelves, name, new(shelf))
	}
	return b.shelves[name]
}

// file adds a letter or a count to the lists. After a rescale, a shelf may get several counts.
func (b *Book) file(x *Item) {
	b.all = append(b.all, x)
	s := b.shelfOf(shelfName{x.Origin, x.Type})
	if x.Sort == Count {
		s.count = x
		b.counted += x.Count
		return
	}
	s.bytes += x.size()
	b.size += x.size()
	b.held++
	b.newest = x
	if !x.Orphan {
		setIn(&b.ofKey, x.Key, append(b.ofKey[x.Key], x))
	}
}

// FollowsDeletions reports whether the book must hear of the keys that are deleted.
func (b *Book) FollowsDeletions() bool { return len(b.ofKey) > 0 }

// Deleted follows the deletion of a key. Erasing could not find that out later, since the key may be on disk.
func (b *Book) Deleted(key string, now When) {
	for _, x := range b.ofKey[key] {
		x.Orphan = true
		b.change(x, now)
	}
	delete(b.ofKey, key)
}

// Erase replaces the letters of keys without a state by counts. The function reports whether a key is known to
// have one again.
func (b *Book) Erase(exists func(key string) bool, vnodeHash uint64, now When) {
	var erased []Item
	b.endLetters(func(x *Item) bool {
		goes := x.Sort == Letter && x.Orphan && (!x.HasKey || !exists(x.Key))
		if goes {
			erased = append(erased, Item{ID: ID{Hash: vnodeHash}, Origin: x.Origin, Type: x.Type, Since: x.Since})
		}
		return goes
	}, now)
	for _, x := range erased {
		b.CountLetter(x, now)
	}
}

// PassLetters ends the letters that a function has taken.
func (b *Book) PassLetters(takes func(message string) bool, now When) {
	b.endLetters(func(x *Item) bool { return x.Sort == Letter && takes(x.Value) }, now)
}

// endLetters ends the letters and counts that a function selects.
func (b *Book) endLetters(selects func(*Item) bool, now When) {
	left := slices.DeleteFunc(b.all, func(x *Item) bool {
		if !selects(x) {
			return false
		}
		b.end(x, now)
		return true
	})
	b.letters = letters{}
	for _, x := range left {
		b.file(x)
	}
}

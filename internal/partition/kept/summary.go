package kept

import "maps"

// Summary says what a vnode keeps.
type Summary struct {
	Keys    int            // whose work waits
	Waiting int            // events and timers
	Bytes   map[string]int // of those, by origin
	Letters int
	Counted uint64 // letters that were not kept

	// Retries says that the vnode has yet to try some of the work since its start, which may have brought a fix.
	Retries bool

	// Examples, without their values. Their Sort is 0 if there is none.
	Failed, Refused Item
}

// Summary returns the summary, after which the book has no news.
func (b *Book) Summary() Summary {
	b.isNews = false
	return Summary{
		Keys: b.Keys(), Waiting: b.waiting, Bytes: maps.Clone(b.bytes), Letters: b.held, Counted: b.counted,
		Failed: exampleOf(b.failedItem()), Refused: exampleOf(b.newest),
	}
}

// HasNews reports whether the book has changed since its last summary. It is cheap enough for each batch.
func (b *Book) HasNews() bool { return b.isNews }

func exampleOf(x *Item) Item {
	if x == nil {
		return Item{}
	}
	return Item{
		ID: x.ID, Sort: x.Sort, Key: x.Key, HasKey: x.HasKey, Origin: x.Origin, Position: x.Position,
		At: x.At, Type: x.Type, Reason: x.Reason,
	}
}

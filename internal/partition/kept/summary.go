package kept

import "maps"

// Summary says what a vnode keeps.
type Summary struct {
	Keys    int            // whose work waits
	Waiting int            // events and timers
	Bytes   map[string]int // of those, by origin
	Letters int
	Counted uint64 // letters that were not kept

	// Examples, without their values. Their Sort is 0 if there is none.
	Failed, Refused Item
}

// News returns the summary, and false instead if the book has not changed since the last call.
func (b *Book) News() (Summary, bool) {
	if !b.isNews {
		return Summary{}, false
	}
	b.isNews = false
	return Summary{
		Keys: b.Keys(), Waiting: b.waiting, Bytes: maps.Clone(b.bytes), Letters: b.held, Counted: b.counted,
		Failed: exampleOf(b.failedItem()), Refused: exampleOf(b.newest),
	}, true
}

// HasNews reports whether News would return a summary. It is cheap enough for each batch.
func (b *Book) HasNews() bool { return b.isNews }

func exampleOf(x *Item) Item {
	if x == nil {
		return Item{}
	}
	return Item{
		ID: x.ID, Sort: x.Sort, Key: x.Key, HasKey: x.HasKey, Origin: x.Origin, Position: x.Position,
		At: x.At, Reason: x.Reason,
	}
}

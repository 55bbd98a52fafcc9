package kept

// Selection names items for an operator. Its zero fields select all.
type Selection struct {
	ID      ID
	Key     string // encoded
	HasKey  bool
	Origin  string
	Type    string
	Waiting bool  // only events and timers
	Letters bool  // only letters and counts
	Before  int64 // only what was kept before this time, in milliseconds since 1970

	// Below is a serial that no item reaches. An order to drop stays in the ledger until the next seal, and
	// must not end the work that fails meanwhile.
	Below uint64
}

// Has reports whether an item is selected. A sound timer is selected only by its id: it merely waits for the
// events of its key, and runs once these are gone.
func (s *Selection) Has(x *Item) bool {
	switch {
	case s.Below != 0 && x.Serial >= s.Below:
		return false
	case s.ID != ID{}:
		return x.ID == s.ID
	case x.Sort == Timer && x.Fault == Untried:
		return false
	}
	return s.Shows(x)
}

// Shows is Has for a list, which has the sound timers too.
func (s *Selection) Shows(x *Item) bool {
	return (s.ID == ID{} || x.ID == s.ID) &&
		(!s.HasKey || x.HasKey && x.Key == s.Key) &&
		(s.Origin == "" || x.Origin == s.Origin) &&
		(s.Type == "" || x.Type == s.Type) &&
		(!s.Waiting || x.Waits()) &&
		(!s.Letters || !x.Waits()) &&
		(s.Before == 0 || x.Since < s.Before)
}

package rows

// Verb says what a [Change] does. The numbers are stored.
type Verb uint8

// The verbs, one for each method of an [Edit] that changes rows.
const (
	Puts Verb = iota
	Appends
	Deletes
	Trims

	LastVerb = Trims
)

// Change is one change of a collection, in a form that can be stored. It names no page, so it stays valid while
// other collections of its entity change.
type Change struct {
	Verb       Verb
	Collection string
	Keys       KeyType
	Key, Value []byte
}

// Apply makes a change that an earlier edit of the same rows has made.
func (e *Edit) Apply(c *Change) {
	switch tree := e.Open(c.Collection, c.Keys); c.Verb {
	case Puts:
		e.Put(tree, c.Key, c.Value)
	case Appends:
		e.Append(tree, c.Value)
	case Deletes:
		e.Delete(tree, c.Key)
	case Trims:
		e.Trim(tree, c.Key)
	}
}

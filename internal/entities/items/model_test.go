package items

import (
	"cmp"
	"slices"
)

// model is a list as the picture describes it, with no thought for speed. It sorts after each change.
type model struct {
	entries []*entry
	ranks   int
}

type entry struct {
	name  string
	line  string // empty unless it is or was in one
	place Place
	at    int64
	rank  int // orders those of equal time
}

// Where an entry goes among those of its time.
const (
	first = -1
	last  = 1
)

func (m *model) put(e *entry, place Place, at int64, side int) {
	if !slices.Contains(m.entries, e) {
		m.entries = append(m.entries, e)
	}
	m.ranks++
	e.place, e.at, e.rank = place, at, side*m.ranks
	slices.SortFunc(m.entries, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.rank, b.rank))
	})
}

func (m *model) in(places ...Place) (found []*entry) {
	for _, e := range m.entries {
		if slices.Contains(places, e.place) {
			found = append(found, e)
		}
	}
	return found
}

func (m *model) lineOf(sender string) []*entry {
	return slices.DeleteFunc(m.in(Next, Stuck, Behind), func(e *entry) bool { return e.line != sender })
}

func (m *model) end(all ...*entry) {
	for _, e := range all {
		m.entries = slices.DeleteFunc(m.entries, func(other *entry) bool { return other == e })
		if rest := m.lineOf(e.line); len(rest) > 0 && rest[0].place == Behind {
			m.put(rest[0], Next, atOnce, first)
		}
	}
}

// postpone lets an entry rest, and makes the review due by its deadline.
func (m *model) postpone(e *entry, ticket, deadline int64) {
	m.put(e, Resting, firstResting+ticket, last)
	switch reviews := m.in(Review); {
	case len(reviews) == 0:
		m.put(&entry{name: "the review"}, Review, deadline, first)
	case deadline < reviews[0].at:
		m.put(reviews[0], Review, deadline, first)
	}
}

func (m *model) tend() {
	if len(m.in(Resting)) == 0 {
		m.end(m.in(Review)...)
	}
	if woken := m.in(Woken); len(woken) > 0 && len(m.in(Holder)) == 0 {
		m.put(woken[0], Woken, atOnce, first)
	}
}

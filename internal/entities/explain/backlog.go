package explain

import (
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Unfold adds the commands from the entity's [pending.Backlog] that [State.Explain] lists. The others
// are only counted. The function returns the first rows of a span, or none if it cannot read them.
func (s *State) Unfold(read func(rows.Span) []rows.Row) {
	for i, listed := 0, 0; i < len(s.Items) && listed < mostQueued; i++ {
		if x := s.Items[i]; x.IsStretch() {
			first := read(pending.ParseStretch(x.Body).Span())
			if len(first) == 0 {
				break // or they have run since the state was read
			}
			s.Items = slices.Replace(s.Items, i, i+1, x.Unfold(first)...)
		}
		if s.Items[i].From == pending.InQueue {
			listed++
		}
	}
	s.hold = holdIn(s.Items)
}

// commandsIn counts those of some queued items.
func commandsIn(queue []*pending.Item) (n int) {
	for _, x := range queue {
		n += x.Count()
	}
	return n
}

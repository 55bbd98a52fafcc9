package journal_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/journal"
)

func TestJournalImpliesFastReplies(t *testing.T) {
	t.Parallel()
	c := backend.Local("data")
	c.Journal = true
	if got, want := journal.ModeOf(c), (journal.Mode{Follows: true, Sources: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

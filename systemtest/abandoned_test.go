//go:build slow

package systemtest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// TestNameOfALostClientIsFree: once no place for names is left, the name of a client that was out of reach for long makes place for
// another. Other names stay. When the client comes back, it learns which event it lost, and the event does not count (I4, I8).
func TestNameOfALostClientIsFree(t *testing.T) {
	t.Parallel()
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		client := c.client()
		lost, err := client.Producer(t.Context(), "lost")
		if err != nil {
			t.Fatal(err)
		}
		send(t, lost, event{Key: "sealed", Add: 1})
		flush(t, lost)
		back := c.net.Isolate(client.Status().Member.Instance)
		send(t, lost, event{Key: "late", Add: 1})

		others := c.client()
		stays, err := others.Producer(t.Context(), "stays")
		if err != nil {
			t.Fatal(err)
		}
		quiet(5 * time.Minute)
		_, err = others.Producer(t.Context(), "new")
		wantError(t, "a third name after 5 minutes", err, sheaf.ErrNames)
		quiet(6 * time.Minute)
		if _, err = others.Producer(t.Context(), "new"); err != nil {
			t.Fatalf("a third name after 11 minutes: %v", err)
		}
		_, err = others.Producer(t.Context(), "newer")
		wantError(t, "a fourth name", err, sheaf.ErrNames)

		back()
		var fenced *sheaf.FencedError
		if err := lost.Flush(t.Context()); !errors.As(err, &fenced) || fenced.Count != 1 || fenced.Position != 2 {
			t.Errorf("flush of the client that came back: got %v, want that the event at position 2 is lost", err)
		}
		send(t, stays, event{Key: "stays", Add: 1})
		flush(t, stays)
		wantTallies(t, "all that was sealed", live(t, c.all[0]), map[string]int64{"sealed": 1, "stays": 1})
	}, func(c *virtualCluster) {
		for i := range c.configs {
			c.configs[i].Names = 2
		}
	})
}

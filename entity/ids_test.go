//go:build slow

package entity_test

import (
	"context"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// The account has no value, so its key goes after each command. All run in one virtual millisecond.
func TestCallsOfAnEntityWithoutAValueHaveTheirOwnIDs(t *testing.T) {
	const sales = 20
	for _, when := range []string{"in the first run", "after a step"} {
		t.Run(when, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				s := &service{behave: func(context.Context, string, int) (string, error) { return "paid", nil }}
				b.open(stepsApp(s, repertoire{"sell": func(t *entity.Turn, _ *Account, _ string) (string, error) {
					if when == "after a step" {
						_, _ = entity.AskStep(t, "prices", Balance{}).Stays().Wait()
					}
					return entity.CallStep(t, payment{"card"}).Stays().Wait()
				}}))
				for range sales {
					till, err := b.in.Producer(t.Context(), "till")
					must(t, err)
					_, err = sheaf.Ask[string](t.Context(), till, entity.Asking("a", act{Name: "sell"}))
					must(t, err)
					must(t, till.Close(t.Context()))
				}
				ids, _ := s.counts()
				want(t, "the different ids", ids, sales)
			})
		})
	}
}

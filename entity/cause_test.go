//go:build slow

package entity_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

func TestSourceThatWasForgottenGivesItsCallsNewIDs(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &service{behave: func(context.Context, string, int) (string, error) { return "paid", nil }}
		for range 3 {
			b.open(bank(s, entity.CallLimits{}))
			payroll, err := b.in.Resumable(t.Context(), "payroll")
			must(t, err)
			must(t, payroll.Send(t.Context(), 1, entity.Telling("ann", Wire{Memos: []string{"wage"}})))
			must(t, payroll.Close(t.Context()))
			pass(5 * time.Second)
			must(t, b.in.ForgetSource(t.Context(), "payroll"))
			b.crash()
		}
		ids, _ := s.counts()
		want(t, "the different ids", ids, 3)
	})
}

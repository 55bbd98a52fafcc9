//go:build slow

package entity_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

func TestPauseStaysAProblemInTheNextTermOfTheSameProcess(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(new(hosts).app(entity.CallLimits{}))
		operator{b}.pause(steer.AllTypes)
		pass(obeyTime)
		for range 3 {
			before := b.in.Status().Term
			operator{b}.amend(func(n *ledger.Record) error {
				n.Term = n.Seq
				return nil
			})
			pass(obeyTime)
			want(t, "there is a new term", b.in.Status().Term > before, true)
			wantIn(t, "the problems", b.problems(), "paused by the test")
		}
	})
}

package dispatch

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/merger"
)

// A held entity cannot tell a command for which it has lacked room from one that another has refused.
func TestOnlyATryEndsTheWaitForAFix(t *testing.T) {
	var lines brokenLines
	take := func(n pending.Notice) {
		n.Key, n.From, n.Waits = "Order/1", "Cart/1", "it is full"
		lines.take([]merger.Message[pending.Notice]{{Value: n}})
	}
	take(pending.Notice{Broken: true})
	take(pending.Notice{Untried: true})
	if lines.err() == nil {
		t.Error("a notice without a try has ended the wait")
	}
	take(pending.Notice{})
	if err := lines.err(); err != nil {
		t.Errorf("after a try that was only refused: %v", err)
	}
}

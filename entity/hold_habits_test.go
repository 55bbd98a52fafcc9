package entity_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// The method's own Wait unwinds it before it has joined its goroutine, which is still at work.
func TestGoroutineMayOutliveTheRunThatAWaitHasEnded(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *branch) {
		b.open(methodApp(func(t *entity.Turn) error {
			var all sync.WaitGroup
			var late error
			all.Go(func() {
				<-time.After(100 * time.Millisecond)
				late = addStock(t, 10)
			})
			early := t.Sleep(time.Second)
			all.Wait()
			return errors.Join(early, late)
		}))
		answer := b.peek("a", act{Name: "do"})
		pass(5 * time.Second)
		b.wantFate(fate{answer: "ok", stock: 10}, answer())
	})
}

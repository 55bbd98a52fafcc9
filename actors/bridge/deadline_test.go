//go:build slow

package bridge_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

func TestRequestEndsSoonAfterItsClientHasLeft(t *testing.T) {
	bubble(t, func(t *testing.T) {
		a, free := answering(), make(chan struct{})
		defer close(free)
		a.Update = func(*sheaf.Turn, *[]int, word) error {
			<-free
			return nil
		}
		here, there, _ := nodes(t)
		c := bridge.NewClient[word](there, afar(serving(t, here, a, bridge.Config{Asks: 1}).pid))
		for range 2 { // the second needs the room of the first
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := sheaf.AskOnce[int](ctx, c, sheaf.Once{ID: "x"}, word{"a", 1})
			cancel()
			wantError(t, "a request without an answer", err, context.DeadlineExceeded)
			<-time.After(6 * time.Second)
		}
	})
}

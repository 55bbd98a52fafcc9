//go:build slow

package bed_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// dice draws random numbers.
type dice struct {
	mu sync.Mutex // guards r
	r  *rand.Rand
}

func newDice(seed, stream uint64) *dice { return &dice{r: rand.New(rand.NewPCG(seed, stream))} }

// draw returns a number below n.
func (d *dice) draw(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.r.IntN(n)
}

// pause waits for up to a time.
func (d *dice) pause(ctx context.Context, most time.Duration) {
	select {
	case <-time.After(time.Duration(d.draw(int(most)))):
	case <-ctx.Done():
	}
}

// oneOf draws one of some values.
func oneOf[T any](d *dice, values ...T) T { return values[d.draw(len(values))] }

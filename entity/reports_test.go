package entity_test

import (
	"math"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// A method may compare the time with its deadline, and do nothing if that is still ahead.
func TestTimerIsNeverEarly(t *testing.T) {
	underBothRules(t, func(t *testing.T, b *branch, c constructor) {
		b.open(c.scripted(nil, entity.Applies[arm](), entity.Applies[ring]()))
		for _, d := range []time.Duration{time.Second / 3, 1500 * time.Microsecond, time.Second, math.MaxInt64} {
			b.do(entity.Telling("a", arm{d}))
			pass(2 * time.Second)
		}
		b.wantResults("a", "666.667µs, 500µs, 0s")
	})
}

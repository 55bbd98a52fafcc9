//go:build slow

package outages_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
)

const accounts = 1000

// call is one payment, with all its retries.
type call struct {
	began time.Time
	took  time.Duration
}

// calls are those of one trial.
type calls []call

// callers pays into random accounts at random times, through some members. The payments do not wait for each other.
func (c *cluster) callers(perSecond float64, through []*member) (stop func() calls) {
	var mu sync.Mutex // guards done
	var done calls
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(c.t.Context())
	random := rand.New(rand.NewPCG(c.random.Uint64(), 0))
	running.Go(func() {
		for ; ctx.Err() == nil; sleep(time.Duration(random.ExpFloat64() / perSecond * float64(time.Second))) {
			m, to := through[random.IntN(len(through))], fmt.Sprint(random.IntN(accounts))
			running.Go(func() {
				began := time.Now()
				c.pay(m, to)
				mu.Lock()
				defer mu.Unlock()
				done = append(done, call{began, time.Since(began)})
			})
		}
	})
	return func() calls {
		cancel()
		running.Wait()
		return done
	}
}

// pay repeats a payment until it has its answer.
func (c *cluster) pay(through *member, to string) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	once := sheaf.Once{ID: fmt.Sprint(c.requests.Add(1)), Keep: time.Minute}
	var err error
	for range 10 {
		if _, err = sheaf.AskOnce[int](ctx, through.instance, once, command{Account: to}); err == nil {
			c.answered.Add(1)
			return
		}
	}
	c.t.Errorf("a payment through %s: %v", through.id, err)
}

func (all calls) longest() time.Duration {
	return slices.MaxFunc(all, func(a, b call) int { return int(a.took - b.took) }).took
}

// quickAnswer is the longest that an answer of a healthy cluster takes.
const quickAnswer = 200 * time.Millisecond

// slowUntil returns when the last slow call has ended, counted from a time.
func (all calls) slowUntil(from time.Time) (last time.Duration) {
	for _, x := range all {
		if x.took > quickAnswer {
			last = max(last, x.began.Add(x.took).Sub(from))
		}
	}
	return last
}

package drill_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

const (
	askers = 2
	tills  = 12
)

// load asks tills for numbers through any member and the client. It repeats each question, with its
// id, until that has an answer.
type load struct {
	cluster *cluster
	askers  sync.WaitGroup
	cancel  context.CancelFunc // no further question begins

	mu      sync.Mutex         // guards the fields below
	numbers map[string][]int64 // the answers, by till
	count   int
	last    time.Time     // of the newest answer
	pause   time.Duration // longest time without an answer in this step
	longest time.Duration // and in all
}

func startLoad(c *cluster) *load {
	ctx, cancel := context.WithCancel(c.t.Context())
	l := &load{cluster: c, cancel: cancel, numbers: map[string][]int64{}}
	for asker := range askers {
		l.askers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				l.ask(fmt.Sprint(rand.IntN(tills)), fmt.Sprint(asker, "-", n))
				<-time.After(60 * time.Millisecond)
			}
		})
	}
	c.t.Cleanup(l.askers.Wait)
	return l
}

func (l *load) ask(till, id string) {
	t := l.cluster.t
	for end := time.Now().Add(patience); t.Context().Err() == nil; <-time.After(40 * time.Millisecond) {
		if time.Now().After(end) {
			t.Errorf("question %s has no answer after %v", id, patience)
			return
		}
		peers := slices.DeleteFunc(l.cluster.processes(), func(p *process) bool { return p.id == drill.View })
		if len(peers) == 0 {
			continue
		}
		number, err := peers[rand.IntN(len(peers))].take(till, id)
		if err == nil {
			l.note(till, number)
			return
		}
	}
}

func (l *load) note(till string, number int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count > 0 {
		l.pause = max(l.pause, time.Since(l.last))
		l.longest = max(l.longest, l.pause)
	}
	l.last = time.Now()
	l.count++
	l.numbers[till] = append(l.numbers[till], number)
}

func (l *load) answered() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count
}

// takeLongestPause returns the longest time without an answer since its last call.
func (l *load) takeLongestPause() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	pause := l.pause
	l.pause = 0
	return pause
}

// finish waits for the open questions. Afterwards the fields need no lock.
func (l *load) finish() {
	l.cancel()
	l.askers.Wait()
}

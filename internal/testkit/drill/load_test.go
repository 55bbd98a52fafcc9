package drill_test

import (
	"context"
	"fmt"
	"maps"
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
	cancel  context.CancelFunc // ends the askers

	mu      sync.Mutex         // guards the fields below
	numbers map[string][]int64 // the answers, by till
	open    map[string]string  // the tills of the questions without an answer, by id
	asked   int
}

// start lets the askers ask until halt.
func (l *load) start() {
	ctx, cancel := context.WithCancel(l.cluster.t.Context())
	l.cancel = cancel
	for range askers {
		l.askers.Go(func() {
			for ctx.Err() == nil {
				l.askNew(ctx)
				<-time.After(60 * time.Millisecond)
			}
		})
	}
	l.cluster.t.Cleanup(l.askers.Wait)
}

// halt ends the askers, whose last questions may stay open. Afterwards the fields need no lock.
func (l *load) halt() {
	l.cancel()
	l.askers.Wait()
}

// finish halts, and then gets the answers to the open questions.
func (l *load) finish() {
	l.halt()
	for id, till := range maps.Clone(l.open) {
		l.ask(l.cluster.t.Context(), till, id)
	}
}

// copyFrom takes the questions and answers of a load that has halted.
func (l *load) copyFrom(other *load) {
	l.asked = other.asked
	maps.Copy(l.open, other.open)
	for till, numbers := range other.numbers {
		l.numbers[till] = slices.Clone(numbers)
	}
}

func (l *load) askNew(ctx context.Context) {
	till := fmt.Sprint(rand.IntN(tills))
	l.mu.Lock()
	l.asked++
	id := fmt.Sprint("question-", l.asked)
	l.open[id] = till
	l.mu.Unlock()
	l.ask(ctx, till, id)
}

func (l *load) ask(ctx context.Context, till, id string) {
	for end := time.Now().Add(patience); ctx.Err() == nil; <-time.After(40 * time.Millisecond) {
		if time.Now().After(end) {
			l.cluster.t.Errorf("%s has no answer after %v", id, patience)
			return
		}
		peers := slices.DeleteFunc(l.cluster.processes(), func(p *process) bool { return p.id == drill.View })
		if len(peers) == 0 {
			continue
		}
		number, err := peers[rand.IntN(len(peers))].take(till, id)
		if err == nil {
			l.note(till, id, number)
			return
		}
	}
}

func (l *load) note(till, id string, number int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, id)
	l.numbers[till] = append(l.numbers[till], number)
}

func (l *load) answered() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.asked - len(l.open)
}

package local

import (
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/actors/api"
)

// dropShownFor is how long the status shows that messages were dropped, after the last one.
const dropShownFor = 10 * time.Minute

const takeMessages = "take the messages of actors"

// Drops counts the messages that bridges and inlets have lost, without a sender whom they could tell.
type Drops struct {
	log      *zap.Logger
	problems *Problems

	mu     sync.Mutex // guards the fields below
	count  uint64
	newest time.Time // of a drop; zero once the problem has ended
}

// Add counts a message.
func (d *Drops) Add(why error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.count++
	d.newest = time.Now()
	err := fmt.Errorf("messages were dropped, %d since the start; the last one by %w", d.count, why)
	if d.problems.Report(api.ProblemPipeline, takeMessages, err) {
		d.log.Error("dropped messages of actors", zap.Error(err))
	}
}

// Expire ends the problem if its time is up. It is called regularly.
func (d *Drops) Expire() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.newest.IsZero() && time.Since(d.newest) >= dropShownFor {
		d.newest = time.Time{}
		d.problems.Forget(takeMessages)
	}
}

// Describe adds the count to a status.
func (d *Drops) Describe(st *api.Status) {
	d.mu.Lock()
	defer d.mu.Unlock()
	st.Counts.Dropped = d.count
}

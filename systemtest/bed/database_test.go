package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
)

// applied is an output with a message for each event that was applied.
var applied = sheaf.NewOutput[event]("applied") //nolint:gochecknoglobals // as in a program

// database is the sink of the output, shared by all members. It stores the messages and their last position at once. Calls of former
// coordinators may still arrive.
type database struct {
	b    *bed
	down atomic.Bool
	mu   sync.Mutex // guards the fields below
	last sheaf.MessagePosition
	all  []event
}

var errDatabase = errors.New("the database fails")

// Resume implements [sheaf.Resumer].
func (d *database) Resume(ctx context.Context, _ string) (sheaf.MessagePosition, error) {
	if err := d.b.sinkFault(ctx); err != nil {
		return sheaf.MessagePosition{}, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last, nil
}

// Emit implements [sheaf.Sink].
func (d *database) Emit(ctx context.Context, m sheaf.Messages[event]) error {
	if d.down.Load() {
		return errLasting
	}
	early := d.b.sinkFault(ctx)
	if early != nil && d.b.draw(2) == 0 {
		return early // the others are stored, and the answer is an error
	}
	d.b.pause(context.Background(), time.Millisecond)
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.After != d.last {
		return fmt.Errorf("%w: it is at %v, and not at %v", errDatabase, d.last, m.After)
	}
	for _, x := range m.All {
		d.all = append(d.all, x.Value)
	}
	d.last = m.Last()
	d.b.count("messages", len(m.All))
	return early
}

// check checks that the messages are those of exactly the events in the states of a result, in the order in which each key got them (I13).
func (d *database) check(want map[string]state) error {
	got := map[string]state{}
	for _, e := range d.all {
		s := got[e.Key]
		if err := apply(nil, &s, event{Key: e.Key, N: e.N}); err != nil {
			return err
		}
		if got[e.Key] = s; e.Deletes {
			delete(got, e.Key)
		}
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("the messages make the states %v, and the last result has %v", got, want)
	}
	return nil
}

//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
)

// applied is an output with a message for each event that was applied.
var applied = sheaf.NewOutput[event]("applied") //nolint:gochecknoglobals // as in a program

// rejected is the output of the dead letters.
var rejected = sheaf.NewOutput[sheaf.DeadLetter[event]]("rejected") //nolint:gochecknoglobals // as in a program

// database is the sink of an output, shared by all members. It stores the messages and their last position at once. Calls of former
// coordinators may still arrive.
type database[M any] struct {
	w    *world
	down atomic.Bool
	lag  time.Duration // most time that a call takes, besides a millisecond
	mu   sync.Mutex    // guards the fields below
	last sheaf.MessagePosition
	all  []sheaf.Message[M]
}

var errDatabase = errors.New("the database fails")

// Resume implements [sheaf.Resumer].
func (d *database[M]) Resume(ctx context.Context, _ string) (sheaf.MessagePosition, error) {
	if err := d.w.sinkFault(ctx); err != nil {
		return sheaf.MessagePosition{}, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last, nil
}

// Emit implements [sheaf.Sink].
func (d *database[M]) Emit(ctx context.Context, m sheaf.Messages[M]) error {
	if d.down.Load() {
		return errLasting
	}
	early := d.w.sinkFault(ctx)
	if early != nil && d.w.draw(2) == 0 {
		return early // the others are stored, and the answer is an error
	}
	d.w.pause(context.Background(), time.Millisecond+d.lag)
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.After != d.last {
		return fmt.Errorf("%w: it is at %v, and not at %v", errDatabase, d.last, m.After)
	}
	d.all, d.last = append(d.all, m.All...), m.Last()
	d.w.count("messages", len(m.All))
	return early
}

// values returns the stored messages.
func (d *database[M]) values() (all []M) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range d.all {
		all = append(all, m.Value)
	}
	return all
}

// position returns the stored position.
func (d *database[M]) position() sheaf.MessagePosition {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

// hides reports whether it has messages after an epoch, although its position does not say so. A
// rollback can set that far back, and then only the advice of the next command tells of them.
func (d *database[M]) hides(after sheaf.Epoch) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	isLater := func(m sheaf.Message[M]) bool { return m.Position.Epoch > after }
	return d.last.Epoch <= after && slices.ContainsFunc(d.all, isLater)
}

// setBack deletes messages and sets the position, as an operator does.
func (d *database[M]) setBack(to sheaf.MessagePosition, deletes func(sheaf.MessagePosition) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all, d.last = slices.DeleteFunc(d.all, func(m sheaf.Message[M]) bool { return deletes(m.Position) }), to
}

// checkApplied checks that the messages are those of exactly the events in the states of a result, in the order in which each key got them (I13).
func checkApplied(all []event, want map[string]state) error {
	got := map[string]state{}
	for _, e := range all {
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

// checkRejected checks that the dead letters are those of exactly the refused events up to some cuts: one for a record that could not be
// decoded, and else one for each key.
func (o *oracle) checkRejected(all []sheaf.DeadLetter[event], cuts map[string]uint64) error {
	got, want := map[string]int{}, map[string]int{}
	for _, d := range all {
		if d.Event != nil {
			got[fmt.Sprint(d.Source, " ", d.Position, " ", *d.Event)]++
		} else {
			got[fmt.Sprint(d.Source, " ", d.Position, " ", string(d.Data))]++
		}
	}
	for name, cut := range cuts {
		for n := uint64(1); n <= cut; n++ {
			switch e := o.origins[name].event(n); {
			case e.undecodable() && !strings.HasPrefix(name, "r-"):
				want[fmt.Sprint(name, " ", n, " ", e.Key)]++
			case e.Refused:
				want[fmt.Sprint(name, " ", n, " ", e)] += len(slices.Compact(e.appendKeys(nil)))
			}
		}
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("the dead letters are %v, want %v", got, want)
	}
	return nil
}

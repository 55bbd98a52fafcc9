package readers_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/internal/rows/readers"
)

var lobby = readers.Name{Key: "Room/lobby", Collection: "Room.log"}

// owner has one log, all of which is in its root.
type owner struct {
	mu      sync.Mutex
	head    []byte
	changed chan struct{}
	reads   int
	lacks   int // rows that it gets only when it catches up
}

func (o *owner) append(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e := rows.Begin(lobby.Key, &o.head, nil)
	tree := e.Open(lobby.Collection, rows.LogKeys)
	for range n {
		e.Append(tree, nil)
	}
	o.head = *e.Commit()
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *owner) CatchUp(context.Context) error {
	o.append(o.lacks)
	return nil
}

func (o *owner) Rows(ctx context.Context, key string, r rows.Request, _ bool) (rows.Batch, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reads++
	b, _, err := r.Answer(key, o.head, nil)
	return b, errors.Join(err, ctx.Err())
}

func (o *owner) Watch(any) (wait func(context.Context), stop func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	changed := o.changed
	return func(ctx context.Context) {
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}, func() {}
}

func TestFollowersShareTheirReadsAndWaitForNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const followers, stalled, appends = 10_000, 1000, 40
		o := &owner{changed: make(chan struct{})}
		rs, resume := readers.New(o), make(chan struct{})
		var complete atomic.Int32
		for i := range followers {
			go func() {
				last := int64(0)
				for part, err := range rs.Follow(t.Context(), lobby, "") {
					if err != nil {
						return // the test has ended
					}
					for _, row := range part.Rows {
						if last++; rows.IntOf(row.Key) != last {
							t.Errorf("got row %d, want %d", rows.IntOf(row.Key), last)
						}
					}
					if last == appends {
						complete.Add(1)
					}
					if i < stalled {
						<-resume
					}
				}
			}()
		}
		for range appends {
			synctest.Wait()
			o.append(1)
			<-time.After(time.Second)
		}
		synctest.Wait()
		if n, shared := complete.Load(), o.reads-followers; n != followers-stalled || shared > 2*appends+1 {
			t.Errorf("%d followers have all rows, after %d further reads", n, shared)
		}
		close(resume)
		<-time.After(time.Second)
		if n := complete.Load(); n != followers {
			t.Errorf("in the end %d followers have all rows, want %d", n, followers)
		}
	})
}

func TestFormerOwnerCausesNoGap(t *testing.T) {
	o := &owner{changed: make(chan struct{}), lacks: 3}
	var got readers.Part
	var err error
	for got, err = range readers.New(o).Follow(t.Context(), lobby, "2-1") {
		break
	}
	if err != nil || len(got.Rows) != 1 {
		t.Errorf("got %d rows and %v, want the third row", len(got.Rows), err)
	}
}

//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// database is a sink that stores the sum of each result, and its position.
type database struct {
	mu   sync.Mutex // guards the fields below
	sums []int64
	at   sheaf.MessagePosition
	down error
}

func (d *database) with(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *database) Resume(context.Context, string) (at sheaf.MessagePosition, err error) {
	d.with(func() { at, err = d.at, d.down })
	return at, err
}

func (d *database) Emit(_ context.Context, m sheaf.Messages[total]) error {
	d.with(func() { d.sums, d.at = append(d.sums, m.All[0].Value.Sum), m.Last() })
	return nil
}

// TestSinkAheadOfItsStoreSkipsNothing (I13): the store is put back from an older copy, or is another one. It seals more epochs than the
// sink has. The problem stays until somebody follows its advice, and then the sink gets every new message.
func TestSinkAheadOfItsStoreSkipsNothing(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"an older copy", "an older copy and a restart", "an older copy while the sink is down", "another store"} {
		t.Run(how, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				sink, other := &database{}, newStore(t)
				run := func(s *store, sink *database, epochs int) *tallyInstance {
					in := s.open(small(), tallies(sink))
					sealEach(t, producer(t, in, "p"), epochs)
					return in
				}
				closeAll(t, run(s, sink, 2))
				if how == "another store" {
					closeAll(t, run(other, &database{}, 2))
				} else {
					other = contentOf(t, s.objects).store(t)
				}
				closeAll(t, run(s, sink, 3))
				if strings.HasSuffix(how, "down") {
					sink.down = errors.New("the database is down")
				}
				in := run(other, sink, 5)
				if strings.HasSuffix(how, "restart") {
					other.crash(in)
					in = run(other, sink, 0)
				}
				sink.with(func() { sink.down = nil })
				quiet(10 * time.Second)
				err := problemIn(t, in, []string{"pass messages"})
				ahead, is := errors.AsType[*sheaf.PositionError](err)
				if !is || strings.Contains(err.Error(), "drop-output") {
					t.Fatalf("got %v, want a PositionError that does not advise to drop messages", err)
				}
				sink.with(func() { sink.at, sink.sums = ahead.Known, nil })
				healthy(t, in)
				closeAll(t, in)
				if got, want := slices.Compact(sink.sums), []int64{3, 4, 5, 6, 7}; !slices.Equal(got, want) {
					t.Errorf("the sink got the sums %v, want %v", got, want)
				}
			})
		})
	}
}

package releasetest

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// The input of a [Connector] is the numbers from 1. These constants say how far each step had come at the crash.
const (
	midway    = 4  // were sealed and delivered before the others came
	Delivered = 5  // the sink has taken this many; only its own position tells of the last
	Sealed    = 8  // the store has this many
	Appended  = 10 // the input has this many
)

// Output is the name of the app's output. Sinks have to escape it.
const Output = "odd & even"

// Instance runs the app of a [Connector]. The key 0 keeps the even numbers, and the key 1 the odd numbers. Each update emits its
// number, and answers with the length of its list.
type Instance = sheaf.Instance[int, int, []int]

// Connector is a source and a sink, with the system that holds their data.
type Connector struct {
	Append func(n int)            // adds a number to the input
	Attach func(*Instance)        // makes a new source of the input, and attaches it
	Sink   func() sheaf.Sink[int] // makes a new sink
	Taken  func() []int           // returns what the sinks have written, in order
	Midway func(*Instance)        // optional; Write calls it once, when all numbers so far are sealed and delivered
}

// Write runs the app up to its crash, with a store in dir.
func (c Connector) Write(t *testing.T, dir string) {
	sink, failed := failAfter(Delivered, c.Sink())
	in := c.start(t, dir, sink)
	c.appendAll(1, midway)
	c.await(t, in, midway, midway)
	if c.Midway != nil {
		c.Midway(in)
	}
	c.appendAll(midway+1, Sealed)
	c.await(t, in, Sealed, Delivered)
	<-failed
	Crash(in)
	c.appendAll(Sealed+1, Appended)
}

// Continue opens the store in dir twice, with more input each time. The states and the sink must have every number once.
func (c Connector) Continue(t *testing.T, dir string) {
	if got := c.Taken(); len(got) != Delivered {
		t.Fatalf("before the start: the sink has %v, want %d numbers", got, Delivered)
	}
	for _, last := range []int{Appended + 2, Appended + 4} {
		in := c.start(t, dir, c.Sink())
		c.appendAll(last-1, last)
		c.await(t, in, last, last)
		Must(t, in.Close(t.Context()))
		if got := c.Taken(); !maps.EqualFunc(byKey(got), plainLoop(last), slices.Equal) {
			t.Fatalf("the sink has %v, want 1 to %d once, with the odd and the even numbers in order", got, last)
		}
	}
}

func (c Connector) appendAll(first, last int) {
	for n := first; n <= last; n++ {
		c.Append(n)
	}
}

func (c Connector) start(t *testing.T, dir string, sink sheaf.Sink[int]) *Instance {
	out := sheaf.NewOutput[int](Output)
	config := sheaf.Config{State: backend.Local(filepath.Join(dir, "store")), Epoch: 50 * time.Millisecond, Retain: 2}
	config.State.VnodeCapacity = 2
	in, err := sheaf.Open(t.Context(), config, sheaf.App[int, int, []int]{
		Name:  "lists",
		KeyOf: func(n int) int { return n % 2 },
		Update: func(t *sheaf.Turn, list *[]int, n int) error {
			*list = append(*list, n)
			out.Emit(t, n)
			sheaf.Answer(t, len(*list))
			return nil
		},
		Outputs: []sheaf.Outlet{out.To(sink)},
	})
	Must(t, err)
	t.Cleanup(func() { Crash(in) })
	c.Attach(in)
	return in
}

// await waits until the sealed states are those of a plain loop up to last, and the sink has taken a count of numbers.
func (c Connector) await(t *testing.T, in *Instance, last, taken int) {
	t.Helper()
	want := plainLoop(last)
	for end := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		got := map[int][]int{}
		for key := range want {
			list, _, _, err := in.GetSealed(t.Context(), key)
			Must(t, err)
			got[key] = list
		}
		if maps.EqualFunc(got, want, slices.Equal) && len(c.Taken()) == taken {
			return
		}
		if len(got[0])+len(got[1]) > last || time.Now().After(end) {
			t.Fatalf("states: got %v, want %v\nsink: got %v, want %d numbers\nproblems: %v", got, want, c.Taken(), taken, in.Status().Problems)
		}
	}
}

// plainLoop returns the states after the numbers from 1 to last.
func plainLoop(last int) map[int][]int {
	var all []int
	for n := 1; n <= last; n++ {
		all = append(all, n)
	}
	return byKey(all)
}

func byKey(numbers []int) map[int][]int {
	lists := map[int][]int{}
	for _, n := range numbers {
		lists[n%2] = append(lists[n%2], n)
	}
	return lists
}

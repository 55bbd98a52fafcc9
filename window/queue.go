package window

import "github.com/sheaf-go/sheaf/internal/partition/step"

// queue holds the events and the wake-up of a key that wait for their times.
type queue[W any] struct {
	Events []queued[W]  `cbor:"e"` // a heap: sources of a backfill may be hours apart
	Pushed uint64       `cbor:"p"` // events since it was last empty
	Wake   int64        `cbor:"w"` // of the inner turns; 0 for none
	Absent step.Absence `cbor:"a"` // for these, the key does not exist
}

// queued is an event that waits for its time.
type queued[W any] struct {
	At       int64  `cbor:"t"`
	Arrival  uint64 `cbor:"n"`
	Origin   string `cbor:"o"`
	Position uint64 `cbor:"p"`
	Event    W      `cbor:"e"`
}

func (q *queue[W]) less(i, j int) bool {
	a, b := &q.Events[i], &q.Events[j]
	return a.At < b.At || a.At == b.At && a.Arrival < b.Arrival
}

func (q *queue[W]) push(e queued[W]) {
	e.Arrival = q.Pushed
	q.Events, q.Pushed = append(q.Events, e), q.Pushed+1
	for i := len(q.Events) - 1; i > 0 && q.less(i, (i-1)/2); i = (i - 1) / 2 {
		q.Events[i], q.Events[(i-1)/2] = q.Events[(i-1)/2], q.Events[i]
	}
}

// pop removes the earliest event.
func (q *queue[W]) pop() queued[W] {
	first, n := q.Events[0], len(q.Events)-1
	q.Events[0], q.Events[n] = q.Events[n], queued[W]{}
	if q.Events = q.Events[:n]; n == 0 {
		q.Events, q.Pushed = nil, 0
	}
	for i, child := 0, 1; child < n; i, child = child, 2*child+1 {
		if child+1 < n && q.less(child+1, child) {
			child++
		}
		if !q.less(child, i) {
			break
		}
		q.Events[i], q.Events[child] = q.Events[child], q.Events[i]
	}
	return first
}

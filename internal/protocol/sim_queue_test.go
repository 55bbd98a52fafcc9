package protocol_test

import "time"

// pendingCall is a future call. A call to a process waits while that is paused, and is dropped if it has crashed. A call without
// a process always happens, like a request on its way to the store. A call to an instance goes to the process that has its id by
// then.
type pendingCall struct {
	p    *process
	call func()
	at   time.Duration // earliest time

	from *process // sender, if that is another process
	to   string
	tell func(*process) // instead of call, with to
}

// queue holds pending calls, oldest first, except those that had to wait.
type queue struct {
	calls []pendingCall
	head  int // index of the first pending call
}

func (q *queue) len() int { return len(q.calls) - q.head }

func (q *queue) put(c pendingCall) { q.calls = append(q.calls, c) }

// take removes the i-th oldest call. The oldest takes its place.
func (q *queue) take(i int) pendingCall {
	i += q.head
	c := q.calls[i]
	q.calls[i] = q.calls[q.head]
	q.calls[q.head] = pendingCall{}
	if q.head++; q.head == 256 {
		n := copy(q.calls, q.calls[q.head:])
		clear(q.calls[n:])
		q.calls, q.head = q.calls[:n], 0
	}
	return c
}

// hurry lets every call happen now.
func (q *queue) hurry() {
	for i := range q.calls {
		q.calls[i].at = 0
	}
}

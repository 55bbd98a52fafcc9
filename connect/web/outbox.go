package web

import (
	"context"
	"sync"
)

// outbox holds one text: the events that wait for a client, which one write takes together. Only one
// goroutine adds to it, and waits once the text has fullOutbox bytes.
type outbox chan []byte

const fullOutbox = 16 << 10

// add may drop the event if the context has ended.
func (o outbox) add(ctx context.Context, event []byte) {
	select {
	case waiting := <-o:
		if len(waiting) < fullOutbox {
			o <- append(waiting, event...)
			return
		}
		o <- waiting
	default:
	}
	select {
	case o <- event:
	case <-ctx.Done():
	}
}

// sendInBatches sends what a function adds to an outbox, until the function returns or the client has
// gone. The function runs in a goroutine of its own, and must return once the stream's context has ended.
func (s *stream) sendInBatches(fill func(outbox)) {
	var filling sync.WaitGroup
	defer filling.Wait()
	defer s.end(nil)

	out := make(outbox, 1)
	filling.Go(func() {
		defer close(out)
		fill(out)
	})

	// A comment sends the headers, although there may be no event for long.
	if !s.send([]byte(openComment)) {
		return
	}
	for text := range out {
		if !s.send(text) {
			return
		}
	}
}

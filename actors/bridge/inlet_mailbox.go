package bridge

import (
	"sync"

	"github.com/asynkron/protoactor-go/actor"
)

// inletMailbox is the default mailbox of an inlet. It gathers what [Put] sends, so that the actor takes
// many numbers in one turn. Only the demanded numbers are sent, and that bounds it.
type inletMailbox struct {
	actor.Mailbox

	mu      sync.Mutex // guards waiting
	waiting []numbered
	spare   []numbered // memory for the next waiting; only the actor uses it
}

func newInletMailbox() actor.Mailbox { return &inletMailbox{Mailbox: actor.Unbounded()()} }

// arrivals tells an inlet that numbers wait in its mailbox.
type arrivals struct{ box *inletMailbox }

// PostUserMessage implements [actor.Mailbox].
func (b *inletMailbox) PostUserMessage(message any) {
	m, isNumbered := message.(numbered)
	if !isNumbered {
		b.Mailbox.PostUserMessage(message)
	}

	b.mu.Lock()
	if isNumbered {
		b.waiting = append(b.waiting, m)
	}
	waiting := len(b.waiting)
	b.mu.Unlock()

	// The first number wakes the actor. So does each wakeUp, since a middleware may lose a message.
	if _, wakes := message.(wakeUp); isNumbered && waiting == 1 || wakes && waiting > 0 {
		b.Mailbox.PostUserMessage(arrivals{b})
	}
}

// drain passes on the numbers that wait.
func (b *inletMailbox) drain(take func(numbered)) {
	b.mu.Lock()
	all := b.waiting
	b.waiting = b.spare
	b.spare = nil
	b.mu.Unlock()

	for _, m := range all {
		take(m)
	}
	clear(all)
	b.spare = all[:0]
}

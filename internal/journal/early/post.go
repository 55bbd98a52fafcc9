package early

import (
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/internal/journal/notes"
)

// Post carries the early copies of one instance. The zero value is ready, and safe for concurrent use.
type Post struct {
	EpochsFollow bool // soon after each note, so a view needs no further ones

	calls atomic.Value // an Offer; each package of a program would compile an atomic.Pointer
	views atomic.Int64
	rank  atomic.Uint64

	mu   sync.Mutex // guards the fields below, and keeps deliveries in order
	open notes.Attempt
	held []func() // vnodes send no more once they have reached a share of their bound (I8)
}

// Offer gets the encoded notices of a note, before any capture has them. It reports whether their
// calls will begin without an epoch. It must not wait, nor keep the bytes.
type Offer func(notices [][]byte) bool

// Send delivers copies of commands. They wait while an attempt is open, since that may have captured
// the sender before its turn, and would capture the receiver after its own.
func (p *Post) Send(deliver func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open != (notes.Attempt{}) {
		p.held = append(p.held, deliver)
		return
	}
	deliver()
}

// SetAttempt names the open attempt, or none, before any vnode knows of it. So a new attempt has the
// turns that have sent the waiting copies.
func (p *Post) SetAttempt(a notes.Attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a == p.open {
		return
	}
	for _, deliver := range p.held {
		deliver()
	}
	p.open = a
	p.held = nil
}

// NextRank returns the rank of a turn that a copy causes: it is above that of the sender's turn.
func (p *Post) NextRank() uint64 { return p.rank.Add(1) }

// TakeCalls names the function that gets the notices of calls.
func (p *Post) TakeCalls(offer Offer) { p.calls.Store(offer) }

// OfferCalls passes notices to that function, if there is one yet.
func (p *Post) OfferCalls(notices [][]byte) bool {
	offer, taken := p.calls.Load().(Offer)
	return taken && offer(notices)
}

// AddView says that the instance has a view, until remove is called. The post may be nil.
func (p *Post) AddView() (remove func()) {
	if p == nil {
		return func() {}
	}
	p.views.Add(1)
	return func() { p.views.Add(-1) }
}

// HasView reports whether epochs are still needed at once, since a view sees nothing else.
func (p *Post) HasView() bool { return !p.EpochsFollow && p.views.Load() > 0 }

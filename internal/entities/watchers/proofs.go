package watchers

import (
	"context"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/idleclock"
)

// A member that was cut off and replaced may still own an entity as far as it knows, or hear so from
// another that is cut off with it. Only a proof from the store tells it otherwise.

const (
	// proofTime is how long a proof serves all feeds.
	proofTime = 12 * time.Second
	// usedProof is the age up to which a proof that the coordinator has anyway is taken. It searches the
	// ledger at least every ten seconds, for the records of an operator. So watchers cause no request.
	usedProof = proofTime - time.Second
	// proofPatience is how long the feeds stay idle without a proof.
	proofPatience = 2 * time.Second
	// mostProofs run at once, so that one which hangs holds up no other.
	mostProofs = 2
)

// proofs lets the feeds of an instance share theirs.
type proofs struct {
	owners  Owners
	clock   *idleclock.Clock
	running chan struct{} // holds a value for each proof that runs; further ones wait

	mu       sync.Mutex // guards the fields below
	provenAt time.Time  // this member knows the owner of all that was answered by then
	begun    int        // numbers the fresh proofs
	proven   int        // the highest of these that has succeeded
}

func newProofs(owners Owners, clock *idleclock.Clock) *proofs {
	return &proofs{owners: owners, clock: clock, running: make(chan struct{}, mostProofs)}
}

// prove makes sure that this member has not missed a new owner: just now if the proof must be fresh,
// or else not for long.
func (p *proofs) prove(ctx context.Context, fresh bool) error {
	p.mu.Lock()
	earlier := p.begun // these may have missed what was answered a moment ago
	p.mu.Unlock()
	isServed := func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.proven > earlier || !fresh && time.Since(p.provenAt) < proofTime
	}
	if isServed() {
		return nil
	}

	select {
	case p.running <- struct{}{}:
		defer func() { <-p.running }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if isServed() { // by a feed that has woken together with this one
		return nil
	}
	return p.ask(ctx, fresh)
}

func (p *proofs) ask(ctx context.Context, fresh bool) error {
	age, number := usedProof, 0
	if fresh {
		age = 0
		number = p.begin()
	}
	at, err := p.owners.CatchUpWithin(ctx, age)
	if err != nil {
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.proven = max(p.proven, number)
	if at.After(p.provenAt) {
		p.provenAt = at
	}
	return nil
}

func (p *proofs) begin() (number int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.begun++
	return p.begun
}

// keep renews the proof for idle feeds, until the context ends. It calls doubt after each failure.
func (p *proofs) keep(ctx context.Context, doubt func()) {
	// The first read of the first feed brings a proof.
	for pause := proofTime; backoff.Pause(ctx, pause) == nil; {
		p.clock.Wait(ctx) // no owner changes in the time that a test skips
		brief, cancel := context.WithTimeout(ctx, proofPatience)
		err := p.prove(brief, false)
		cancel()
		if err != nil {
			doubt()
			pause = retryAfter
			continue
		}

		p.mu.Lock()
		pause = proofTime - time.Since(p.provenAt)
		p.mu.Unlock()
	}
}

package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

const (
	// LookEvery is the time between two looks of a holder. An idle month of them costs 35 cents on S3.
	LookEvery = 3 * time.Second
	// Term is how long a look or a win counts.
	Term = 9 * time.Second
	// Wait is how long a newcomer listens at least. It exceeds Term by what two clocks may differ in pace.
	Wait = listens * listenEvery

	// A newcomer counts only its reads that succeed, so a bucket that stalls for both takes nobody's lease.
	listens     = 20
	listenEvery = 500 * time.Millisecond

	// patientListens is for a newcomer that has been turned away. That holder probably closes next, which
	// may take a minute, and its last replies would be lost to an earlier start.
	patientListens = 7 * listens
)

// HeldError says that another process holds the lease, and lives.
type HeldError struct{ Host string }

func (e *HeldError) Error() string { return fmt.Sprintf("%q holds the lease", e.Host) }

// Config describes a [Party]. Its functions but the first may be nil.
type Config struct {
	// Objects returns the present handle of the place.
	Objects func() backend.Objects
	// Home names a store that fences its processes by itself; empty for none. Of two parties with the same
	// home, the later one need not wait.
	Home string

	// Called is told of each newcomer that the holder has turned away.
	Called func(host string)
	// Stands reports whether the holder still wants the lease, when a newcomer has called.
	Stands func(context.Context) bool
	// Behind reports whether the holder has answers that the place lacks. A look then counts only with a
	// write: a holder that can only read could not turn a newcomer away, and would lose ever more to it.
	Behind func() bool
}

// Party is one process at one place. One goroutine at a time may use it.
type Party struct {
	cfg        Config
	own        entry
	entries    entries
	now        func() instant
	wasRefused bool // a holder that lives has turned it away, and it has not held the lease since
	hasOusted  bool // it has outwaited a silent holder, and has not held the lease since
}

// NewParty returns a party that has made no request yet.
func NewParty(cfg Config) *Party {
	own := entry{ID: uuid.NewString(), Host: thisHost(), Home: cfg.Home}
	return &Party{cfg: cfg, own: own, entries: entries{objects: cfg.Objects}, now: readClocks}
}

func thisHost() string {
	name, _ := os.Hostname() // it is only for people
	return fmt.Sprintf("process %d on %s", os.Getpid(), name)
}

// Describe shortens what an object says of a host, since anybody may have written that.
func Describe(host string) string { return fmt.Sprintf("%.200s", cmp.Or(host, "an unknown host")) }

// Try says how a party tries to get the lease.
type Try struct {
	// AsStranger lets it wait even for a holder of its own home.
	AsStranger bool
	// Waits is told for whom it begins to listen. It may be nil.
	Waits func(host string)
}

// Take tries once to get the lease. If its holder lives, the error is a [*HeldError].
func (p *Party) Take(ctx context.Context, try Try) (*Held, error) {
	for {
		number, last, err := p.awaitEnd(ctx, try)
		if err != nil {
			return nil, err
		}

		// If only the answer to the create is lost, the next try finds its own entry, and nobody to oust.
		p.hasOusted = p.hasOusted || number > 0 && !p.isOver(last, try)

		// The lease counts from before the create, since a newcomer may call as soon as that has arrived.
		began := p.now()
		won, err := p.entries.win(ctx, number+1, p.own)
		if err != nil {
			return nil, err
		}
		if !won {
			continue // another party was quicker, and must be called in its turn
		}

		p.wasRefused = false
		held := newHeld(p, number+1, began)
		held.FollowsComplete = last.Complete
		held.HasOusted = p.hasOusted
		p.hasOusted = false
		return held, nil
	}
}

// Probe returns the error that Take would, and leaves the lease alone.
func (p *Party) Probe(ctx context.Context, try Try) error {
	_, _, err := p.awaitEnd(ctx, try)
	return err
}

// IsNew reports whether the place has no entry.
func (p *Party) IsNew(ctx context.Context) (bool, error) {
	all, err := p.entries.numbers(ctx)
	return len(all) == 0, err
}

// IsAtHome reports whether a try need not wait for a process with a home.
func (p *Party) IsAtHome(home string, try Try) bool {
	return home != "" && home == p.own.Home && !try.AsStranger
}

// isOver reports whether an entry shows without a call that no lease of another process rests on it.
func (p *Party) isOver(e entry, try Try) bool {
	return e.Closed || e.ID == p.own.ID || p.IsAtHome(e.Home, try)
}

// awaitEnd returns the highest entry once no lease rests on it.
func (p *Party) awaitEnd(ctx context.Context, try Try) (uint64, entry, error) {
	called, e, err := p.entries.highest(ctx)
	if err != nil || called == 0 || p.isOver(e, try) {
		return called, e, err
	}
	if try.Waits != nil {
		try.Waits(Describe(e.Host))
	}

	// The call of another newcomer serves as well. A second write could only undo a close.
	if e.Caller == "" {
		e.Caller = p.own.Host
		if err := p.entries.put(ctx, keyOf(called), e); err != nil {
			return 0, entry{}, err
		}
	}
	isGone, err := p.listen(ctx, called, e.Host)
	if err != nil {
		return 0, entry{}, err
	}

	// An entry that was gone and is back has been created again, and so has not had its whole wait.
	// A higher one may be a late request of this party, or of the last process at its home.
	number, e, err := p.entries.highest(ctx)
	if err != nil || number == called && !isGone || p.isOver(e, try) {
		return number, e, err
	}
	p.wasRefused = true
	return 0, entry{}, &HeldError{Host: Describe(e.Host)}
}

// listen follows a call. It returns once that entry is closed or gone, or its lease has run out.
func (p *Party) listen(ctx context.Context, number uint64, host string) (isGone bool, _ error) {
	reads := listens
	if p.wasRefused {
		reads = patientListens
	}
	for range reads {
		if err := backoff.Pause(ctx, listenEvery); err != nil {
			return false, fmt.Errorf("wait %v for a sign of %q: allow more time: %w", Wait, Describe(host), err)
		}
		e, err := p.entries.read(ctx, number)
		if errors.Is(err, backend.ErrNotFound) {
			return true, nil
		}
		if err != nil || e.Closed {
			return false, err
		}
	}
	return false, nil
}

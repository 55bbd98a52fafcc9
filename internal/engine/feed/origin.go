package feed

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// Origin is the store of the app that has a feed.
type Origin struct {
	Objects backend.Objects
	Close   func() error
	Running Await // of an instance of that app in this process, which saves the search for new records; nil if there is none
}

// originLedger follows the ledger of an origin, as long as that is of one store. It knows only durable records: a
// reader must not act on one that a power loss could take back.
type originLedger struct {
	stored *ledger.Ledger
	origin Origin
	newest *ledger.Record
	looked time.Time // the store had no later record at this time
}

// open reads the origin anew.
func (o Origin) open(ctx context.Context) (*originLedger, error) {
	began := time.Now()
	l, _, err := ledger.OpenReader(ctx, o.Objects)
	if err != nil {
		return nil, err
	}
	newest, err := l.NewestDurable(ctx, nil)
	return &originLedger{l, o, newest, began}, err
}

// errReplaced stands for a [backend.ReplacedError], which would end the reading instance as if its own store were meant.
var errReplaced = errors.New("the store of the other app was rolled back, restored or replaced, and is opened again")

// search looks for a newer record.
func (l *originLedger) search(ctx context.Context) error {
	began := time.Now()
	rec, err := l.stored.NewestDurable(ctx, l.newest)
	if _, replaced := errors.AsType[*backend.ReplacedError](err); replaced {
		return errReplaced
	}
	if err == nil {
		l.newest = rec
		l.looked = began
	}
	return err
}

// checkEvery is the time without a new record after which the origin is read anew. A store that was emptied or begun anew is silent too.
const checkEvery = 5 * time.Second

// lookEvery is the longest time between two looks for a newer record.
const lookEvery = 500 * time.Millisecond

// awaitNext waits for a newer record. It calls foundNone after each look in vain.
func (l *originLedger) awaitNext(ctx context.Context, foundNone func() error) error {
	known := l.newest
	for l.origin.Running != nil && l.askRunning(ctx) {
		if l.newest.Seq > known.Seq {
			return nil
		}
		idleclock.Of(ctx).Wait(ctx) // first, since news for the dealer would end each standby of a test
		if err := foundNone(); err != nil {
			return err
		}
	}
	for pauses, checked := (backoff.Backoff{First: 10 * time.Millisecond, Most: lookEvery}), time.Now(); ; {
		idleclock.Of(ctx).Wait(ctx)
		if err := l.search(ctx); err != nil || l.newest.Seq > known.Seq {
			return err
		}
		if time.Since(checked) > checkEvery {
			now, err := l.origin.open(ctx)
			if err != nil {
				return err
			}
			if checked = time.Now(); now.newest.Identity.Store != known.Identity.Store || now.newest.Seq < known.Seq {
				return errReplaced
			}
		}
		if err := foundNone(); err != nil {
			return err
		}
		if err := pauses.Wait(ctx); err != nil {
			return err
		}
	}
}

// askRunning waits a while for a newer record of the instance in this process, which costs no request. It returns
// false if that instance or ctx has ended.
func (l *originLedger) askRunning(ctx context.Context) bool {
	began := time.Now()
	soon, cancel := context.WithTimeout(ctx, lookEvery)
	defer cancel()
	known := l.newest.Seq
	switch rec, err := l.origin.Running(soon, func(rec *ledger.Record) bool { return rec.Seq > known }); {
	case err == nil:
		l.newest = rec
		l.looked = began
	case soon.Err() != nil && ctx.Err() == nil:
		l.looked = began.Add(lookEvery)
	default:
		return false
	}
	return true
}

//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// cardBank is the outside world of a [mall]. It repeats its first response for an id, also after a void. It takes a
// void before its charge, and loses requests and responses. It does not go back with the store.
type cardBank struct {
	m *mall

	mu       sync.Mutex // guards the fields below, and all that they lead to
	charges  map[string]*bankCharge
	sprees   map[string][]*bankSpree // by buyer, in their order
	current  map[string]*bankSpree   // by buyer
	declined map[string]int          // by item: so many ids
	failed   map[string]bool         // by buyer: its method has returned an error
	shifted  map[string]bool         // by buyer: see isShiftedByLoop
	undoings []*bankUndoing
	restored time.Time // zero before the restore
}

// bankCharge is what the bank has under an id.
type bankCharge struct {
	cardCharge
	id             string
	spree          *bankSpree // the newest that has used it
	refusal        error      // the first response; nil if that is a success
	used           time.Time  // last
	voided         time.Time  // last; zero if it never was
	followsFailure bool       // its buyer's method had failed before, so a saga may have been in a later try
	wasSeen        bool       // a method has got its success
}

func (c *bankCharge) stands() bool { return c.refusal == nil && c.voided.IsZero() }

type bankSpree struct {
	token   string
	wave    int
	began   time.Time
	clock   int64 // of the keys, which its first turn cannot have been ahead of
	greeter *process
	isLost  bool       // the restored store lacks it
	resumes bool       // it holds its buyer in the restored store
	repeat  *bankSpree // the one that has taken its place after the restore; nil if none has
}

// bankUndoing is the time of a void, from its first attempt to its first response.
type bankUndoing struct {
	spree        string
	move         int
	id           string
	began, ended time.Time
}

const bankSecret = "s3cr3t"

var (
	errCardDeclined = errors.New("the card is declined") // the app does not list it
	errCardVoided   = errors.New("the charge was voided in advance")
	errLineBroken   = errors.New("connection reset")
)

// bankError returns an error as net/http would.
func bankError(cause error) error {
	return &url.Error{Op: "Post", URL: "https://bank.invalid/charges?key=" + bankSecret, Err: cause}
}

// bankLine leads from one process to the bank.
type bankLine struct {
	*cardBank
	p *process
}

// serve passes a request to the bank, unless that or its response is lost. The function runs under the lock.
func (l bankLine) serve(ctx context.Context, do func() error) error {
	const losesRequest, losesResponse, hangsBefore, hangsAfter, outcomes = 0, 1, 2, 3, 14
	trouble := l.m.draw(outcomes)
	l.m.pause(ctx, 100*time.Millisecond)

	var refusal error
	l.mu.Lock()
	arrives := trouble != losesRequest && trouble != hangsBefore && l.isUp(ctx)
	if arrives {
		refusal = do()
	}
	l.mu.Unlock()

	l.m.pause(ctx, 100*time.Millisecond)
	switch {
	case trouble == hangsBefore, trouble == hangsAfter:
		<-ctx.Done()
		return bankError(ctx.Err())
	case !arrives, trouble == losesResponse:
		l.m.count("lost messages of the bank", 1)
		return bankError(errLineBroken)
	case refusal != nil:
		return entity.Final(bankError(refusal))
	}
	return nil
}

func (l bankLine) isUp(ctx context.Context) bool { return ctx.Err() == nil && l.p.ctx.Err() == nil }

func (l bankLine) greet(ctx context.Context, _ string, g greeting) (none struct{}, _ error) {
	clock := l.m.keyClock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isUp(ctx) {
		return none, errLineBroken
	}
	if l.spreeOf(g.Buyer, g.Spree) == nil {
		wave := int(l.m.wave.Load())
		l.begin(g.Buyer, &bankSpree{token: g.Spree, wave: wave, began: time.Now(), clock: clock, greeter: l.p})
	}
	return none, nil
}

func (l bankLine) charge(ctx context.Context, id string, c cardCharge) (string, error) {
	return id, l.serve(ctx, func() error {
		x := l.use(id, c, "charge")
		if x == nil {
			x = l.open(id, c)
			x.refusal = l.decide(c)
		}
		l.checkVoided(x)
		if x.refusal != nil {
			return fmt.Errorf("charge %s: %w", id, x.refusal)
		}
		return nil
	})
}

func (l bankLine) void(ctx context.Context, _ string, v cardVoid) (none struct{}, _ error) {
	u := l.beginUndoing(v)
	err := l.serve(ctx, func() error {
		x := l.use(v.ID, v.Charge, "void")
		if x == nil {
			l.m.count("voids in advance", 1)
			x = l.open(v.ID, v.Charge)
			x.refusal = errCardVoided
		}
		x.voided = time.Now()
		return nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && u.ended.IsZero() {
		u.ended = time.Now()
	}
	return none, err
}

func (b *cardBank) beginUndoing(v cardVoid) *bankUndoing {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, u := range b.undoings {
		if u.id == v.ID && !b.isBeforeRestore(u.began) {
			return u
		}
	}
	u := &bankUndoing{move: v.Charge.Move, id: v.ID, began: time.Now()}
	if s := b.current[v.Charge.Buyer]; s != nil {
		u.spree = s.token
	}
	b.undoings = append(b.undoings, u)
	return u
}

func (b *cardBank) noteSeen(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.charges[id].wasSeen = true
}

func (b *cardBank) noteFailure(buyer string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failed[buyer] = true
}

// The remaining methods need the lock.

func (b *cardBank) isBeforeRestore(at time.Time) bool { return at.Before(b.restored) }

func (b *cardBank) spreeOf(buyer, token string) *bankSpree {
	all := b.sprees[buyer]
	if i := slices.IndexFunc(all, func(s *bankSpree) bool { return s.token == token }); i >= 0 {
		return all[i]
	}
	return nil
}

// begin adds a spree. It takes the place of the first lost one that has no repeat yet.
func (b *cardBank) begin(buyer string, s *bankSpree) {
	b.m.tracef("BANK %s begins %s, at the clock %d", buyer, s.token, s.clock)
	for _, lost := range b.sprees[buyer] {
		if lost.isLost && lost.repeat == nil {
			b.m.count("lost sprees that come again", 1)
			lost.repeat = s
			break
		}
	}
	b.sprees[buyer] = append(b.sprees[buyer], s)
	b.current[buyer] = s
}

func (b *cardBank) open(id string, c cardCharge) *bankCharge {
	b.charges[id] = &bankCharge{
		cardCharge: c, id: id, spree: b.current[c.Buyer], used: time.Now(), followsFailure: b.failed[c.Buyer],
	}
	return b.charges[id]
}

// decide returns the first response for an id.
func (b *cardBank) decide(c cardCharge) error {
	m := b.m.moveOf(c)
	if m.Word == noWord {
		b.m.trace.failf("a call without a word has reached the bank: %s", c.Item)
	}
	if b.declined[c.Item] >= m.Declines {
		return nil
	}
	b.declined[c.Item]++
	return errCardDeclined
}

// use returns what the bank has under an id, or nil. An id comes again only in its spree, or if that is lost.
func (b *cardBank) use(id string, c cardCharge, verb string) *bankCharge {
	b.m.tracef("BANK %s %s under %s", verb, c.Item, id)
	x, s := b.charges[id], b.current[c.Buyer]
	switch {
	case x == nil:
		return nil
	case x.cardCharge != c && b.isShiftedByLoop(x, c):
		b.shifted[c.Buyer] = true
	case x.cardCharge != c, x.spree != s && !x.spree.isLost:
		b.m.trace.failf("an id is used for two requests: %s of %s, and now %s", x.Item, x.spree.token, c.Item)
	case x.spree != s:
		b.m.count("ids that a restore has kept", 1)
	}
	x.spree = s
	x.used = time.Now()
	return x
}

// isShiftedByLoop reports whether a call may have the id of another one that a restore has lost. The ids of a source
// count the calls of their type, and a loop takes a new one after each refusal that it sees.
func (b *cardBank) isShiftedByLoop(lost *bankCharge, c cardCharge) bool {
	v := b.m.visitOf(c.Buyer)
	if !v.isOfSource() || lost.Buyer != c.Buyer || !b.isBeforeRestore(lost.used) && !b.shifted[c.Buyer] {
		return false
	}
	return slices.ContainsFunc(v.Moves[:min(lost.Move, c.Move)+1], func(m move) bool { return m.Sort == loopMove })
}

// checkVoided follows a charge. Only a restore may have forgotten that its id is used up.
func (b *cardBank) checkVoided(x *bankCharge) {
	switch {
	case x.voided.IsZero():
	case b.isBeforeRestore(x.voided):
		b.m.count(holeOfVoid, 1)
	default:
		b.m.trace.failf("an id is used after its void: %s under %s", x.Item, x.id)
	}
}

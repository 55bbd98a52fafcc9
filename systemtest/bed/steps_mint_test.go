//go:build slow

package bed_test

import (
	"context"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// mint is the outside world of a [fair]. It strikes a coin once, however often it is asked, and a coin
// that was melted stays so. Its tries fail before or after their effect, or hang.
type mint struct {
	f *fair

	mu        sync.Mutex // guards the fields below
	coins     map[coinIn]*coin
	everStood map[string]bool
	idOf      map[string]string          // of the first call for each coin
	arrived   map[string]map[string]bool // at the gate, by ring
}

// coinIn names a coin between two times that the app has gone back.
type coinIn struct {
	name    string
	returns int32
}

type coin struct {
	call           string
	tries          int
	struck, melted bool
}

func newMint(f *fair) *mint {
	return &mint{
		f: f, coins: map[coinIn]*coin{}, everStood: map[string]bool{}, idOf: map[string]string{},
		arrived: map[string]map[string]bool{},
	}
}

type (
	strike   struct{ Coin string }
	meltDown struct {
		Coin   string
		Writes bool // it is an ordinary call, whose Done leaves a line
	}
	gate struct {
		Ring, Member string
		Size         int
	}
)

// Done runs only if an operator has dropped the command.
func (c strike) Done(t *entity.Turn, _ *Wallet, _ string, _ error) {
	if f := entity.Use[release](t).f; !f.isExcused(c.Coin) {
		f.trace.failf("Done has run for the step that strikes %s", c.Coin)
	}
}

func (c meltDown) Done(_ *entity.Turn, w *Wallet, _ struct{}, _ error) {
	if c.Writes {
		w.write(Line{Name: "melted " + c.Coin})
	}
}

func (gate) Done(*entity.Turn, *Wallet, string, error) {}

// mintClient is the mint for a process whose app has gone back so often.
type mintClient struct {
	*mint
	returns int32
}

func (m *mint) client(returns int32) mintClient { return mintClient{m, returns} }

// coin needs the lock.
func (c mintClient) coin(name string) *coin {
	key := coinIn{name, c.returns}
	if c.coins[key] == nil {
		c.coins[key] = new(coin)
	}
	return c.coins[key]
}

func (c mintClient) strike(ctx context.Context, id string, r strike) (string, error) {
	const fails, hangs, loses, outcomes = 0, 1, 2, 6
	c.f.pause(ctx, 300*time.Millisecond)
	c.mu.Lock()
	x := c.coin(r.Coin)
	c.checkID(x, r.Coin, id)
	x.tries++
	outcome := c.f.draw(outcomes)
	if x.tries > 2 {
		outcome = outcomes
	}
	if outcome != fails && !x.melted {
		x.struck = true
		c.everStood[r.Coin] = true
	}
	c.mu.Unlock()

	switch outcome {
	case hangs:
		<-ctx.Done()
		return "", ctx.Err()
	case fails, loses:
		return "", errSink
	}
	return r.Coin, nil
}

// checkID checks that a coin has one call. If a source has asked for it directly, that has the same id
// after going back. It needs the lock.
func (c mintClient) checkID(x *coin, name, id string) {
	first, known := c.idOf[name]
	if x.call != "" && x.call != id || known && first != id && c.f.isOfSource(name) {
		c.f.trace.failf("the coin %s has the calls %s and %s", name, first, id)
	}
	x.call = id
	if !known {
		c.idOf[name] = id
	}
}

func (c mintClient) melt(ctx context.Context, _ string, r meltDown) (struct{}, error) {
	c.f.pause(ctx, time.Second)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.coin(r.Coin).melted = true
	return struct{}{}, nil
}

// passGate returns once all members of a ring have come, so that each holds its wallet.
func (m *mint) passGate(ctx context.Context, _ string, g gate) (string, error) {
	for ; ctx.Err() == nil; m.f.pause(ctx, 500*time.Millisecond) {
		m.mu.Lock()
		if m.arrived[g.Ring] == nil {
			m.arrived[g.Ring] = map[string]bool{}
		}
		m.arrived[g.Ring][g.Member] = true
		all := len(m.arrived[g.Ring]) == g.Size
		m.mu.Unlock()
		if all {
			return "", nil
		}
	}
	return "", ctx.Err()
}

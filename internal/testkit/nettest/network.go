package nettest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/remote"
)

// Times of connections, as of the real transport.
const (
	dialTime  = 3 * time.Second        // limit of a dial
	silence   = 5 * time.Second        // time after which a connection without messages ends
	closeTime = 500 * time.Millisecond // limit for sending the last frames of a transport that closes
	minWait   = 20 * time.Millisecond  // shortest pause between two dials
	maxWait   = 3 * time.Second
)

var (
	errSilent  = errors.New("no answer came in time")
	errClosed  = errors.New("the transport is closed")
	errReset   = errors.New("the connection was reset")
	errRemoved = errors.New("no member any more, or at another address")
)

// link stands for the connections that one instance dials to another. They carry its frames.
type link struct{ from, to string }

// Network connects the transports that it opened. A new network has no faults.
type Network struct {
	clock *idleclock.Clock // see StandBy

	mu      sync.Mutex // guards the fields below
	chance  *rand.Rand
	delay   time.Duration
	loss    float64
	losing  map[string]int        // number of frames to lose, by their first bytes
	ends    map[string]*transport // the newest transport at each address
	cuts    map[link]time.Time    // begin of each cut
	shunned map[string]string     // kind of refusal, by instance
	changed chan struct{}         // closed and replaced when a cut ends
}

// New returns a network that draws delays and losses from a seed.
func New(seed uint64) *Network {
	return &Network{
		chance: rand.New(rand.NewPCG(seed, 0)), ends: map[string]*transport{}, cuts: map[link]time.Time{}, changed: make(chan struct{}),
		losing: map[string]int{}, shunned: map[string]string{},
	}
}

// StandBy makes dials that have failed wait while a clock is in standby. Call it before Open.
func (n *Network) StandBy(clock *idleclock.Clock) { n.clock = clock }

// Disturb delays each message by up to a time, and loses this part of the frames that are not tracked.
func (n *Network) Disturb(delay time.Duration, loss float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay, n.loss = delay, loss
}

// Lose loses the next frames that are not tracked and begin with these bytes.
func (n *Network) Lose(begin string, frames int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.losing[begin] = frames
}

// loses reports whether a frame that is not tracked is to be lost.
func (n *Network) loses(data []byte) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for begin, frames := range n.losing {
		if frames > 0 && bytes.HasPrefix(data, []byte(begin)) {
			n.losing[begin]--
			return true
		}
	}
	return false
}

// Cut keeps back all messages between two instances. Connections that are cut for too long end.
func (n *Network) Cut(a, b string) {
	n.CutOneWay(a, b)
	n.CutOneWay(b, a)
}

// CutOneWay is Cut for the connections that one instance dials, as with a firewall in front of the other.
func (n *Network) CutOneWay(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	began, l := time.Now(), link{from, to}
	if _, cut := n.cuts[l]; cut {
		return
	}
	n.cuts[l] = began
	time.AfterFunc(silence, func() {
		if n.cutSince(l).Equal(began) {
			n.disconnect(l, errSilent)
		}
	})
}

// Heal ends the cut between two instances. Messages that were kept back arrive now.
func (n *Network) Heal(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cuts, link{a, b})
	delete(n.cuts, link{b, a})
	close(n.changed)
	n.changed = make(chan struct{})
}

// Reset ends the connections between two instances. What is on its way is lost.
func (n *Network) Reset(a, b string) {
	n.disconnect(link{a, b}, errReset)
	n.disconnect(link{b, a}, errReset)
}

// Refuse makes an instance and all others refuse new connections with each other, as a wrong certificate does. Instances
// with the same kind accept each other, so the empty kind ends the fault.
func (n *Network) Refuse(instance, kind string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.shunned[instance] = kind
}

// refusal returns the error of a dial between two instances that refuse each other; nil if they do not.
func (n *Network) refusal(from, to string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.shunned[from] == n.shunned[to] {
		return nil
	}
	return &remote.RefusedError{Peer: to, Kind: max(n.shunned[from], n.shunned[to]), Reason: "the two ends do not fit"}
}

// Crash ends the transport at an address as the end of its process does: it sends nothing from now on.
func (n *Network) Crash(address string) {
	n.mu.Lock()
	t := n.ends[address]
	n.mu.Unlock()
	if t != nil {
		t.end(errReset)
	}
}

// CrashOnly is Crash for one transport: another process may have its address by now.
func (n *Network) CrashOnly(t remote.Transport) {
	if t, ours := t.(*transport); ours {
		t.end(errReset)
	}
}

// Isolate cuts an instance off from all others, until heal is called.
func (n *Network) Isolate(instance string) (heal func()) {
	n.mu.Lock()
	all := slices.Collect(maps.Values(n.ends))
	n.mu.Unlock()
	each := func(do func(a, b string)) {
		for _, t := range all {
			if other := t.self().Member.Instance; other != instance {
				do(instance, other)
			}
		}
	}
	each(n.Cut)
	return func() { each(n.Heal) }
}

// Suspend stops the process at an address as a signal does, until resume is called: nothing reaches it or leaves it. Its program can
// still call its instance.
func (n *Network) Suspend(address string) (resume func()) {
	t, over := n.at(address), make(chan struct{})
	if t == nil { // the process has ended
		return func() {}
	}
	t.suspended.Store(&over)
	heal := n.Isolate(t.self().Member.Instance)
	return func() {
		heal()
		close(over)
	}
}

// cutSince returns the begin of a cut; zero if there is none.
func (n *Network) cutSince(l link) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cuts[l]
}

// disconnect ends the connections of a link.
func (n *Network) disconnect(l link, why error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, t := range n.ends {
		t.disconnect(l, why)
	}
}

// at returns the transport that listens at an address; nil if there is none.
func (n *Network) at(address string) *transport {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ends[address]
}

// draw draws the delay of a message, and whether it is lost if it may be.
func (n *Network) draw() (delay time.Duration, lost bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.delay > 0 {
		delay = time.Duration(n.chance.Int64N(int64(n.delay)))
	}
	return delay, n.chance.Float64() < n.loss
}

func (n *Network) flip() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.chance.IntN(2) == 0
}

// travel waits as long as a message between two instances is on its way; false if ctx ends first.
func (n *Network) travel(ctx context.Context, from, to string) bool {
	if delay, _ := n.draw(); delay > 0 {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return false
		}
	}
	for {
		n.mu.Lock()
		_, cut := n.cuts[link{from, to}]
		changed := n.changed
		n.mu.Unlock()
		if !cut {
			return ctx.Err() == nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// Open opens a transport; it has the type of the function that a program configures. An address is in use by one transport.
func (n *Network) Open(cfg remote.TransportConfig) (remote.Transport, error) {
	if cfg.MaxFrame == 0 {
		cfg.MaxFrame = 16 << 20
	}
	t := &transport{
		net: n, cfg: cfg, address: cfg.Listen, peers: map[string]*peer{}, incoming: map[string]*session{}, refused: map[string]uint64{},
	}
	if t.address == "" {
		t.address = "client " + uuid.NewString()
	}
	t.ctx, t.end = context.WithCancelCause(context.Background())
	n.mu.Lock()
	defer n.mu.Unlock()
	if old := n.ends[t.address]; old != nil && old.ctx.Err() == nil {
		return nil, fmt.Errorf("listen at %s: %w", t.address, syscall.EADDRINUSE)
	}
	n.ends[t.address] = t
	return t, nil
}

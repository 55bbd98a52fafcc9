package nettest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// transport is the end of one instance.
type transport struct {
	net     *Network
	cfg     remote.TransportConfig
	address string
	ctx     context.Context // ends when the transport is closed or crashes
	end     context.CancelCauseFunc
	once    sync.Once
	running sync.WaitGroup

	suspended atomic.Pointer[chan struct{}] // closed at the end of a suspension; nil before the first

	mu       sync.Mutex // guards the fields below
	closed   bool       // no more goroutines are started
	peers    map[string]*peer
	lastRuns map[string]chan struct{} // by peer; closed when its newest run has ended
	incoming map[string]*session      // sessions that others dialed, by instance
	refused  map[string]uint64
}

var _ remote.Transport = (*transport)(nil)

func (t *transport) isClient() bool { return t.cfg.Listen == "" }

// Address implements [remote.Transport].
func (t *transport) Address() string { return t.cfg.Listen }

// self describes this end.
func (t *transport) self() remote.Hello {
	h := t.cfg.Handler.Self()
	h.Address, h.Client = t.Address(), t.isClient()
	h.Sender = vnode.SenderOf(h.Member.Instance, h.Member.Incarnation, h.Client)
	return h
}

// start runs a function in a goroutine that Close waits for; false if the transport is closed.
func (t *transport) start(f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || t.ctx.Err() != nil {
		return false
	}
	t.running.Go(f)
	return true
}

// Dial implements [remote.Transport].
func (t *transport) Dial(members []remote.Member) {
	wanted := map[string]string{}
	for _, m := range members {
		wanted[m.Instance] = m.Address
	}
	t.mu.Lock()
	for id, p := range t.peers {
		if wanted[id] != p.address && !p.client {
			p.stop(errRemoved)
			delete(t.peers, id)
		}
	}
	t.mu.Unlock()
	for id, address := range wanted {
		if address != "" {
			t.keep(newPeer(t, id, address))
		}
	}
}

// keep keeps a connection to a peer, unless there is one.
func (t *transport) keep(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.peers[p.instance] == nil && !t.closed && t.ctx.Err() == nil {
		t.peers[p.instance] = p
		if t.lastRuns == nil {
			t.lastRuns = map[string]chan struct{}{}
		}
		earlier, over := t.lastRuns[p.instance], make(chan struct{})
		t.lastRuns[p.instance] = over
		t.running.Go(func() {
			defer close(over)
			if earlier != nil && !p.client {
				<-earlier // as in the real transport, or its Down could follow this one's Up
			}
			p.run()
		})
	}
}

// serve keeps a connection to a client until that ends.
func (t *transport) serve(client *transport) {
	p := newPeer(t, client.self().Member.Instance, client.address)
	p.client = true
	context.AfterFunc(client.ctx, func() {
		p.stop(errRemoved)
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.peers[p.instance] == p {
			delete(t.peers, p.instance)
		}
	})
	t.keep(p)
}

// Send implements [remote.Transport].
func (t *transport) Send(instance string, f remote.Frame) bool {
	t.mu.Lock()
	p := t.peers[instance]
	t.mu.Unlock()
	return p != nil && p.push(f)
}

// GiveUp implements [remote.Transport].
func (t *transport) GiveUp(instance string) {
	t.mu.Lock()
	p := t.peers[instance]
	t.mu.Unlock()
	if p != nil {
		p.giveUp(func() bool { return !p.up })
	}
}

// Probe implements [remote.Transport].
func (t *transport) Probe(ctx context.Context, address string) (remote.Hello, error) {
	to, err := t.dial(ctx, address)
	if err != nil {
		return remote.Hello{}, fmt.Errorf("probe %s: %w", address, err)
	}
	return to.self(), nil
}

// dial finds the transport that listens at an address.
func (t *transport) dial(ctx context.Context, address string) (*transport, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, dialTime, errSilent)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	to := t.net.at(address)
	if to == nil {
		return nil, syscall.ECONNREFUSED
	}
	if !t.net.travel(ctx, t.self().Member.Instance, to.self().Member.Instance) {
		return nil, context.Cause(ctx)
	}
	if to.ctx.Err() != nil {
		return nil, syscall.ECONNREFUSED
	}
	return to, t.net.refusal(t.self().Member.Instance, to.self().Member.Instance)
}

// check asks the handler about a peer that dialed an instance.
func (t *transport) check(peer remote.Hello, intended string) error {
	self := t.self()
	refuse := func(kind string, reason any) error {
		t.countRefusal(kind)
		return &remote.RefusedError{Peer: self.Member.Instance, Kind: kind, Reason: fmt.Sprint(reason)}
	}
	if intended != self.Member.Instance {
		return refuse(refusalkind.Instance, "this is instance "+self.Member.Instance)
	}
	if max(peer.Lowest, self.Lowest) > min(peer.Highest, self.Highest) {
		return refuse(refusalkind.Format, "another release")
	}
	err := t.cfg.Handler.Check(peer)
	if known := new(remote.RefusedError); errors.As(err, &known) {
		return refuse(known.Kind, known.Reason)
	}
	if err != nil {
		return refuse(refusalkind.ByCheck, err)
	}
	return nil
}

func (t *transport) countRefusal(kind string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refused[kind]++
}

// admit begins a session that another transport dialed. It first ends the earlier session of the same instance, so that their
// frames never mix.
func (t *transport) admit(s *session) bool {
	id := s.from.Member.Instance
	t.mu.Lock()
	earlier := t.incoming[id]
	t.incoming[id] = s
	t.mu.Unlock()
	if earlier != nil {
		earlier.end(errReset)
		<-earlier.read
	}
	if !t.start(s.receive) {
		close(s.read) // the next session of that instance waits for it
		return false
	}
	return true
}

// disconnect ends the connections of a link.
func (t *transport) disconnect(l link, why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.incoming {
		if (link{s.from.Member.Instance, s.to.Member.Instance}) == l {
			s.end(why)
		}
	}
}

// Status implements [remote.Transport]. It waits while the process is suspended: an instance calls it before each of its turns.
func (t *transport) Status() []remote.PeerStatus {
	if over := t.suspended.Load(); over != nil {
		<-*over
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var all []remote.PeerStatus
	for _, p := range t.peers {
		all = append(all, p.status())
	}
	slices.SortFunc(all, func(a, b remote.PeerStatus) int { return strings.Compare(a.Instance, b.Instance) })
	return all
}

// Refused implements [remote.Transport].
func (t *transport) Refused() map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.refused)
}

// Close implements [remote.Transport].
func (t *transport) Close() error {
	t.once.Do(func() {
		t.mu.Lock()
		t.closed = true
		peers := slices.Collect(maps.Values(t.peers))
		t.mu.Unlock()
		for end := time.Now().Add(closeTime); t.ctx.Err() == nil && slices.ContainsFunc(peers, (*peer).busy) && time.Now().Before(end); {
			<-time.After(time.Millisecond)
		}
		t.end(io.EOF)
		t.running.Wait()
		for _, p := range peers {
			p.giveUp(func() bool { p.closed = true; return true })
		}
	})
	return nil
}

package nettest

import (
	"context"
	"errors"
	"sync"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/remote"
)

// peer is an instance that a transport dials, with the frames that wait for it.
type peer struct {
	t        *transport
	instance string
	address  string
	client   bool            // the peer is a client, and dials this transport too
	ctx      context.Context // ends with the transport, or when the peer is removed
	stop     context.CancelCauseFunc
	wake     chan struct{} // holds one value if frames wait

	mu          sync.Mutex // guards the fields below
	waiting     []remote.Frame
	sent        []remote.Tracked // frames with which the peer has not finished
	up, closed  bool
	incarnation uuid.UUID // incarnation of the last connection
	session     *session  // the last connection
	counts      remote.PeerStatus
}

func newPeer(t *transport, instance, address string) *peer {
	p := &peer{t: t, instance: instance, address: address, wake: make(chan struct{}, 1)}
	p.counts = remote.PeerStatus{Instance: instance, Address: address, Err: errors.New("not connected yet")}
	p.ctx, p.stop = context.WithCancelCause(t.ctx)
	return p
}

// run keeps a connection until the peer is removed.
func (p *peer) run() {
	defer p.giveUp(func() bool { p.closed = true; return true })
	pauses := backoff.Backoff{First: minWait, Most: maxWait, Random: func() float64 { return 0 }} // only the seed brings chance
	for p.ctx.Err() == nil {
		served, err := p.connect()
		if served {
			pauses.Reset()
		}
		p.mu.Lock()
		p.counts.Err = err
		p.mu.Unlock()
		_ = pauses.Wait(p.ctx)
		p.t.net.clock.Wait(p.ctx)
	}
}

// connect makes one connection and serves it.
func (p *peer) connect() (served bool, err error) {
	to, err := p.t.dial(p.ctx, p.address)
	if err != nil {
		return false, err
	}
	from := p.t.self()
	if err := to.check(from, p.instance); err != nil {
		return false, err
	}
	answer := to.self()
	if err := p.t.check(answer, from.Member.Instance); err != nil {
		return false, err
	}
	s := newSession(p, to, from, answer)
	if !to.admit(s) {
		return false, errClosed
	}
	if p.t.isClient() {
		to.serve(p.t)
	}
	p.begin(s)
	p.t.cfg.Handler.Up(answer)
	p.t.running.Go(s.finish)
	s.send()
	<-s.finished
	p.reset()
	cause := context.Cause(s.ctx)
	p.t.cfg.Handler.Down(answer, cause)
	return true, cause
}

// begin marks the peer as connected. Frames for an earlier incarnation are given up.
func (p *peer) begin(s *session) {
	incarnation := s.to.Member.Incarnation
	p.giveUp(func() bool { return p.incarnation != uuid.Nil && p.incarnation != incarnation })
	p.mu.Lock()
	defer p.mu.Unlock()
	p.incarnation, p.session, p.up, p.counts.Err = incarnation, s, true, nil
	signal(p.wake)
}

// reset keeps the tracked frames for the next connection, and loses the others.
func (p *peer) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.up = false
	var kept []remote.Frame
	for _, f := range p.sent {
		if f != nil {
			kept = append(kept, f)
		}
	}
	for _, f := range p.waiting {
		if _, tracked := f.(remote.Tracked); tracked {
			kept = append(kept, f)
		} else {
			p.counts.Dropped++
		}
	}
	p.waiting, p.sent = kept, nil
}

// push takes a frame; false if it is lost.
func (p *peer) push(f remote.Frame) bool {
	_, tracked := f.(remote.Tracked)
	_, lost := p.t.net.draw()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || !tracked && (lost || !p.up) {
		p.counts.Dropped++
		return false
	}
	p.waiting = append(p.waiting, f)
	signal(p.wake)
	return true
}

// take removes the waiting frames.
func (p *peer) take() []remote.Frame {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.waiting
	p.waiting = nil
	for _, f := range all {
		if t, tracked := f.(remote.Tracked); tracked {
			p.sent = append(p.sent, t)
		}
	}
	p.counts.Sent += uint64(len(all))
	p.session.underway.Add(int64(len(all)))
	return all
}

// done removes the i-th tracked frame of this connection, with which the peer has finished.
func (p *peer) done(i int) {
	p.mu.Lock()
	f := p.sent[i]
	p.sent[i] = nil
	p.mu.Unlock()
	if f != nil {
		f.Done()
	}
}

// giveUp drops all frames if a condition holds.
func (p *peer) giveUp(holds func() bool) {
	p.mu.Lock()
	var all []remote.Tracked
	if holds() {
		all = p.sent
		for _, f := range p.waiting {
			if t, tracked := f.(remote.Tracked); tracked {
				all = append(all, t)
			}
		}
		p.waiting, p.sent = nil, nil
	}
	p.mu.Unlock()
	for _, f := range all {
		if f != nil {
			f.Done()
		}
	}
}

// busy reports whether frames can still arrive.
func (p *peer) busy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.up && (len(p.waiting) > 0 || p.session.underway.Load() > 0)
}

func (p *peer) status() remote.PeerStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.counts
	s.Up = p.up
	return s
}

// signal wakes the goroutine that waits for a channel with room for one value.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

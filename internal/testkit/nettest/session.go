package nettest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
)

// session is a connection that carries the frames of the end that dialed it.
type session struct {
	peer     *peer      // the frames to send
	target   *transport // the end that receives them
	from, to remote.Hello
	ctx      context.Context // ends with the connection
	end      context.CancelCauseFunc
	frames   *pipe[frame]
	acks     *pipe[int]
	read     chan struct{} // closed when the target handles no more frames
	finished chan struct{} // closed when no more frames are acknowledged
	underway atomic.Int64  // frames sent that have not arrived
}

// frame is an encoded frame on its way.
type frame struct {
	data []byte
	done func() // nil for a frame that is not tracked
}

func newSession(p *peer, target *transport, from, to remote.Hello) *session {
	s := &session{
		peer: p, target: target, from: from, to: to, frames: newPipe[frame](), acks: newPipe[int](),
		read: make(chan struct{}), finished: make(chan struct{}),
	}
	s.ctx, s.end = context.WithCancelCause(p.ctx)
	return s
}

// send encodes the waiting frames and sends them, until the connection ends.
func (s *session) send() {
	defer context.AfterFunc(s.target.ctx, func() { s.end(context.Cause(s.target.ctx)) })()
	for tracked := 0; s.ctx.Err() == nil; {
		for _, f := range s.peer.take() {
			x, number := frame{}, tracked
			if _, is := f.(remote.Tracked); is {
				x.done = sync.OnceFunc(func() { s.acks.put(number) })
				tracked++
			}
			var err error
			x.data, err = f.Append(nil)
			switch fits := err == nil && len(x.data) <= s.peer.t.cfg.MaxFrame; {
			case x.done == nil && (!fits || s.peer.t.net.loses(x.data)):
				s.underway.Add(-1)
			case fits:
				s.frames.put(x)
			default:
				s.underway.Add(-1)
				x.done() // the frame cannot be sent
			}
		}
		select {
		case <-s.peer.wake:
		case <-s.ctx.Done():
		}
	}
}

// receive passes the frames to the handler of the target, until the connection ends.
func (s *session) receive() {
	defer close(s.read)
	for {
		all, _ := s.frames.take(s.ctx)
		net, from, to := s.peer.t.net, s.from.Member.Instance, s.to.Member.Instance
		net.travel(s.ctx, from, to)
		if s.ctx.Err() != nil && (!net.cutSince(link{from, to}).IsZero() || net.flip()) {
			return // otherwise these frames arrived before the connection broke
		}
		for _, f := range all {
			if s.target.ctx.Err() != nil {
				return
			}
			if err := s.handle(f); err != nil {
				s.end(&remote.RefusedError{Peer: s.to.Member.Instance, Kind: refusalkind.ByHandler, Reason: err.Error()})
				return
			}
			s.underway.Add(-1)
		}
		if s.ctx.Err() != nil {
			return
		}
	}
}

func (s *session) handle(f frame) error {
	if len(f.data) > s.target.cfg.MaxFrame {
		return errors.New("the frame is larger than the receiver allows")
	}
	err := s.target.cfg.Handler.Receive(s.from, f.data, f.done)
	for i := range f.data {
		f.data[i] = 0xa5 // the handler must not keep it
	}
	if err != nil {
		s.target.countRefusal(refusalkind.ByHandler)
	}
	return err
}

// finish takes the acknowledgements, until the connection ends.
func (s *session) finish() {
	defer close(s.finished)
	for {
		numbers, ok := s.acks.take(s.ctx)
		if !ok || !s.peer.t.net.travel(s.ctx, s.from.Member.Instance, s.to.Member.Instance) {
			return
		}
		for _, n := range numbers {
			s.peer.done(n)
		}
	}
}

// pipe carries values in order. It is not bounded: the senders of frames have bounds.
type pipe[T any] struct {
	wake chan struct{} // holds one value if values wait
	mu   sync.Mutex    // guards all
	all  []T
}

func newPipe[T any]() *pipe[T] { return &pipe[T]{wake: make(chan struct{}, 1)} }

func (p *pipe[T]) put(x T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = append(p.all, x)
	signal(p.wake)
}

// take waits for the next values; false if ctx ends first.
func (p *pipe[T]) take(ctx context.Context) ([]T, bool) {
	select {
	case <-p.wake:
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.all
	p.all = nil
	return all, ctx.Err() == nil
}

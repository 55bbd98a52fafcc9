package transport

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/remote/transport/internal/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	handshakeTime = 3 * time.Second        // limit from the first packet to the exchange of hellos
	aliveEvery    = 2 * time.Second        // longest pause between two messages of one end
	silence       = 5 * time.Second        // time without messages after which a connection is closed
	linger        = 200 * time.Millisecond // time that the last message of a session has to arrive
	ackDelay      = time.Millisecond       // time to collect acknowledgements
	closedKind    = "closed"               // kind of an end frame that refuses nothing
	unencodable   = "frame was not encoded"
)

var (
	errSilent   = errors.New("no hello came in time") //nolint:gochecknoglobals // sentinels
	errCrowded  = errors.New("too many connections have sent no hello")
	errClosed   = errors.New("closed")
	errReplaced = errors.New("the peer made another connection")
	errRemoved  = errors.New("no member any more")
	errMoved    = errors.New("the member has another address")
)

// session is one stream after the exchange of hellos. It has two goroutines: the writer, which calls serve, and the
// reader.
type session struct {
	t        *Transport
	stream   stream
	conn     *conn
	hello    remote.Hello   // hello of the peer
	queue    *queue         // frames for the peer; nil if they use a connection that this end dialed
	receives bool           // the peer sends frames for the handler on this stream
	received *atomic.Uint64 // number of frames passed to the handler
	acks     acks

	once    sync.Once
	cause   error         // set before closing is closed
	closing chan struct{} // closed when the session must end
	ended   chan struct{} // only of an accepted session: closed when the next one of this peer may begin

	batch []entry // only the writer uses it
}

func (t *Transport) newSession(s stream, c *conn, hello remote.Hello) *session {
	hello.Sender = vnode.SenderOf(hello.Member.Instance, hello.Member.Incarnation, hello.Client)
	return &session{
		t: t, stream: s, conn: c, hello: hello, received: new(atomic.Uint64),
		acks: acks{wake: make(chan struct{}, 1)}, closing: make(chan struct{}), ended: make(chan struct{}),
	}
}

// end ends the session. Only the first cause counts.
func (s *session) end(cause error) {
	s.once.Do(func() {
		s.cause = cause
		close(s.closing)
		wait := linger
		if cause == errClosed {
			wait = s.t.patience // gRPC may still hold the last frames
		}
		s.conn.closeAfter(wait, cause) // also frees a writer that is blocked because the peer does not read
	})
}

// serve moves frames until the session ends, and returns the reason.
func (s *session) serve() error {
	read := make(chan struct{})
	go func() {
		defer close(read)
		err := s.read()
		s.end(err)
		if _, ok := err.(told); ok { //nolint:errorlint // read wraps it in nothing
			s.conn.kill(err)
		}
		s.drain()
	}()
	s.end(s.write())
	<-read
	s.conn.kill(s.cause)
	s.acks.close()
	return s.cause
}

// told is a cause that the peer gave, so it is not sent back to the peer.
type told struct{ error }

func (t told) Unwrap() error { return t.error }

// drain waits until the peer ends the stream, so that the peer receives the last message.
func (s *session) drain() {
	for {
		var m mem.BufferSlice
		if s.stream.RecvMsg(&m) != nil {
			return
		}
		m.Free()
	}
}

// refuse returns an error that says why this end ends the session.
func (s *session) refuse(kind string, reason any) *remote.RefusedError {
	return &remote.RefusedError{Peer: s.hello.Member.Instance, Kind: kind, Reason: fmt.Sprint(reason)}
}

// lost returns the reason why a stream broke.
func (s *session) lost(err error) error {
	switch {
	case status.Code(err) == codes.ResourceExhausted:
		return s.refuse(refusalkind.Size, status.Convert(err).Message())
	case s.conn.failure() != nil:
		return s.conn.failure()
	case errors.Is(err, io.EOF):
		return io.ErrUnexpectedEOF
	}
	return err
}

// read handles incoming messages until one is invalid or the peer ends the stream.
func (s *session) read() (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = s.refuse(refusalkind.Panic, p)
		}
	}()
	r := wire.NewReader(s.t.cfg.MaxFrame)
	var pieces [][]byte
	for m := new(mem.BufferSlice); ; {
		if err := s.stream.RecvMsg(m); err != nil {
			return s.lost(err)
		}
		pieces = pieces[:0]
		for _, b := range *m {
			pieces = append(pieces, b.ReadOnlyData())
		}
		r.Reset(pieces)
		err := s.readFrames(r)
		m.Free()
		if err != nil {
			return err
		}
	}
}

// readFrames handles the frames of one message.
func (s *session) readFrames(r *wire.Reader) error {
	for {
		f, ok, err := r.Next()
		if err == nil && ok {
			err = s.take(f)
		}
		if errors.Is(err, wire.ErrFormat) {
			return s.refuse(refusalkind.Frame, err)
		}
		if err != nil || !ok {
			return err
		}
	}
}

// take handles one frame.
func (s *session) take(f wire.Frame) error {
	switch f.Kind {
	case wire.KindPlain, wire.KindTracked:
		if !s.receives {
			return s.refuse(refusalkind.Frame, "data came where only acknowledgements do")
		}
		var done func()
		if f.Kind == wire.KindTracked {
			done = s.acks.done(f.Number)
		}
		s.received.Add(1)
		if err := s.t.cfg.Handler.Receive(s.hello, f.Body, done); err != nil {
			return s.refuse(refusalkind.ByHandler, err)
		}
		return nil
	case wire.KindDone:
		return s.takeDone(f.Body)
	case wire.KindEnd:
		kind, reason, err := wire.ParseEnd(f.Body)
		switch {
		case err != nil:
			return err
		case kind == closedKind:
			return told{errors.New("the peer ended the connection: " + reason)}
		}
		return told{refusedBy(s.hello.Member.Instance, kind, reason)}
	case wire.KindAlive:
		return nil
	default:
		return s.refuse(refusalkind.Frame, fmt.Sprintf("a frame of kind %d came after the hellos", f.Kind))
	}
}

func (s *session) takeDone(body []byte) error {
	ranges, err := wire.ParseDone(nil, body)
	if err != nil {
		return err
	}
	if s.queue == nil {
		return s.refuse(refusalkind.Frame, "an acknowledgement came where nothing is sent")
	}
	done, ok := s.queue.done(nil, ranges...)
	for _, f := range done {
		f.Done()
	}
	if !ok {
		return s.refuse(refusalkind.Frame, "an acknowledgement came of what was not sent")
	}
	return nil
}

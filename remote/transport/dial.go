package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/remote/transport/internal/wire"
)

// link is a connection that this end opened, with its one stream.
type link struct {
	conn   *conn
	id     identity
	client *grpc.ClientConn
	stream grpc.ClientStream
	cancel context.CancelFunc
}

func (l *link) close() {
	l.conn.kill(errClosed) // first, since gRPC would wait to send its last frames
	if l.client != nil {
		l.cancel()
		_ = l.client.Close() // the connection below is closed already
	}
}

// dial connects to an address and exchanges hellos, within handshakeTime.
func (t *Transport) dial(ctx context.Context, address string, hello wire.Hello) (*link, remote.Hello, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, handshakeTime, errSilent)
	defer cancel()
	raw, err := (&net.Dialer{Control: t.guard()}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, remote.Hello{}, portable(err)
	}
	peer := hello.Intended
	if peer == "" {
		peer = address
	}
	l := &link{conn: newConn(raw)}
	stop := context.AfterFunc(ctx, func() { l.conn.kill(context.Cause(ctx)) })
	answer, err := t.introduce(ctx, l, peer, hello)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		l.close()
		err = unanswered(ctx, l, peer, err)
		if e := new(remote.RefusedError); t.keys == nil && (!errors.As(err, &e) || e.Kind == refusalkind.Protocol) &&
			t.demandsTLS(ctx, address) {
			err = refusal(peer, refusalkind.TLS, "it demands TLS, and this instance has no cluster.tls")
		}
		return nil, answer, err
	}
	l.conn.greet()
	return l, answer, nil
}

// portable makes a refused connection [syscall.ECONNREFUSED] on every system: by that error a member knows at once that a peer has
// ended. Windows has another number for it, which no other system uses.
func portable(err error) error {
	const wsaeconnrefused = syscall.Errno(10061)
	if errors.Is(err, wsaeconnrefused) {
		return fmt.Errorf("%w: %w", syscall.ECONNREFUSED, err)
	}
	return err
}

// demandsTLS reports whether the process at an address shows a certificate. It closes a plain connection without a reason, which looks like
// a proxy whose process has died.
func (t *Transport) demandsTLS(ctx context.Context, address string) bool {
	trustsNobody := &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool()}
	c, err := (&tls.Dialer{NetDialer: &net.Dialer{Control: t.guard()}, Config: trustsNobody}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = c.Close()
	}
	return errors.As(err, new(*tls.CertificateVerificationError))
}

// introduce opens a stream on a new connection and exchanges hellos.
func (t *Transport) introduce(ctx context.Context, l *link, peer string, hello wire.Hello) (remote.Hello, error) {
	over, err := t.secure(ctx, l.conn, clientEnd)
	if err != nil {
		l.conn.fail(err)
		return remote.Hello{}, err
	}
	l.id = t.keys.identityOf(over)
	if err := t.open(l, &watched{Conn: over, conn: l.conn}); err != nil {
		return remote.Hello{}, err
	}
	return t.greet(l, peer, hello)
}

// greet sends a hello and checks the answer. If it refuses the peer, it sends the reason.
func (t *Transport) greet(l *link, peer string, hello wire.Hello) (remote.Hello, error) {
	_ = sendHello(l.stream, hello) // if this fails, receiveHello fails too, with the reason
	answer, err := receiveHello(l.stream, peer)
	if err != nil {
		return answer.Hello, err
	}
	self := hello.Hello
	var refused *remote.RefusedError
	switch {
	case hello.Probe:
		refused = stranger(self, answer.Hello, l.id)
	case answer.Member.Instance != hello.Intended || answer.Client:
		refused = refusal(peer, refusalkind.Instance, "instance %q is at this address, not %q",
			answer.Member.Instance, hello.Intended)
	default:
		refused = t.judge(self, answer.Hello, l.id)
	}
	if refused == nil {
		return answer.Hello, nil
	}
	s := t.newSession(l.stream, l.conn, answer.Hello)
	s.end(s.refuse(refused.Kind, refused.Reason))
	_ = s.farewell(s.cause) // the same cause is returned below
	s.drain()
	return answer.Hello, refused
}

// unanswered returns the reason why a dial had no valid answer.
func unanswered(ctx context.Context, l *link, peer string, err error) error {
	var refused *remote.RefusedError
	cause := l.conn.failure()
	if ctx.Err() != nil {
		cause = context.Cause(ctx) // all other errors follow from this one
	}
	switch {
	case errors.As(err, &refused):
		return refused
	case cause == errSilent:
		return refusal(peer, refusalkind.Silent, "no response within %v", handshakeTime)
	case isTLS(cause):
		return refusal(peer, refusalkind.TLS, "%v", cause)
	case cause != nil && cause != errClosed:
		return cause
	}
	return refusal(peer, refusalkind.Protocol, "%s", status.Convert(err).Message())
}

// watched records the errors of TLS, which the connection below does not see.
type watched struct {
	net.Conn
	conn *conn
}

func (w *watched) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if err != nil {
		w.conn.fail(err)
	}
	return n, err
}

// open opens a stream on a connection that carries nothing else.
func (t *Transport) open(l *link, over net.Conn) error {
	var once sync.Once
	dialer := func(context.Context, string) (c net.Conn, err error) {
		err = errors.New("the connection is gone")
		once.Do(func() { c, err = over, nil })
		return c, err
	}
	options := append(t.dialOptions(), grpc.WithContextDialer(dialer), grpc.WithTransportCredentials(insecure.NewCredentials()))
	client, err := grpc.NewClient("passthrough:///peer", options...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background()) // link.close ends the context
	l.client, l.cancel = client, cancel
	l.stream, err = l.client.NewStream(ctx, &grpc.StreamDesc{StreamName: streamName, ServerStreams: true, ClientStreams: true},
		"/"+serviceName+"/"+streamName)
	return err
}

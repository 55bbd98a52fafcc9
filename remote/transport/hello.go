package transport

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/mem"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/remote/transport/internal/wire"
)

// self returns the current hello of this end.
func (t *Transport) self() remote.Hello {
	h := t.cfg.Handler.Self()
	h.Client = t.cfg.Listen == ""
	if h.Address == "" {
		h.Address = t.address
	}
	return h
}

func refusal(peer, kind, format string, args ...any) *remote.RefusedError {
	return &remote.RefusedError{Peer: peer, Kind: kind, Reason: fmt.Sprintf(format, args...)}
}

// refusedBy returns a refusal that the peer sent. An unknown kind becomes [refusalkind.Protocol].
func refusedBy(peer, kind, reason string) *remote.RefusedError {
	switch kind {
	case refusalkind.Certificate, refusalkind.Cluster, refusalkind.Format, refusalkind.Instance, refusalkind.ByCheck,
		refusalkind.Store, refusalkind.Frame, refusalkind.Size, refusalkind.ByHandler, refusalkind.Panic:
	default:
		kind = refusalkind.Protocol
	}
	return refusal(peer, kind, "the peer says: %s", reason)
}

// stranger makes the checks that also apply to a probe: the certificate must name the peer, and the peer must belong to
// this cluster.
func stranger(self, h remote.Hello, id identity) *remote.RefusedError {
	peer := h.Member.Instance
	switch {
	case !id.allows(h):
		return refusal(peer, refusalkind.Certificate, "the certificate is of %q, not of %q", id.names, id.wanted(h))
	case h.Cluster != self.Cluster:
		return refusal(peer, refusalkind.Cluster, "cluster %q, not %q", h.Cluster, self.Cluster)
	}
	return nil
}

// judge returns the reason to refuse the hello of the other end; nil if it is accepted.
func (t *Transport) judge(self, h remote.Hello, id identity) *remote.RefusedError {
	if e := stranger(self, h, id); e != nil {
		return e
	}
	peer := h.Member.Instance
	switch {
	case max(h.Lowest, self.Lowest) > min(h.Highest, self.Highest):
		const text = "another release: %.80q speaks the wire formats %d to %d, and %.80q %d to %d: " +
			"stop the older members, and run one release of Sheaf on all members and clients"
		return refusal(peer, refusalkind.Format, text,
			h.Member.Instance, h.Lowest, h.Highest, self.Member.Instance, self.Lowest, self.Highest)
	case peer == "":
		return refusal(peer, refusalkind.Instance, "it has no name")
	case peer == self.Member.Instance:
		return refusal(peer, refusalkind.Instance, "it goes by the name of this instance")
	}
	if err := t.cfg.Handler.Check(h); err != nil {
		kind := refusalkind.ByCheck
		if e := new(remote.RefusedError); errors.As(err, &e) {
			kind, err = e.Kind, errors.New(e.Reason)
		}
		return refusal(peer, kind, "%v", err)
	}
	return nil
}

// sendHello sends a hello as a message of its own.
func sendHello(s stream, h wire.Hello) error {
	return s.SendMsg(smallMessage(wire.AppendHello(nil, h)))
}

// receiveHello receives the first message. An end frame means that the peer refuses the connection. Any other frame
// except a hello is refused by this end.
func receiveHello(s stream, peer string) (wire.Hello, error) {
	var m mem.BufferSlice
	if err := s.RecvMsg(&m); err != nil {
		return wire.Hello{}, err
	}
	r := wire.NewReader(0)
	r.Reset([][]byte{m.Materialize()})
	m.Free()
	f, ok, err := r.Next()
	if err == nil && ok {
		switch f.Kind {
		case wire.KindHello:
			h, err := wire.ParseHello(f.Body)
			if err == nil {
				return h, nil
			}
			return h, notHello(peer, err)
		case wire.KindEnd:
			kind, reason, err := wire.ParseEnd(f.Body)
			if err == nil {
				return wire.Hello{}, told{refusedBy(peer, kind, reason)}
			}
		default:
		}
	}
	return wire.Hello{}, notHello(peer, err)
}

func notHello(peer string, err error) *remote.RefusedError {
	var format *wire.FormatError
	switch {
	case errors.As(err, &format):
		return refusal(peer, refusalkind.Format, "%v", err)
	case err == nil:
		err = errors.New("what came first is no hello")
	}
	return refusal(peer, refusalkind.Protocol, "%v", err)
}

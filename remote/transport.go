package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/vnode"
)

// Hello is the first message of both ends of a connection; it describes the sender.
type Hello struct {
	Cluster  string
	Lowest   uint32 // lowest format of frames that the sender understands
	Highest  uint32
	Member   vnode.Member
	Address  string // address that other members dial; empty for a client
	Capacity int
	App      string // name of the app and ids of its codecs
	Types    string // types of the app's states, results and events; equal for all instances of one version of the app
	Events   string // fields of an event, see vnode.Shape; other versions of the app compare them
	Outputs  string // the app's outputs and the types of their messages; equal for all members of one version of the app
	Version  uint64 // version of the newest assignment that the sender knows
	Term     uint64
	Store    uuid.UUID // id of the store that the instance uses; zero for a client that has no record yet
	Rank     uint8     // if two instances use different stores, the one of lower rank ends
	Static   bool      // the cluster is static: its configuration lists the members
	Client   bool      // the sender is not a member: it listens nowhere, and gets its frames on the connection that it opened
	// Sender identifies the process at the other end of a connection. It is not transmitted: the transport computes it
	// once for each connection, before it passes the hello to the handler.
	Sender vnode.Sender
}

// Frame is one message to a peer. It is encoded just before it is sent, by one goroutine at a time.
type Frame interface {
	// Size returns the bytes that the frame adds to the queue of its peer.
	Size() int
	// Append appends the encoded frame to b. If it returns an error, only this frame is dropped, and the error is
	// logged.
	Append(b []byte) ([]byte, error)
}

// Tracked is a frame that the transport keeps until the receiver has finished with it. Until then, the transport sends
// it again on each new connection to the same process, in the original order.
type Tracked interface {
	Frame
	// Done is called once, when the receiver has finished with the frame or the transport will not send it again.
	Done()
}

// Handler is the instance that uses a transport. Its methods must return soon, since the goroutine of a connection
// calls them.
type Handler interface {
	// Self returns the current description of this end. The transport sets Client, and sets Address if it is empty.
	Self() Hello
	// Check returns an error to refuse a peer of the same cluster and format. The peer receives the reason. A
	// [*RefusedError] keeps its kind.
	Check(peer Hello) error
	// Up reports that frames sent from now on reach this process of a peer.
	Up(peer Hello)
	// Down reports that they no longer do, and the reason.
	Down(peer Hello, why error)
	// Receive takes a frame. Frames of one connection arrive in the order in which the peer sent them. Data is valid
	// until Receive returns. For a tracked frame, done must be called once, at any time; for others it is nil. An error
	// closes the connection.
	Receive(from Hello, data []byte, done func()) error
}

// Transport moves frames between this instance and its peers. When a connection breaks, it loses frames that are not
// tracked, and repeats tracked frames; receivers detect both by the positions of events (I4).
type Transport interface {
	// Address returns the address that peers dial; empty for a client.
	Address() string
	// Dial keeps a connection to each of these members, and closes the connections to all others.
	Dial(members []Member)
	// Send queues a frame for a peer, named by its instance id, and never waits. It returns false if the frame was
	// dropped; then Done is not called. A frame is dropped if there is no such peer. A frame that is not tracked is
	// also dropped if the peer is down or its queue is full. Senders limit their tracked frames themselves: each counts
	// against a sender's credit until the receiver has finished with it.
	Send(instance string, f Frame) bool
	// GiveUp drops the tracked frames that wait for a peer, and calls their Done, if there is no connection to the
	// peer.
	GiveUp(instance string)
	// Probe asks the instance at an address for its hello, once.
	Probe(ctx context.Context, address string) (Hello, error)
	// Status describes all peers, sorted by instance.
	Status() []PeerStatus
	// Refused counts the connections that this end or the other end refused, by the kind of reason.
	Refused() map[string]uint64
	// Close ends every connection and waits for its goroutines. Frames that are queued for connected peers are still
	// sent if that takes at most half a second. Close may be called twice, but not by a method of the handler.
	Close() error
}

// PeerStatus describes one peer of a transport.
type PeerStatus struct {
	Instance string
	Address  string
	Up       bool
	Queued   int64 // bytes not yet sent, or with which the receiver has not finished
	Sent     uint64
	Received uint64 // frames
	Dropped  uint64 // frames dropped because the queue was full, or because the peer was down and they were not tracked
	Err      error  // reason why there is no connection
}

// peerJSON is a peer with the text of its error.
type peerJSON struct {
	plainPeer
	Err *string
}

type plainPeer PeerStatus

// MarshalJSON encodes the error as its text.
func (p PeerStatus) MarshalJSON() ([]byte, error) {
	shown := peerJSON{plainPeer: plainPeer(p)}
	if p.Err != nil {
		shown.Err = new(p.Err.Error())
	}
	return json.Marshal(shown)
}

// UnmarshalJSON reads what MarshalJSON has written.
func (p *PeerStatus) UnmarshalJSON(data []byte) error {
	var read peerJSON
	err := json.Unmarshal(data, &read)
	if *p = PeerStatus(read.plainPeer); read.Err != nil {
		p.Err = errors.New(*read.Err)
	}
	return err
}

// TransportConfig configures a transport.
type TransportConfig struct {
	Listen    string // "host:port"; empty for a client
	Advertise string // default: the address of Listen
	Insecure  bool   // permits connections off loopback without TLS
	// Cert, Key and CA name PEM files for mutual TLS, which are read again when they change. Without TLS, all three are
	// empty.
	Cert, Key, CA string
	CertName      string // form of the names in certificates, with {id} for the instance; default "{id}"
	MaxFrame      int    // largest encoded frame; bytes, default 16 MiB
	MaxQueue      int64  // untracked frames that may wait for one peer; bytes, default 64 MiB
	Handler       Handler
	Log           *zap.Logger // nil means no log
}

// RefusedError says that one end refused a connection, or ended it because of a message.
//
// Members refuse a process that has a bad certificate or no TLS, or another cluster name, app or
// message format, and continue without it. That process takes over no vnodes as long as they
// respond. Its Open waits or fails, and the error or a status warning gives the reason. Of two
// groups that refuse each other, the larger continues, and in a tie that of the coordinator.
//
// An unrelated TLS server or cluster that has taken the address of a dead member looks like a
// member that refuses. If that keeps a cluster from starting, stop that server. Or stop all
// members, run the program once with the same cluster.name and no other cluster settings, and close
// it. That takes the store over, so nobody looks for the dead member any more.
type RefusedError struct {
	Peer   string // instance id or address
	Kind   string // one word for the reason, such as "tls", "cluster" or "format"
	Reason string
}

func (e *RefusedError) Error() string { return fmt.Sprintf("%s refused: %s", e.Peer, e.Reason) }

// CertificateError says why peers refuse the certificate of this instance, or soon will.
type CertificateError struct {
	File   string
	Reason string // the fault, and the remedy
}

func (e *CertificateError) Error() string { return fmt.Sprintf("certificate %s: %s", e.File, e.Reason) }

// ExposedError says that an address is not on loopback, although no TLS or gossip key protects the traffic (I12).
type ExposedError struct {
	Address string
	Gossip  bool // an address of gossip, not of the transport
}

func (e *ExposedError) Error() string {
	takes := "a certificate, its key and a CA"
	if e.Gossip {
		takes = "a gossip key"
	}
	return fmt.Sprintf("%s is not on loopback: that takes %s, or insecure = true", e.Address, takes)
}

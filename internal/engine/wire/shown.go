package wire

import "github.com/sheaf-go/sheaf/remote"

// Shown is a packet of package presences, with the values that some of these show. Its bytes are valid only while
// the transport's call of Receive lasts.
type Shown struct{ Data []byte }

// Frame returns a frame that calls done once the receiver has it, or never will. So its sender can bound what
// it has in the queue of a peer.
func (s Shown) Frame(done func()) remote.Tracked { return shownFrame{s.Data, done} }

type shownFrame struct {
	data []byte
	done func()
}

// Size implements [remote.Frame].
func (f shownFrame) Size() int { return 1 + len(f.data) }

// Append implements [remote.Frame].
func (f shownFrame) Append(b []byte) ([]byte, error) {
	return append(append(b, kindShown), f.data...), nil
}

// Done implements [remote.Tracked].
func (f shownFrame) Done() { f.done() }

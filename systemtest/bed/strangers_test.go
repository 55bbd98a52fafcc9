//go:build slow

package bed_test

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// impostor starts a second process with the id of a member of a static cluster. In an elastic one the second process would
// replace the first.
func (c *cluster) impostor(start func(id string), id string) {
	if !c.elastic {
		start(id)
	}
}

// twin starts a second process with the id of a member, for a while. It may take over only while nobody reaches the first one.
func (c *cluster) twin(id string) {
	p := c.newGuest(id)
	p.producer = "p-" + p.name
	c.visit(p)
}

// stray starts a process with the id of a member, for a while. By mistake it uses another store.
func (c *cluster) stray(id string) {
	p := c.newGuest(id)
	p.stray, p.store = true, backendtest.NewFaults(c.newObjects(), c.seed)
	c.visit(p)
}

func (c *cluster) newGuest(id string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.newProcess(id)
	c.guests = append(c.guests, p)
	return p
}

func (c *cluster) visit(p *process) {
	c.visitors.Go(p.run)
	c.endLater(p.crash)
}

// liar is a client that sends batches in the names of others.
type liar struct{ hello remote.Hello }

func (l *liar) Self() remote.Hello     { return l.hello }
func (*liar) Check(remote.Hello) error { return nil }
func (*liar) Up(remote.Hello)          {}
func (*liar) Down(remote.Hello, error) {}
func (*liar) Receive(_ remote.Hello, _ []byte, done func()) error {
	if done != nil {
		done()
	}
	return nil
}

// lie sends forged batches to a member: of its own producer, and of a source, which a client may never send.
func (c *cluster) lie(p *process) {
	in := p.instance()
	if in == nil {
		return
	}
	l := &liar{}
	link, err := c.net.Open(remote.TransportConfig{Handler: l})
	if err != nil {
		c.failf("%v", err)
		return
	}
	c.visitors.Go(func() {
		defer func() { _ = link.Close() }()
		ctx, cancel := context.WithTimeout(p.ctx, time.Second)
		defer cancel()
		if l.hello, err = link.Probe(ctx, p.address); err != nil {
			return
		}
		l.hello.Member = vnode.Member{Instance: "liar", Incarnation: uuid.New()}
		link.Dial([]remote.Member{{Instance: p.id, Address: p.address}})
		for st := in.Status(); ctx.Err() == nil; c.pause(ctx, 5*time.Millisecond) {
			h := vnode.Header{Origin: p.producer, Generation: uint64(c.draw(int(st.Record) + 1)), From: uint64(c.draw(50)), To: 1000}
			if c.draw(20) == 0 {
				h = vnode.Header{Origin: "s-" + p.id, Version: l.hello.Version, To: 1000}
			}
			link.Send(p.id, forgery{vnode.ID(c.draw(capacity)), h})
		}
	})
}

// forgery is the frame of a batch without events, in the format that package actors documents.
type forgery struct {
	vnode vnode.ID
	vnode.Header
}

// Size implements [remote.Frame].
func (forgery) Size() int { return 100 }

// Append implements [remote.Frame].
func (f forgery) Append(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(append(b, 1), uint64(f.vnode))
	b = append(binary.AppendUvarint(b, uint64(len(f.Origin))), f.Origin...)
	for _, x := range []uint64{f.Generation, f.Version, f.From, f.To, 0, 0, 0, f.Round, 0 /* base */, 0 /* asks */} {
		b = binary.AppendUvarint(b, x)
	}
	return append(b, 0, 0, 0, 0), nil
}

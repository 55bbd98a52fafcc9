//go:build slow

package bed_test

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/sheaf-go/sheaf"
)

// attach reads a source until its end is sealed.
func (p *worker) attach(name string) {
	in := p.in
	for p.running() {
		end, err := in.Attach(p.ctx, name, source{p.b, p.b.oracle.origin(name)})
		if err != nil {
			p.tracef("attach %s: %v", name, err)
			p.b.pause(p.ctx, 50*time.Millisecond)
			continue
		}
		select {
		case <-end:
		case <-in.Done():
		}
		return
	}
}

// source returns a few events at a time.
type source struct {
	b *bed
	o *origin
}

func (s source) Log() string { return s.o.name }

func (s source) Open(_ context.Context, at uint64) (sheaf.Reader[event], error) {
	if at > s.o.length {
		s.b.failf("source %s was opened at %d of %d events", s.o.name, at, s.o.length)
	}
	s.o.readers.Add(1)
	return &reader{s, at}, nil
}

type reader struct {
	source
	at uint64
}

func (r *reader) Read(ctx context.Context, into []event, _ []uint64) (int, error) {
	if r.at >= r.o.length {
		if !r.o.passing {
			select { // the source stands still, but goes on
			case <-r.b.ending:
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		}
		return 0, io.EOF
	}
	r.b.pause(ctx, 20*time.Millisecond)
	n := 0
	for ; n < min(len(into), 1+r.b.draw(8)) && r.at < r.o.length; n++ {
		r.at++
		e := r.o.event(r.at)
		switch {
		case r.b.sinksFail() && r.b.draw(20) == 0: // the decoder needs a server that fails with the sinks
			r.b.count("postponed records", 1)
			return n, &sheaf.UndecodableError{Position: r.at, Err: sheaf.ErrTryAgain}
		case e.undecodable():
			return n, &sheaf.UndecodableError{Position: r.at, Data: []byte(e.Key), Err: errRefused}
		}
		into[n] = e
	}
	return n, ctx.Err()
}

func (r *reader) Close() error {
	r.o.readers.Add(-1)
	return nil
}

// attachBriefly attaches a source, and soon gives up the call. The cluster must then go on without the source. But if the process dies
// with it, an epoch waits until its member has attached it again.
func (p *worker) attachBriefly() {
	for _, name := range p.b.oracle.passing("t-" + p.id + ".") {
		p.work.Go(func() { p.attach(name) })
	}
	o := newOrigin("t-"+p.name, false, 20)
	o.passing = true
	p.b.oracle.add(o)
	ctx, cancel := context.WithTimeout(p.ctx, time.Duration(p.b.draw(int(300*time.Millisecond))))
	defer cancel()
	if _, err := p.in.Attach(ctx, o.name, source{p.b, o}); err != nil {
		p.tracef("attach %s: %v", o.name, err)
	}
}

// push sends the events of the member's resumable producer, and continues behind the sealed ones.
func (p *worker) push() {
	o := p.b.oracle.origin("r-" + p.id)
	for p.running() {
		if err := p.pushOnce(o); err == nil {
			return
		} else if p.running() {
			p.tracef("push: %v", err)
			p.b.pause(p.ctx, 50*time.Millisecond)
		}
	}
}

func (p *worker) pushOnce(o *origin) error {
	r, err := p.in.Resumable(p.ctx, o.name)
	if err != nil {
		return err
	}
	if r.Sealed() > o.length {
		p.b.failf("%s: producer %s was opened at %d of %d events", p.name, o.name, r.Sealed(), o.length)
	}
	for n := r.Sealed() + 1; n <= o.length; n++ {
		switch err := p.b.told(o.event(n).request(), r.Send(p.ctx, n, o.event(n))); {
		case errors.Is(err, sheaf.ErrClosed) && r.Sealed() == o.length:
			return nil // it was finished before
		case err != nil:
			return err
		}
		p.b.oracle.sent(o, n)
		switch p.b.draw(25) {
		case 0:
			p.b.pause(p.ctx, 40*time.Millisecond)
		case 1:
			if !p.b.oracle.newest(o, n) {
				continue // no epoch is sealed before everything is sent again that vnodes may have
			}
			ctx, cancel := p.user.within(3 * time.Second)
			err := p.b.sealing(r.Flush(ctx))
			if cancel(); err == nil && r.Sealed() < n {
				p.b.failf("%s: flush of %s returned at %d, but only %d is sealed", p.name, o.name, n, r.Sealed())
			}
		}
	}
	return p.b.sealing(r.Finish(p.ctx))
}

// read reads keys of sources and resumable producers, which must hold at least what this process knows to be sealed.
func (p *worker) read() {
	for p.running() && !p.b.isHealed() {
		p.b.pause(p.ctx, 30*time.Millisecond)
		all := p.in.Cuts()
		if len(all) == 0 {
			continue
		}
		cut := all[p.b.draw(len(all))]
		o := p.b.oracle.origin(cut.Source)
		key := o.key(p.b.draw(keysPerOrigin))
		if p.b.draw(3) > 0 {
			p.user.get(o, key, cut.At)
		} else {
			p.getSealed(key)
		}
	}
}

func (p *worker) getSealed(key string) {
	ctx, cancel := p.user.within(5 * time.Second)
	defer cancel()
	known := max(p.in.Status().Epoch, p.b.oracle.newestSealed()) // to any process (I23)
	s, exists, e, err := p.in.GetSealed(ctx, key)
	if err != nil {
		return
	}
	p.b.oracle.readSealed(sealedRead{e, key, s.counted(), exists})
	if e < known {
		p.b.failf("%s: a read had epoch %d, but epoch %d was known before", p.name, e, known)
	}
}

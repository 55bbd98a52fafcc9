//go:build slow

package bed_test

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
)

// worker is the program of a process of a [bed]. It attaches sources, pushes events and reads.
type worker struct {
	*process
	user  user
	b     *bed
	in    *sheaf.Instance[string, event, state]
	emits atomic.Int32 // calls of the sink that have not returned
	taken sheaf.Epoch  // newest epoch that the sink took
	term  uint64       // term in which it did
}

func (b *bed) newWorker(p *process) program {
	return &worker{process: p, b: b, user: user{b: b, name: p.name, producer: p.producer, ctx: p.ctx}}
}

// workerOf returns the program of a process that is open.
func workerOf(p *process) *worker { return p.program.(*worker) }

// open implements [program].
func (p *worker) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	app := appOf(p.update, everything.To(sheaf.SinkFunc[states](p.emit)), applied.To(p.b.sink), rejected.To(p.b.letters))
	app.Wake, app.RejectTo = p.wake, rejected
	p.in, err = sheaf.Open(ctx, cfg, app)
	p.user.api = p.in
	return p.in, err
}

// closed implements [program].
func (p *worker) closed() { p.b.oracle.closed(p.name, p.b.sealed()) }

// begin implements [program].
func (p *worker) begin() {
	p.work.Go(func() { p.user.produce(math.MaxInt) })
	if p.b.plain {
		return
	}
	for _, name := range p.b.sourcesOf(p.id) {
		p.work.Go(func() { p.attach(name) })
	}
	p.work.Go(p.push)
	p.work.Go(p.read)
	p.work.Go(p.attachBriefly)
}

// update panics at some events, once at each, after it has changed the state.
func (p *worker) update(turn *sheaf.Turn, s *state, e event) error {
	applied.Emit(turn, e)
	err := apply(turn, s, e)
	if e.Deletes {
		sheaf.Answer(turn, state{})
	} else {
		sheaf.Answer(turn, s.counted())
	}
	setWakeup(turn, s, e)
	if p.b.panics(e) {
		panic("injected")
	}
	return err
}

// wake checks that a wake-up comes once for each time that was set, and not too early (I14).
func (p *worker) wake(turn *sheaf.Turn, key string, s *state) error {
	if now := turn.Now().UnixMilli(); s.Due == 0 || now < s.Due {
		p.b.failf("%s: key %s wakes up at %d, and the time that was set is %d", p.name, key, now, s.Due)
	}
	s.Due = 0
	p.b.count("wake-ups", 1)
	return nil
}

// emit is the sink.
func (p *worker) emit(ctx context.Context, m sheaf.Messages[states]) error {
	r := result{m.Last().Epoch, m.Cuts, m.All[0].Value}
	if p.stray {
		return nil
	}
	if p.emits.Add(1) > 1 {
		p.b.failf("%s: the sink was given epoch %d before it had returned", p.name, r.Epoch)
	}
	defer p.emits.Add(-1)
	in := p.instance()
	if in != nil && p.b.draw(3) == 0 && p.b.sinksFail() {
		return p.hang(ctx, in)
	}
	if err := p.b.sinkFault(ctx); err != nil {
		return err
	}
	if in != nil {
		term := in.Status().Term
		if r.Epoch <= p.taken && term == p.term {
			p.b.failf("%s: the sink took epoch %d, and was then given epoch %d in the same term", p.name, p.taken, r.Epoch)
		}
		p.taken, p.term = r.Epoch, term
	}
	if err := p.b.oracle.emitted(r); err != nil {
		p.b.failf("%s: %v", p.name, err)
	}
	p.b.count("results", 1)
	return nil
}

// hang keeps a call of the sink until the instance gives it up, or the sinks work again. An instance that knows another coordinator must
// give it up at once.
func (p *worker) hang(ctx context.Context, in instance) error {
	for deposed := 0; ctx.Err() == nil && p.b.sinksFail(); <-time.After(10 * time.Millisecond) {
		if st := in.Status(); st.Coordinator != st.Member {
			deposed++
		}
		if deposed > 100 {
			p.b.failf("%s: the sink is still called, a second after another coordinator was known", p.name)
			break
		}
	}
	return errSink
}

// panics reports whether the update of an event panics: once, for a few events.
func (b *bed) panics(e event) bool {
	if (e.N+b.seed*7)%197 != 0 {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	again := b.panicked[e]
	b.panicked[e] = true
	return !again && !b.healed
}

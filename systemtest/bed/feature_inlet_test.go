package bed_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"reflect"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

const (
	inletName   = "lines"
	inletSource = "sheaf:inlet/" + inletName
)

// inlet adds a log that the actors of one member pass to an inlet. They lose, repeat and reorder its messages.
var inlet = feature{"inlet", func(r *pipeline) { r.logs = append(r.logs, &factLog{name: inletSource, pushed: true}) }}

// message returns the range of the facts in a message. An odd number has three, and an even one none.
func (l *factLog) message(n uint64) (from, to int) {
	return min(int(n/2*3), len(l.facts)), min(int((n+1)/2*3), len(l.facts))
}

func (l *factLog) lastMessage() uint64 { return uint64((len(l.facts) + 2) / 3 * 2) }

// supply passes a log through an inlet, and then ends its source.
func (j *job) supply(l *factLog) error {
	if slices.ContainsFunc(j.in.Cuts(), func(c sheaf.Cut) bool { return c.Source == l.name && c.Ended }) {
		return nil
	}
	if err := j.runActors(l); err != nil {
		return err
	}
	producer, err := j.in.Resumable(j.p.ctx, l.name)
	if err != nil {
		return err
	}
	if err := j.sealing(producer.Finish(j.p.ctx)); !errors.Is(err, sheaf.ErrClosed) {
		return err
	}
	return nil
}

// runActors runs an inlet with its producer, until the log has ended and is sealed.
func (j *job) runActors(l *factLog) error {
	props, err := bridge.Inlet(j.p.ctx, j.in, inletName, bridge.Config{Pending: 1 + j.draw(16)})
	if err != nil {
		return err
	}
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	system := actor.NewActorSystem(actor.WithLoggerFactory(silent))
	// Without subscribers: the log of dead letters has a goroutine that nobody can end.
	reflect.ValueOf(system.EventStream).Elem().SetZero()
	sealed, finish := context.WithCancel(j.p.ctx)
	defer finish()
	stage := system.Root.Spawn(props)
	producer := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor {
		return &lineProducer{j: j, log: l, stage: stage, finish: finish}
	}))
	defer func() {
		_ = system.Root.StopFuture(producer).Wait()
		_ = system.Root.StopFuture(stage).Wait()
	}()

	for exist := 0; err == nil; {
		var more []fact
		more, err = l.await(j.p.ctx, j.r, uint64(exist))
		exist += len(more)
		system.Root.Send(producer, logHas(exist))
	}
	if err != io.EOF {
		return err
	}
	<-sealed.Done()
	return j.p.ctx.Err()
}

// logHas tells a producer how many facts exist.
type logHas int

// lineProducer is the producer of a log that grows, together with unreliable parsers.
type lineProducer struct {
	j        *job
	log      *factLog
	stage    *actor.PID
	finish   func()
	exist    int
	demanded []uint64 // and not sent yet
}

func (p *lineProducer) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		bridge.Supply(c, p.stage)
	case logHas:
		p.exist = int(m)
	case bridge.Demand:
		for n := m.From; n <= min(m.To, p.log.lastMessage()); n++ {
			p.demanded = slices.Insert(p.demanded, p.j.draw(1+len(p.demanded)), n)
		}
		if m.Sealed >= p.log.lastMessage() {
			p.finish()
		}
	}
	p.demanded = slices.DeleteFunc(p.demanded, func(n uint64) bool {
		from, to := p.log.message(n)
		if to > p.exist {
			return false
		}
		for range (29 + p.j.draw(34)) / 30 { // mostly once, but also never or twice
			bridge.Put(c, p.stage, n, p.log.facts[from:to]...)
		}
		return true
	})
}

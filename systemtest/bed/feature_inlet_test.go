//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

const (
	inletName   = "lines"
	inletSource = "sheaf:inlet/" + inletName
)

// inlet adds a log that the actors of one member pass to an inlet; see [inletActors]. Their parser
// gives the facts of a message in another order each time.
var inlet = feature{"inlet", func(r *pipeline) { r.logs = append(r.logs, &factLog{name: inletSource, pushed: true}) }}

// factMessage is the range of the facts in a message.
type factMessage struct{ from, to int }

// messages divides a log. A message has up to three facts, or a garbled one, and an empty one follows it.
func (l *factLog) messages() (all []factMessage) {
	for from := 0; from < len(l.facts); {
		to := from + 1
		for to < min(from+3, len(l.facts)) && !l.facts[from].Garbled && !l.facts[to].Garbled {
			to++
		}
		all = append(all, factMessage{from, to}, factMessage{to, to})
		from = to
	}
	return all
}

// supply passes a log through an inlet, until its end is sealed.
func (j *job) supply(l *factLog) error {
	if slices.ContainsFunc(j.in.Cuts(), func(c sheaf.Cut) bool { return c.Source == l.name && c.Ended }) {
		return nil
	}
	props, err := bridge.Inlet(j.p.ctx, j.in, inletName, bridge.Config{Pending: 1 + j.draw(16)})
	if err != nil {
		return err
	}

	// The log appears bit by bit, so after a restart it is at first shorter than what is sealed.
	var exist atomic.Int64
	var ends atomic.Bool
	messages := l.messages()
	actors := &inletActors{
		job:    j,
		silent: j.draw(4) == 0,
		newest: func() (uint64, bool) {
			ends, exist := ends.Load(), int(exist.Load())
			n, _ := slices.BinarySearchFunc(messages, exist+1, func(m factMessage, to int) int { return m.to - to })
			return uint64(n), ends
		},
		parse: func(c actor.Context, to *actor.PID, n uint64) { j.parse(c, to, n, l.facts, messages[n-1]) },
	}
	actors.start(props)
	defer actors.stop()
	for err == nil {
		var more []fact
		more, err = l.await(j.p.ctx, j.r, uint64(exist.Load()))
		exist.Add(int64(len(more)))
		ends.Store(err == io.EOF)
		actors.logHasGrown()
	}
	if err != io.EOF {
		return err
	}
	if err := actors.awaitEnd(); err != nil || !actors.silent {
		return err
	}

	// A program may also end its inlet as a resumable producer.
	actors.stop()
	producer, err := j.in.Resumable(j.p.ctx, l.name)
	if err != nil {
		return err
	}
	if err := j.sealing(producer.Finish(j.p.ctx)); !errors.Is(err, sheaf.ErrClosed) {
		return err
	}
	return nil
}

// parse puts the facts of a message in a drawn order.
func (j *job) parse(c actor.Context, inlet *actor.PID, n uint64, facts []fact, m factMessage) {
	if m.to > m.from && facts[m.from].Garbled {
		bridge.PutUndecodable(c, inlet, n, fmt.Append(nil, facts[m.from].ID), errRefused)
		return
	}
	var events []fact
	for _, f := range facts[m.from:m.to] {
		events = slices.Insert(events, j.draw(1+len(events)), f)
	}
	bridge.Put(c, inlet, n, events...)
}

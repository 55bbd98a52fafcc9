//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/sheaf-go/sheaf"
)

// sources adds logs, which are read at their own speeds: so the facts of a key come in any order.
var sources = feature{"several sources", func(r *pipeline) {
	for range 1 + r.plan.draw(2) {
		r.logs = append(r.logs, &factLog{name: fmt.Sprint("log", len(r.logs))})
	}
}}

// resumable adds a log that the program of one member sends.
var resumable = feature{"resumable", func(r *pipeline) { r.logs = append(r.logs, &factLog{name: "pushed", pushed: true}) }}

func (j *job) push(l *factLog) error {
	producer, err := j.in.Resumable(j.p.ctx, l.name)
	if err != nil {
		return err
	}
	for at := producer.Sealed(); ; {
		next, err := l.await(j.p.ctx, j.r, at)
		if err == io.EOF {
			if err = j.sealing(producer.Finish(j.p.ctx)); errors.Is(err, sheaf.ErrClosed) {
				return nil // it was finished before
			}
		}
		if len(next) == 0 {
			return err
		}
		for _, f := range next {
			at++
			if err := j.told(f.request(), producer.Send(j.p.ctx, at, f)); err != nil {
				return err
			}
		}
	}
}

// earlyEnd lets the logs end while the operator still works.
var earlyEnd = feature{"early end", func(r *pipeline) { r.endsSoon = true }}

// severalKeys gives some facts a second key.
var severalKeys = feature{"several keys", func(r *pipeline) {
	r.shapes = append(r.shapes, func(_ *factLog, f *fact) {
		if r.plan.draw(4) == 0 {
			f.Also = r.drawKey()
		}
	})
}}

// stragglers makes some facts older than the lateness allows.
var stragglers = feature{"late events", func(r *pipeline) {
	r.shapes = append(r.shapes, func(_ *factLog, f *fact) {
		if r.plan.draw(4) == 0 && f.Also == "" && r.kindOf(f.Key).straggling {
			f.At, f.Straggles = f.At-int64(r.plan.draw(int((lateness+2*mostGrace)/time.Millisecond))), true
		}
	})
}}

// fastEpochs seals hundreds of epochs a second while facts come.
var fastEpochs = feature{"fast epochs", func(r *pipeline) {
	r.gap, r.first.base.Epoch, r.first.latency, r.first.delay = 7*time.Millisecond, time.Millisecond, 800*time.Microsecond, 100*time.Microsecond
}}

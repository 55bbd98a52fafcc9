//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
)

// asks lets the program of one member ask a key for one request after another, each once. When the app has gone back, which undoes the later
// ones, the program begins with the first request again. Each answer must hold exactly the requests up to its own.
var asks = feature{"ask", func(r *pipeline) {
	requests := make([]fact, 3+r.plan.draw(5))
	for i := range requests {
		requests[i] = fact{ID: 1<<32 + uint64(i), Key: asked.name + "/0"}
	}
	answered := map[int32]int{} // by the number of times that the app had gone back; the lock progress guards it
	r.kinds, r.extra = append(r.kinds, &asked), append(r.extra, requests...)
	r.holds = append(r.holds, func() bool { return answered[r.first.returns.Load()] < len(requests) })
	r.programs = append(r.programs, func(j *job) {
		if j.p.id != j.members[len(j.members)-1] || j.trial {
			return
		}
		returns := j.returns.Load()
		j.keepTrying("ask", func() error {
			producer, err := j.in.Producer(j.p.ctx, j.p.producer)
			for n := 0; err == nil && n < len(requests); n++ {
				r.when(j.p.ctx.Done(), func() bool { n = max(n, answered[returns]-1); return n < len(requests)*r.released/100 })
				if err = j.ask(producer, requests[:n+1], returns); err == nil {
					r.change(func() { answered[returns] = max(answered[returns], n+1) })
				}
			}
			if err != nil {
				return err
			}
			return j.sealing(producer.Close(j.p.ctx))
		})
	})
}}

// ask asks for the last of some requests.
func (j *job) ask(producer *sheaf.Producer[string, fact], requests []fact, returns int32) error {
	ctx, cancel := context.WithTimeout(j.p.ctx, 10*time.Second)
	defer cancel()
	last := requests[len(requests)-1]
	got, err := sheaf.AskOnce[answer](ctx, producer, sheaf.Once{ID: fmt.Sprint(last.ID)}, last)
	if _, refused := errors.AsType[*sheaf.RefusedError](err); refused || errors.Is(err, sheaf.ErrNoAnswer) || err == nil && got.Tally != tallyOf(requests...) {
		j.failf("%s: request %d was answered with %+v (%v), want %+v", j.p.name, len(requests), got, err, tallyOf(requests...))
	}
	if err == nil {
		j.r.tries.answered(got.Drew, returns)
	}
	return j.told(last.request(), err)
}

type answer struct {
	Tally tally
	Drew  uint64
}

var asked = kind{
	name: "asked", apart: true, plain: tallies.plain,
	update: func(t turn, s *holding, f fact) error {
		err := tallies.update(t, s, f)
		sheaf.Answer(t.Turn, answer{s.Tally, t.try.Drew})
		return err
	},
}

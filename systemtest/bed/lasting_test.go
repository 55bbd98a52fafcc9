//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
)

const (
	// contained is how long a lasting fault may keep healthy keys from being sealed.
	contained = 15 * time.Second
	// idleWatch is how long the cluster idles with the fault, so that a process that was left out has the time to do harm.
	idleWatch = 12 * time.Second
)

var errLasting = errors.New("this fault lasts")

// lastingFault is a fault that does not heal by itself.
type lastingFault struct {
	name    string
	elastic bool // only an elastic cluster can do without the victim
	// begin returns the words with which a status must name the cause, and what an operator does in the end, if anything.
	begin func(victim *process) (cause string, wayOut func())
}

// endure checks I15 in every other schedule: with a lasting fault, healthy keys are sealed, a status names the cause, and the members stay
// as they are. The rest of the schedule shows that nothing is lost.
func (b *bed) endure() {
	if b.plan.draw(2) == 0 || b.failed() {
		return
	}
	faults := slices.DeleteFunc([]lastingFault{
		{"store", true, b.denyStore},
		{"refusal", true, b.refuse},
		{"firewall", true, b.wallOff},
		{"sink", false, b.breakSink},
		{"source", false, b.breakSource},
		{"orphans", false, b.orphan},
	}, func(f lastingFault) bool {
		tie := f.name == "firewall" && len(b.members) == 2 // either side may serve
		return f.elastic && !b.elastic || tie
	})
	f, i := faults[b.plan.draw(len(faults))], b.plan.draw(len(b.members))
	victim, well := b.processOf(b.members[i]), b.processOf(b.members[(i+1)%len(b.members)])
	if f.name == "refusal" && len(b.members) == 2 && well.instance().Status().Coordinator.Instance == victim.id {
		victim, well = well, victim // of two members that refuse each other, the coordinator stays
	}
	b.tracef("LASTING %s %s", f.name, victim.name)
	b.count("lasting "+f.name, 1)
	cause, wayOut := f.begin(victim)
	b.probe(well, contained)
	b.await("a status names the lasting fault", func() bool { return b.names(cause) })
	if f.elastic {
		b.await("the victim is left out", func() bool { return len(well.instance().Status().Members) == len(b.members)-1 })
	}
	before := well.instance().Status()
	<-time.After(idleWatch)
	b.probe(well, swift)
	if after := well.instance().Status(); f.elastic && (after.Term != before.Term || len(after.Members) != len(before.Members)) {
		b.failf("the members changed from %v in term %d to %v in term %d", before.Members, before.Term, after.Members, after.Term)
	}
	if wayOut != nil {
		wayOut()
	}
	b.await("every member has its vnodes", b.whole)
}

// names reports whether a problem of some member has these words, or they are the name of an input that nobody reads.
func (b *bed) names(cause string) bool {
	for _, id := range b.members {
		if in := b.processOf(id).instance(); in != nil {
			if slices.Contains(in.Status().Unread, cause) {
				return true
			}
			for _, p := range in.Status().Problems {
				if strings.Contains(fmt.Sprint(p.Doing, p.Err), cause) {
					return true
				}
			}
		}
	}
	return false
}

// denyStore lets the writes of a process fail or hang until its end.
func (b *bed) denyStore(victim *process) (string, func()) {
	victim.store.Add(backendtest.Rule{Op: backendtest.Create, Hold: b.plan.draw(2) == 0, Err: errLasting})
	return victim.id + " cannot use the store", victim.crash
}

// refuse makes the others refuse a process until its end.
func (b *bed) refuse(victim *process) (string, func()) {
	b.net.Refuse(victim.id, refusalkind.TLS)
	for _, other := range b.members {
		b.net.Reset(victim.id, other)
	}
	return "members refuse this instance", func() { victim.crash(); b.net.Refuse(victim.id, "") }
}

// wallOff cuts the links of a member, which still reaches the store.
func (b *bed) wallOff(victim *process) (string, func()) {
	return "instance " + victim.id + " at " + victim.address + " is no member", b.net.Isolate(victim.id)
}

// breakSink takes the database down. It is repaired only to see that it gets every message.
func (b *bed) breakSink(*process) (string, func()) {
	b.sink.down.Store(true)
	return errLasting.Error(), func() { b.sink.down.Store(false) }
}

// breakSource attaches a source that fails for ever behind its first events.
func (b *bed) breakSource(victim *process) (string, func()) {
	o := newOrigin("broken", false, 20)
	o.passing = true
	if _, err := workerOf(victim).in.Attach(victim.ctx, o.name, brokenSource{source{b, b.oracle.add(o)}}); err != nil {
		b.failf("%s: %v", victim.name, err)
	}
	return errLasting.Error(), nil
}

// orphan lets a process die with unsealed events of a source and a resumable producer, which nobody opens again.
func (b *bed) orphan(victim *process) (string, func()) {
	in, read, pushed := workerOf(victim).in, newOrigin("orphan-s", false, 100_000), newOrigin("orphan-r", false, 40)
	read.passing, pushed.passing = true, true
	ctx, cancel := context.WithTimeout(victim.ctx, patience)
	defer cancel()
	r, err := in.Resumable(ctx, b.oracle.add(pushed).name)
	if err == nil {
		_, err = in.Attach(ctx, read.name, source{b, b.oracle.add(read)})
	}
	for n := uint64(1); n <= pushed.length && err == nil; n++ {
		if err = r.Send(ctx, n, pushed.event(n)); err == nil && n == pushed.length/2 {
			err = r.Flush(ctx)
		}
	}
	if err != nil {
		b.failf("%s: %v", victim.name, err)
	}
	b.pause(ctx, 30*time.Millisecond)
	victim.crash()
	return pushed.name, nil
}

// brokenSource fails where a source would end.
type brokenSource struct{ source }

func (s brokenSource) Open(ctx context.Context, at uint64) (sheaf.Reader[event], error) {
	r, err := s.source.Open(ctx, at)
	return brokenReader{r}, err
}

type brokenReader struct{ sheaf.Reader[event] }

func (r brokenReader) Read(ctx context.Context, into []event, positions []uint64) (int, error) {
	n, err := r.Reader.Read(ctx, into, positions)
	if err != nil {
		err = errLasting
	}
	return n, err
}

package window_test

import (
	"math/rand/v2"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// process is one run of a program on a store that outlasts it.
type process struct {
	*sheaf.Instance[string, event, state]
	x    *trial
	logs map[string]*sheaf.Resumable[event]
}

func (x *trial) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// open runs an app that [trial.complete] has returned.
func (x *trial) open(dir string, a app, logs ...string) *process {
	x.t.Helper()
	cfg := sheaf.Config{Epoch: 100 * time.Millisecond, Log: x.log}
	if dir != "" {
		cfg.State = backend.Local(dir)
	}
	cfg.State.VnodeCapacity = 4
	in, err := sheaf.Open(x.t.Context(), cfg, a)
	x.must(err)
	p := &process{Instance: in, x: x, logs: map[string]*sheaf.Resumable[event]{}}
	for _, name := range logs {
		p.logs[name], err = in.Resumable(x.t.Context(), name)
		x.must(err)
	}
	return p
}

// write sends events through a log, and waits until the wake-ups of their time are sealed.
func (p *process) write(log string, events ...event) {
	p.x.t.Helper()
	r := p.logs[log]
	p.x.must(r.SendBatch(p.x.t.Context(), r.Sealed()+1, events))
	p.x.must(r.Flush(p.x.t.Context()))
	<-time.After(time.Second)
}

func (p *process) stop() {
	p.x.t.Helper()
	p.x.must(p.Close(p.x.t.Context()))
	<-time.After(time.Minute) // the actor system leaves a timer
}

// finish ends all logs, and then the process. No key may be left.
func (p *process) finish() {
	p.x.t.Helper()
	for _, r := range p.logs {
		p.x.must(r.Finish(p.x.t.Context()))
	}
	<-time.After(5 * time.Second)
	for key, s := range p.Scan(p.x.t.Context()).All() {
		p.x.t.Errorf("key %q is left: %+v", key, s)
	}
	p.stop()
}

// writeApart deals events, which are in the order of their times, to two logs, and writes those at very different paces.
func (p *process) writeApart(seed uint64, events []event) {
	r, logs := rand.New(rand.NewPCG(seed, 1)), [2][]event{}
	for _, e := range events {
		i := r.IntN(2)
		logs[i] = append(logs[i], e)
	}
	for len(logs[0])+len(logs[1]) > 0 {
		i := r.IntN(2)
		if n := min(len(logs[i]), 1+r.IntN(len(events)/4)); n > 0 {
			p.write([]string{"north", "south"}[i], logs[i][:n]...)
			logs[i] = logs[i][n:]
		}
	}
}

// wantLetters checks that there is one dead letter with each text, and no other.
func (x *trial) wantLetters(texts ...string) {
	x.t.Helper()
	all := x.letters.All()
	for _, text := range texts {
		n := 0
		for _, m := range all {
			if strings.Contains(m.Value.Reason, text) {
				n++
			}
		}
		if n != 1 {
			x.t.Errorf("%d dead letters say %q, want 1", n, text)
		}
	}
	if len(all) != len(texts) {
		x.t.Errorf("got the dead letters %+v, want %d", all, len(texts))
	}
}

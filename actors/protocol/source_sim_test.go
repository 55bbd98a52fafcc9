package protocol_test

import (
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	simVnodes = 3
	simLength = 60 // events of each source; the one at position p belongs to vnode p modulo simVnodes

	vnodeRestarts  = 1 // percent of the faulty steps
	sourceRestarts = 1 // percent of the faulty steps
)

// TestSourceRulesStayAsReleased runs two sources and the rules of three vnodes through seeded schedules. Messages are lost, repeated and
// reordered, vnodes and sources restart, and repairs send all back to the seal. Every epoch must hold exactly the events up to its cuts
// (I4, I5), and the last one all events. A digest of all batches and cuts pins the behaviour of the release.
func TestSourceRulesStayAsReleased(t *testing.T) {
	digest := fnv.New64a()
	for seed := range uint64(200) {
		w := newWorld(t, seed, digest)
		for step := 0; !w.done(); step++ {
			if step == 20_000 {
				t.Fatalf("seed %d: the cuts stay at %v, want %d", seed, w.view.Cuts, simLength)
			}
			w.faulty = step < 600
			w.step()
		}
	}
	if got, want := digest.Sum64(), uint64(0x27f0c022cc2fcf86); got != want {
		t.Errorf("the batches and cuts have the digest %#x, want %#x: the released rules must not change", got, want)
	}
}

// state lists the positions of the events that a vnode has applied, by source.
type state map[string][]uint64

func (s state) clone() state {
	out := state{}
	for source, positions := range s {
		out[source] = slices.Clone(positions)
	}
	return out
}

type batch struct {
	header vnode.Header
	events []uint64
}

type simSource struct {
	name    string
	rules   *protocol.SourceRules
	view    *vnode.View
	buffers [simVnodes][]uint64
}

type simVnode struct {
	rules *vnode.Rules
	state state
	held  []batch
}

type capture struct {
	slice vnode.SliceID
	at    vnode.Positions
	state state
}

// world is one schedule. It is also the coordinator and the store, which never fail.
type world struct {
	t        *testing.T
	seed     uint64
	r        *rand.Rand
	trace    io.Writer
	faulty   bool
	inFlight []func()

	view    *vnode.View
	sealed  [simVnodes]state
	sources []*simSource
	vnodes  [simVnodes]*simVnode
	lives   uint64

	attempt  vnode.Attempt
	captures map[vnode.ID]capture // of the attempt
}

const simSender vnode.Sender = 1

func newWorld(t *testing.T, seed uint64, trace io.Writer) *world {
	w := &world{t: t, seed: seed, r: rand.New(rand.NewPCG(seed, 0)), trace: trace, view: &vnode.View{
		Seq: 1, Sources: []string{"s", "t"}, Readers: []vnode.Sender{simSender, simSender}, Tips: make([]vnode.SliceID, simVnodes),
		Assignment: vnode.Assignment{
			Version: 1, Members: []vnode.Member{{Instance: "n"}}, Owners: make([]int, simVnodes), Sources: []vnode.SourceOwner{{Source: "s"}, {Source: "t"}},
		},
	}}
	for _, name := range w.view.Sources {
		w.sources = append(w.sources, w.newSource(name))
	}
	for v := range vnode.ID(simVnodes) {
		w.restore(v)
	}
	return w
}

func (w *world) newSource(name string) *simSource {
	return &simSource{name: name, rules: protocol.NewSourceRules(name, simSender, w.view), view: w.view}
}

func (w *world) done() bool {
	return !slices.ContainsFunc(w.sources, func(s *simSource) bool { return !s.rules.Ended() || s.rules.Sealed() < simLength })
}

func (w *world) fails(percent int) bool { return w.faulty && w.r.IntN(100) < percent }

func (w *world) post(deliver func()) {
	if w.fails(5) {
		return
	}
	if w.inFlight = append(w.inFlight, deliver); w.fails(5) {
		w.inFlight = append(w.inFlight, deliver)
	}
}

func (w *world) step() {
	i, v := w.r.IntN(len(w.sources)), vnode.ID(w.r.IntN(simVnodes))
	switch {
	case w.fails(vnodeRestarts):
		w.restore(v)
	case w.fails(sourceRestarts):
		w.sources[i] = w.newSource(w.sources[i].name)
	case w.fails(1) && w.fails(30):
		next := *w.view
		next.Seq++
		next.Assignment.Version, next.Repaired = next.Seq, next.Seq
		w.view = &next
	case w.r.IntN(60) == 0 || w.attempt.Number == uint64(w.view.Epoch):
		w.attempt, w.captures = vnode.Attempt{Number: w.attempt.Number + 1, Version: w.view.Assignment.Version}, map[vnode.ID]capture{}
	case w.r.IntN(5) == 0:
		w.carryOut(v, w.vnodes[v].rules.Learn(w.view), batch{})
	default:
		w.turn(w.sources[i], v)
	}
	for n := w.r.IntN(4); n > 0 && len(w.inFlight) > 0; n-- {
		at := w.r.IntN(min(len(w.inFlight), 3))
		deliver := w.inFlight[at]
		w.inFlight = slices.Delete(w.inFlight, at, at+1)
		deliver()
	}
	w.seal()
}

// turn lets a source learn, read an event, and send to one vnode.
func (w *world) turn(s *simSource, v vnode.ID) {
	if w.r.IntN(3) == 0 {
		if s.view.Repaired != w.view.Repaired {
			clear(s.buffers[:])
		}
		s.view = w.view
		s.rules.Learn(w.view)
		s.rules.Open(w.attempt)
	}
	if at := s.rules.At() + 1; at > simLength {
		s.rules.End()
	} else if s.rules.Replaying() || w.r.IntN(4) == 0 {
		if to := vnode.ID(at % simVnodes); !s.rules.Replaying() || s.rules.Takes(to, at) {
			s.buffers[to] = append(s.buffers[to], at)
		}
		s.rules.See(vnode.Millis(10 * at))
		s.rules.Advance(at)
	}
	if w.r.IntN(20) == 0 && !s.rules.Replaying() {
		nothingInFlight := func(vnode.ID) bool { return false }
		s.rules.AskAgain(nothingInFlight)
		for _, rewound := range s.rules.Resend(nothingInFlight) {
			s.buffers[rewound] = nil
		}
	}
	w.flush(s, v)
}

func (w *world) flush(s *simSource, v vnode.ID) {
	for s.rules.Ready() {
		h, due := s.rules.Flush(v)
		if !due {
			return
		}
		n, _ := slices.BinarySearch(s.buffers[v], h.To+1)
		b := batch{h, s.buffers[v][:n:n]}
		s.buffers[v] = s.buffers[v][n:]
		_, _ = fmt.Fprintln(w.trace, v, h.Origin, h.Version, h.Round, h.From, h.To, h.Barrier.Number, uint64(h.Epoch), b.events)
		w.post(func() { w.deliver(v, b) })
	}
}

func (w *world) restore(v vnode.ID) {
	positions := vnode.Positions{}
	for source, at := range w.view.Cuts {
		positions[source] = vnode.Position{At: at}
	}
	w.lives++
	rules := vnode.NewRules(w.view.Assignment.Members[0], v, vnode.Activation{N: w.lives}, w.view, w.view.Tips[v], positions)
	w.vnodes[v] = &simVnode{rules: rules, state: w.sealed[v].clone()}
	for _, r := range rules.Announce() {
		w.reply(r)
	}
}

func (w *world) deliver(v vnode.ID, b batch) { w.carryOut(v, w.vnodes[v].rules.Deliver(&b.header), b) }

func (w *world) carryOut(v vnode.ID, step vnode.Step, b batch) {
	n := w.vnodes[v]
	if step.Lost {
		w.restore(v)
		return
	}
	for _, at := range b.events {
		if step.Apply && at > step.Above {
			n.state[b.header.Origin] = append(n.state[b.header.Origin], at)
		}
	}
	if c := step.Capture; c != nil && c.Attempt == w.attempt && c.Base == w.view.Tips[v] {
		w.captures[v] = capture{c.Slice, c.Sources, n.state.clone()}
	}
	if step.Hold {
		n.held = append(n.held, b)
	}
	if step.Reply.Kind != vnode.NoReply {
		w.reply(step.Reply)
	}
	if held := n.held; step.Release {
		n.held = nil
		for _, b := range held {
			w.deliver(v, b)
		}
	}
}

func (w *world) reply(r vnode.Reply) {
	w.post(func() {
		if s := w.sources[slices.Index(w.view.Sources, r.Origin)]; s.rules.Reply(r) {
			s.buffers[r.Vnode] = nil
		}
	})
}

// seal seals the attempt if every vnode has captured at the cuts that the sources name, and checks the epoch.
func (w *world) seal() {
	if len(w.captures) < simVnodes || w.attempt.Version != w.view.Assignment.Version {
		return
	}
	next := *w.view
	next.Seq, next.Epoch = next.Seq+1, vnode.Epoch(w.attempt.Number)
	next.Cuts, next.Newest, next.Tips = map[string]uint64{}, map[string]vnode.Millis{}, nil
	for _, s := range w.sources {
		cut, named := s.rules.Cut()
		elsewhere := func(c capture) bool { return c.at[s.name].At != cut.At }
		if !named || cut.Attempt != w.attempt || slices.ContainsFunc(slices.Collect(maps.Values(w.captures)), elsewhere) {
			return
		}
		if cut.Newest != vnode.Millis(10*cut.At) {
			w.t.Fatalf("seed %d: the cut %s:%d has the time %d, want %d", w.seed, s.name, cut.At, cut.Newest, 10*cut.At)
		}
		next.Cuts[s.name], next.Newest[s.name] = cut.At, cut.Newest
		_, _ = fmt.Fprintln(w.trace, s.name, cut.At, cut.Ended)
	}
	for v := range vnode.ID(simVnodes) {
		w.sealed[v], next.Tips = w.captures[v].state, append(next.Tips, w.captures[v].slice)
		w.check(v, next.Cuts)
	}
	w.view, w.captures = &next, map[vnode.ID]capture{}
}

func (w *world) check(v vnode.ID, cuts map[string]uint64) {
	for source, cut := range cuts {
		var want []uint64
		for at := uint64(1); at <= cut; at++ {
			if vnode.ID(at%simVnodes) == v {
				want = append(want, at)
			}
		}
		if got := w.sealed[v][source]; !slices.Equal(got, want) {
			w.t.Fatalf("seed %d: vnode %d seals the events %v of %s, want %v", w.seed, v, got, source, want)
		}
	}
}

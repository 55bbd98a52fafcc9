package ingest

import (
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/internal/roomtest"
	"github.com/sheaf-go/sheaf/internal/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestNothingUnderWayIsSentAgain shows that silence alone causes no copies for a vnode while batches to it are in flight: for
// an instance that is away, copies would pile up without a bound (I8).
func TestNothingUnderWayIsSentAgain(t *testing.T) {
	toFirst := func(v vnode.ID) bool { return v == 0 }
	p := protocol.NewProducerRules[int]("p", 1, 0, 2)
	for v := range vnode.ID(2) {
		p.Count()
		p.Flush(v, int(v))
	}
	if got := p.Resend(toFirst); len(got) != 1 || got[0].Vnode != 1 {
		t.Errorf("a producer sends again %+v, want what vnode 1 lacks", got)
	}
	s := protocol.NewSourceRules("s", 0, &vnode.View{Assignment: vnode.Assignment{Owners: []int{0, 0}}})
	s.Advance(1)
	for v := range vnode.ID(2) {
		s.Flush(v) // asks v for its position
		s.Flush(v)
		s.Reply(vnode.Reply{Kind: vnode.Took, Vnode: v, Origin: "s"})
	}
	if got := s.Resend(toFirst); len(got) != 1 || got[0] != 1 {
		t.Errorf("a source sends again to %v, want vnode 1", got)
	}
}

// TestWhatIsLostWithABatchIsReadOnce: the first vnode that reports a missing batch makes its source read again, only once,
// for all vnodes with unanswered batches, except those with batches in flight.
func TestWhatIsLostWithABatchIsReadOnce(t *testing.T) {
	const lacks, silent, took, flying = 0, 1, 2, 3
	s := newReading(t, 4)
	s.Advance(10)
	for v := range vnode.ID(4) {
		s.Flush(v) // asks v for its position
		s.Flush(v)
		s.Reply(vnode.Reply{Kind: vnode.Took, Vnode: v, Origin: "s"})
	}
	s.source.credit.begin(flying, 0, 0)
	s.hear(
		vnode.Reply{Kind: vnode.Took, Vnode: took, Origin: "s", Applied: 10},
		vnode.Reply{Kind: vnode.Gap, Vnode: lacks, Origin: "s"},
	)
	for v, want := range map[vnode.ID]bool{lacks: true, silent: true, took: false, flying: false} {
		if got := s.Takes(v, 1); got != want {
			t.Errorf("vnode %d is given event 1 again: %v, want %v", v, got, want)
		}
	}
	if s.At() != 0 {
		t.Errorf("it reads behind %d, want 0", s.At())
	}
	s.Advance(10)
	s.hear(vnode.Reply{Kind: vnode.Gap, Vnode: silent, Origin: "s"}) // late report of the batch that was lost before the rewind
	if s.At() != 10 {
		t.Errorf("it reads once more behind %d", s.At())
	}
}

// TestEventsThatAreReadAgainAreBufferedOnce: if a vnode lacks a batch, the events behind it are read again. Those that are still in its
// buffer must leave it, or the buffer is soon full of events that are never sent.
func TestEventsThatAreReadAgainAreBufferedOnce(t *testing.T) {
	s := newReading(t, 1)
	s.Advance(10)
	s.Flush(0) // asks the vnode for its position
	s.Flush(0)
	s.Advance(11)
	s.source.buffers[0].Append(0, 0, 11)
	s.hear(vnode.Reply{Kind: vnode.Gap, Origin: "s"})
	if n := len(s.source.buffers[0].Items); n != 0 || s.At() != 0 {
		t.Errorf("it reads again behind %d with %d events in the buffer, want 0 and 0", s.At(), n)
	}
}

// TestNewConnectionHasEverythingSentAgain: the transport gives up what was sent to a restarted member before the connection to its new
// process. So a connection makes sources and producers send again at once, and not after a long silence.
func TestNewConnectionHasEverythingSentAgain(t *testing.T) {
	s := newReading(t, 1)
	s.Advance(10)
	s.Flush(0) // asks the vnode for its position
	s.Flush(0)
	s.hear(vnode.Reply{Kind: vnode.Took, Origin: "s"})
	if s.At() != 10 {
		t.Errorf("before the connection, the source reads behind %d, want 10", s.At())
	}
	s.member.Connect("b")
	s.hear()
	if s.At() != 0 {
		t.Errorf("after the connection, the source reads behind %d, want 0", s.At())
	}
	m := roomtest.New(t, memberAt("a"), 1)
	all := partsOf(m).Producers
	all.byName["p"] = newProducer(generation{"p", 1}, all.target)
	if _, err := all.byName["p"].Send(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	look := func() (sentAgain uint64) {
		all.repeatedAt = time.Time{}
		all.Repeat()
		return m.Local.Meters.Counts().Replayed
	}
	if n := look(); n != 0 {
		t.Errorf("before the connection, the producer sent %d events again", n)
	}
	m.Connect("b")
	if n := look(); n != 1 {
		t.Errorf("after the connection, the producer sent %d events again, want 1", n)
	}
}

// TestBatchForAVnodeWithoutOwnerIsOver: a record may take a vnode from its owner just before its source sends it a batch. The batch must
// not count as in flight for ever, since nothing would be sent again then.
func TestBatchForAVnodeWithoutOwnerIsOver(t *testing.T) {
	s := newReading(t, 1)
	s.hear() // asks the vnode for its position
	if s.AskDue(0) {
		t.Fatal("the vnode was not asked")
	}
	if n := s.source.credit.batches[0].Load(); n != 0 {
		t.Errorf("%d batches are in flight to nobody", n)
	}
}

// TestRefusedBarrierEndsItsAttempt: a vnode that has more events than the cut cannot capture for the attempt. The next attempt must not
// wait until the time of this one is over.
func TestRefusedBarrierEndsItsAttempt(t *testing.T) {
	for applied, want := range map[uint64]bool{0: false, 3: true} {
		s := newReading(t, 1)
		s.hear(vnode.Reply{Kind: vnode.Took, Origin: "s"})
		if got := s.refuse(vnode.Attempt{Number: 1}, vnode.Reply{Kind: vnode.Ahead, Origin: "s", Applied: applied}); got != want {
			t.Errorf("position %d, cut 0: the attempt has failed: %v, want %v", applied, got, want)
		}
	}
}

func partsOf(m *roomtest.Member) Parts[string, int] {
	return New(m.Local, m.Cluster, Config[string, int]{
		KeyOf: strconv.Itoa, Keys: vnode.NewKeyOps[string](), Limits: api.Limits{InFlight: 1 << 20, History: 1 << 20},
	})
}

// reading is a source named s whose goroutine is the test. Its batches go nowhere.
type reading struct {
	*protocol.SourceRules
	source *source[string, int]
	member *roomtest.Member
}

func newReading(t *testing.T, vnodes int) reading {
	m := roomtest.New(t, memberAt("a"), vnodes)
	s := newSource(partsOf(m).Sources.target, protocol.SourceLog{Source: "s"}, nil, nil)
	s.rules = protocol.NewSourceRules("s", 0, &vnode.View{Assignment: vnode.Assignment{Owners: make([]int, vnodes)}})
	return reading{s.rules, s, m}
}

// hear gives the source replies of vnodes.
func (r reading) hear(replies ...vnode.Reply) {
	for _, x := range replies {
		r.source.replied(x)
	}
	r.source.attend()
}

// refuse opens an attempt, gives the source the reply to a barrier, and reports whether the coordinator hears that the attempt has failed.
func (r reading) refuse(a vnode.Attempt, reply vnode.Reply) (failed bool) {
	r.member.Cluster.Coordinator.PointTo("b")
	r.member.Sent = func(message any) { failed = failed || message == wire.CaptureFailed{Attempt: a} }
	r.source.inbox.Put(toSource{attempt: a})
	r.source.attend()
	r.hear(reply)
	return failed
}

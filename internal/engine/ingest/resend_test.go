package ingest

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/enginetest"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/protocol"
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
	d := newDealing(t, 2)
	d.sendUpTo(1)
	if d.rules.AskAgain(false, toFirst); !slices.Equal(slices.Collect(d.rules.Due().All), []vnode.ID{1}) {
		t.Errorf("the dealer asks %v, want vnode 1", d.rules.Due())
	}
}

// TestWhatIsLostWithABatchIsReadOnce: the first vnode that reports a missing batch makes the dealer ask all vnodes with unanswered batches at once,
// except those with batches in flight. So their events are read again together.
func TestWhatIsLostWithABatchIsReadOnce(t *testing.T) {
	const lacks, silent, took, flying = 0, 1, 2, 3
	d := newDealing(t, 4)
	d.sendUpTo(10)
	d.credit.begin(flying, 0, 0)
	if asked := d.hearAll(vnode.Reply{Kind: vnode.Took, Vnode: took, Applied: 1}, vnode.Reply{Kind: vnode.Gap, Vnode: lacks}); !slices.Equal(asked, []vnode.ID{silent}) {
		t.Errorf("it asks %v, want only the silent vnode", asked)
	}
	d.hearAll(vnode.Reply{Kind: vnode.Gap, Vnode: silent})
	for v, want := range map[vnode.ID]bool{lacks: true, silent: true, took: false, flying: false} {
		if got := d.stream.Takes(v, 1); got != want || d.stream.At() != 0 {
			t.Errorf("behind %d, vnode %d is given event 1 again: %v, want %v", d.stream.At(), v, got, want)
		}
	}
	d.stream.Advance(10)
	if d.hearAll(vnode.Reply{Kind: vnode.Gap, Vnode: silent}); d.stream.At() != 10 { // late report of the round before
		t.Errorf("it reads once more behind %d", d.stream.At())
	}
}

// TestEventsThatAreReadAgainAreBufferedOnce: if a vnode lacks a batch, the events behind it are read again. Those that are still in its
// buffer must leave it, or they would come before the older ones.
func TestEventsThatAreReadAgainAreBufferedOnce(t *testing.T) {
	d := newDealing(t, 1)
	d.sendUpTo(10)
	d.buffer(0, 11)
	d.stream.Advance(11)
	d.hearAll(vnode.Reply{Kind: vnode.Gap})
	if n := d.out.held.len(0); n != 0 || d.stream.At() != 0 {
		t.Errorf("it reads again behind %d with %d events in the buffer, want 0 and 0", d.stream.At(), n)
	}
}

// TestNewConnectionHasEverythingSentAgain: the transport gives up what was sent to a restarted member before the connection to its new
// process. So a connection makes sources and producers send again at once, and not after a long silence.
func TestNewConnectionHasEverythingSentAgain(t *testing.T) {
	d := newDealing(t, 1)
	d.sendUpTo(10)
	if asked := d.hearAll(); len(asked) != 0 {
		t.Errorf("before the connection, the dealer asks %v", asked)
	}
	d.member.Connect("b")
	if asked := d.hearAll(); len(asked) != 1 {
		t.Errorf("after the connection, the dealer asks %v, want the vnode", asked)
	}

	m := enginetest.New(t, memberAt("a"), 1)
	all := partsOf(m).Producers
	all.byName["p"] = newProducer(generation{"p", 1}, all.target)
	if _, err := all.byName["p"].Sender().(Sender[int]).Send(t.Context(), 1); err != nil {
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
	d := newDealing(t, 1)
	d.member.Assign(vnode.Assignment{Owners: []int{vnode.Unowned}})
	d.member.Sent = nil
	d.sendUpTo(1)
	if n := d.credit.batches[0].Load(); n != 0 {
		t.Errorf("%d batches are in flight to nobody", n)
	}
}

// TestRefusedBarrierEndsItsAttempt: a vnode that has more events than the cut cannot capture for the attempt. The next attempt must not
// wait until the time of this one is over.
func TestRefusedBarrierEndsItsAttempt(t *testing.T) {
	d, a, failed := newDealing(t, 1), vnode.Attempt{Number: 1}, false
	d.member.Cluster.Coordinator.PointTo("b")
	d.member.Sent = func(message any) { failed = failed || message == wire.CaptureFailed{Attempt: a} }
	if d.hearAll(vnode.Reply{Kind: vnode.Took, Barrier: a}); failed {
		t.Error("the attempt has failed, though its barrier counts")
	}
	if d.hearAll(vnode.Reply{Kind: vnode.Ahead, Barrier: a}); !failed {
		t.Error("the attempt has not failed")
	}
}

func partsOf(m *enginetest.Member) Parts {
	return New(m.Local, m.Cluster, Config{
		Events: Adapt(App[string, int]{KeyOf: strconv.Itoa, Keys: vnode.NewKeyOps[string]()}),
		Limits: api.Limits{InFlight: 1 << 20, History: 1 << 20},
	})
}

// dealing is a dealer of one source whose goroutine is the test. Another member owns the vnodes, which have told their positions.
type dealing struct {
	*dealer
	stream *protocol.Stream
	member *enginetest.Member
	sent   []vnode.ID
}

func newDealing(t *testing.T, vnodes int) *dealing {
	m := enginetest.New(t, memberAt("a"), vnodes)
	m.Assign(vnode.Assignment{
		Members: []vnode.Member{m.Local.Process.Self(), memberAt("b")}, Owners: slices.Repeat([]int{1}, vnodes), Sources: []vnode.SourceOwner{{Source: "s"}},
	})
	d := &dealing{dealer: newDealer(partsOf(m).Sources.target, nil, nil), member: m}
	d.stream = d.rules.Begin("s", "")
	m.Sent = func(message any) {
		if small, is := message.(SmallBatch); is {
			message = small.Message
		}
		b := message.(*vnode.Batch[int])
		d.sent = append(d.sent, b.Vnode)
		b.Owner.Finish(b)
	}
	for v := range vnode.ID(vnodes) {
		d.hearAll(vnode.Reply{Kind: vnode.Took, Vnode: v, Seen: map[string]uint64{}})
	}
	return d
}

// buffer adds an event at a position to the buffer of a vnode.
func (d *dealing) buffer(v vnode.ID, at uint64) {
	d.out.held.(*typedDealt[string, int]).add(d.stream, v, 0, 0, at, 0)
}

// sendUpTo sends each vnode one event, at a position.
func (d *dealing) sendUpTo(at uint64) {
	for v := range d.out.vnodes {
		d.buffer(vnode.ID(v), at)
	}
	d.stream.Advance(at)
	d.out.sendAll()
}

// hearAll gives the dealer replies, and returns the vnodes to which it sends something then.
func (d *dealing) hearAll(replies ...vnode.Reply) []vnode.ID {
	for _, x := range replies {
		d.replied(x)
	}
	d.sent, d.asked = nil, time.Now().Add(time.Hour)
	d.attend()
	return d.sent
}

package ingest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/enginetest"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/vnode"
)

// questioned is a producer whose only vnode is the test.
type questioned struct {
	*Producer
	batches chan *vnode.Batch[int]
}

func newQuestioned(t *testing.T) questioned {
	m := enginetest.New(t, memberAt("a"), 1)
	m.Assign(vnode.Assignment{Members: []vnode.Member{m.Local.Process.Self(), memberAt("b")}, Owners: []int{1}})
	m.Cluster.Routing.Route().Dest[0] = 0 // as if the vnode were of this instance
	q := questioned{newProducer(generation{"p", 1}, partsOf(m).Producers.target), make(chan *vnode.Batch[int], 9)}
	m.Sent = func(message any) {
		if b, is := message.(*vnode.Batch[int]); is {
			q.batches <- b
		}
	}
	return q
}

// ask returns once a new call waits.
func (q questioned) ask(ctx context.Context) <-chan error {
	ended := make(chan error, 1)
	go func() {
		_, err := q.Sender().(Sender[int]).Ask(ctx, 1, false)
		ended <- err
	}()
	synctest.Wait()
	return ended
}

func (q questioned) wantBatches(t *testing.T, when string, questions ...int) {
	t.Helper()
	var got []int
	for len(q.batches) > 0 {
		got = append(got, len((<-q.batches).Asks))
	}
	if !slices.Equal(got, questions) {
		t.Errorf("%s: got batches of %v questions, want %v", when, got, questions)
	}
}

func TestQuestionsToABusyVnodeShareABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuestioned(t)
		for range 4 {
			q.ask(t.Context())
		}
		first := <-q.batches
		q.wantBatches(t, "while the vnode is busy")
		first.Owner.Finish(first)
		q.wantBatches(t, "once it has finished", 3)

		q.ask(t.Context())
		<-time.After(2 * longest)
		q.wantBatches(t, "if it never finishes", 1)
	})
}

// Otherwise the answer would wake the next call that uses the same memory.
func TestACallThatGivesUpTakesAnAnswerOnItsWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuestioned(t)
		ctx, cancel := context.WithCancel(t.Context())
		ended := q.ask(ctx)
		answered := q.hear(&vnode.Reply{Generation: 1, Answers: []vnode.Answer{{Position: 1, Value: []byte{1}}}})
		cancel()
		synctest.Wait()
		wakeAll(answered)
		if err := <-ended; err != nil {
			t.Errorf("got %v, want the answer", err)
		}
	})
}

func TestACallHearsThatItsProducerHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, why := newQuestioned(t), errors.New("it has ended")
		ended := q.ask(context.Background())
		<-time.After(time.Second)
		q.fail(why)
		began := time.Now()
		if err := <-ended; !errors.Is(err, why) || time.Since(began) > local.RepeatAfter {
			t.Errorf("got %v after %v, want the producer's error at the next look", err, time.Since(began))
		}
	})
}

// The new owner may hand the vnode over by a plan, and then the next one may report the seal first.
func TestCallHasItsGraceAgainOnceANewOwnerHasAppliedItsEvent(t *testing.T) {
	all := newAskers(1, func() {})
	defer all.timer.Stop()
	calls := []*asking{{position: 1, woken: make(chan bool, 2)}, {position: 2, woken: make(chan bool, 2)}}
	for _, a := range calls {
		all.add(a)
	}
	all.orphan(func(vnode.ID) bool { return false })
	for i, a := range calls {
		if !a.orphaned {
			t.Errorf("call %d has its grace before its event is applied", i)
		}
		if all.answered(&vnode.Reply{Kind: vnode.Took, Applied: a.position}); a.orphaned {
			t.Errorf("call %d has no grace after its event is applied", i)
		}
	}
}

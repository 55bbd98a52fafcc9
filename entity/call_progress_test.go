//go:build slow

package entity_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

func TestLongPauseAndTheCountOfTriesSurviveCrashes(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: deafFor(0, entity.RetryAfter(errDown, time.Hour))}
		b.open(s.app(entity.CallLimits{}))
		b.deliverAll(1, deliver{})
		for range 7 {
			pass(2 * time.Second)
			wantIn(t, "the problems", b.problems(), errDown.Error())
			b.crash()
			pass(25 * time.Minute)
			b.open(s.app(entity.CallLimits{}))
		}
		want(t, "the tries", len(s.all()), 3)
		for i, x := range s.all() {
			want(t, "the number of a try", x.number, i+1)
		}
	})
}

func TestTriesAreReportedRarelyAndAtClose(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: deafFor(0, entity.RetryAfter(errDown, time.Second))}
		b.open(s.app(entity.CallLimits{}))
		b.deliverAll(1, deliver{})
		pass(30 * time.Minute)
		must(t, b.in.Close(t.Context()))
		p := pending.ParseProgress(operator{b}.items("0")[0].Head.Progress)
		want(t, "the tries", int(p.Tries), len(s.all()))
		want(t, "the notes: after the tries 256, 512 and 1024, and at the end", p.Report, 4)
	})
}

// killer is an outside in which the call "poison" ends the process, and all others take three seconds.
type killer struct {
	hosts
	cured atomic.Bool
	kills chan struct{}
	dead  atomic.Pointer[chan struct{}] // closed once the present process has ended
}

func (k *killer) serve(_ context.Context, h hook) (string, error) {
	dead := *k.dead.Load()
	if h.Memo == "poison" && !k.cured.Load() {
		k.kills <- struct{}{}
		<-dead
		return "", errDown
	}
	select {
	case <-time.After(3 * time.Second):
		return "ok", nil
	case <-dead:
		return "", errDown
	}
}

// superviseKiller makes that call beside 40 others, and restarts the program until it stays up for five minutes.
func (b *branch) superviseKiller(limits entity.CallLimits) (k *killer, crashes int) {
	k = &killer{kills: make(chan struct{}, 1)}
	k.behave = k.serve
	for ; crashes < 20; crashes++ {
		dead := make(chan struct{})
		k.dead.Store(&dead)
		b.open(k.app(limits))
		if crashes == 0 {
			b.deliverAll(40, deliver{})
			b.do(entity.Telling("p", deliver{Hook: hook{Memo: "poison"}}))
		}
		select {
		case <-k.kills:
		case <-time.After(5 * time.Minute):
			return k, crashes
		}
		pass(time.Second)
		b.crash()
		close(dead)
	}
	b.t.Fatal("the program does not stay up")
	return k, crashes
}

func TestCallThatEndsItsProcessIsGivenUpAlone(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		_, crashes := b.superviseKiller(entity.CallLimits{GiveUpAfter: 2 * time.Second})
		want(t, "the crashes", crashes, 6)
		b.wantResults("p", "gave up")
		for i := range 40 {
			b.wantResults(fmt.Sprint(i), "ok")
		}
	})
}

func TestCallThatEndsItsProcessRestsUntilAResume(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		k, crashes := b.superviseKiller(entity.CallLimits{})
		want(t, "crashes and outcomes", fmt.Sprint(crashes, b.outcomes()), "8 40")
		wantIn(t, "the problems", b.problems(), `"Account/p": the process has ended during each of its last 7 tries`)
		k.cured.Store(true)
		operator{b}.pause(steer.AllTypes)
		operator{b}.resume(steer.AllTypes)
		pass(2 * obeyTime)
		b.wantResults("p", "ok")
	})
}

func TestManyCallsOfOneEntityEndInFewEpochs(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(new(hosts).app(entity.CallLimits{Rate: 20}))
		b.deliverAll(1, deliver{Times: 1000})
		before := operator{b}.store().Newest.Seq
		pass(51 * time.Second)
		want(t, "the outcomes", b.outcomes(), 1000)
		if records := (operator{b}).store().Newest.Seq - before; records > 150 {
			t.Errorf("got %d records, want at most 150", records)
		}
	})
}

func TestOutcomeAmongManySlowCallsWaitsABoundedTime(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(new(hosts).app(entity.CallLimits{Rate: 0.1}))
		b.deliverAll(1, deliver{Times: 200})
		pass(2 * time.Second)
		want(t, "the outcomes", b.outcomes(), 1)
		pass(8500 * time.Millisecond)
		must(t, b.in.Close(t.Context()))
		want(t, "the calls that are left after Close", len(operator{b}.items("0")), 198)
	})
}

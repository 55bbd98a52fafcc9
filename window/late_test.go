package window_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/window"
)

// unheardApp has windows of ten seconds, and does not take its dead letters.
func (x *trial) unheardApp() app {
	a := x.complete(appOf(x.counting(window.Tumbling(10*time.Second)), 5*time.Second))
	a.RejectTo, a.DeadLetter = nil, nil
	a.Outputs = []sheaf.Outlet{x.out.To(&x.lines)}
	return a
}

// unheard runs that app, perhaps with a change.
func (x *trial) unheard(change func(*app), logs ...string) *process {
	a := x.unheardApp()
	if change != nil {
		change(&a)
	}
	return x.open("", a, logs...)
}

func (p *process) attach(log string) {
	p.x.t.Helper()
	r, err := p.Resumable(p.x.t.Context(), log)
	p.x.must(err)
	p.logs[log] = r
}

// push gives each second an epoch of its own. It does not flush, which would take the error from Close.
func (p *process) push(log string, seconds ...int) {
	p.x.t.Helper()
	r := p.logs[log]
	for _, second := range seconds {
		p.x.must(r.Send(p.x.t.Context(), r.Sealed()+1, event{Key: fmt.Sprint("k", second), Second: second}))
		<-time.After(time.Second)
	}
}

// wantLate checks that the store has kept some late events, and closes the process.
func (p *process) wantLate(count int, advice string) {
	t := p.x.t
	t.Helper()
	if got := p.Status().Kept.Letters; got != count {
		t.Errorf("the store has %d dead letters, want %d", got, count)
	}
	err := p.Close(t.Context())
	<-time.After(time.Minute) // the actor system leaves a timer

	rejected, is := errors.AsType[*sheaf.RejectedError](err)
	if !is || rejected.Count != count || !errors.Is(err, window.ErrLate) {
		t.Fatalf("Close returned %v, want %d times ErrLate", err, count)
	}
	if want := ": the event came too late" + advice + ": see sheaf pending"; !strings.HasSuffix(err.Error(), want) {
		t.Errorf("Close returned %q, want it to end with %q", err, want)
	}
}

const (
	stepsBack = "the source has stepped back in time by up to %s: sort it, or set App.Lateness to at least that"
	isBehind  = "the source was behind the watermark: if it came after others, " +
		"attach the sources together with AttachAll, or set App.MinSources"
)

func TestCloseNamesTheLargestStepBack(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		p := x.unheard(nil, "file")
		p.push("file", 100, 200, 150, 20, 170)
		p.wantLate(3, fmt.Sprintf(" ("+stepsBack+")", "3m0s"))
	})
}

// One member reads the source, and the keys are spread over both.
func TestStepBackReachesTheMemberThatReadsTheSource(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		x.Cluster = sheaftest.NewCluster(x.t, x.unheardApp(), 2)
		x.step(event{Key: "newest", Second: 200})
		for i := range 10 {
			x.step(event{Key: fmt.Sprint("k", i), Second: 170 - i})
			err := errors.Join(x.Member(0).Flush(x.t.Context()), x.Member(1).Flush(x.t.Context()))
			want := fmt.Sprintf("too late ("+stepsBack+")", time.Duration(30+i)*time.Second)
			if !strings.Contains(fmt.Sprint(err), want) {
				x.t.Errorf("key %d: Flush returned %v, want %q", i, err, want)
			}
		}
	})
}

func TestLatenessThatCloseNamesIsEnough(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		p := x.unheard(func(a *app) { a.Lateness = 3 * time.Minute }, "file")
		p.push("file", 100, 200, 150, 20, 170)
		p.finish()
	})
}

func TestCloseNamesAttachAllForASourceThatCameLate(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seconds []int
		advice  string
	}{
		"sorted":              {[]int{10, 20, 30}, " (" + isBehind + ")"},
		"within its lateness": {[]int{10, 20, 15}, " (" + isBehind + ")"},
		"unsorted":            {[]int{10, 90, 30}, fmt.Sprintf(" (%s; also, "+stepsBack+")", isBehind, "1m0s")},
	} {
		t.Run(name, func(t *testing.T) {
			try(t, func(x *trial) {
				p := x.unheard(nil, "orders")
				p.push("orders", 200)
				p.attach("payments")
				p.push("payments", c.seconds...)
				p.wantLate(3, c.advice)
			})
		})
	}
}

func TestCloseNamesIdleAfterForASourceThatWasSilent(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		p := x.unheard(func(a *app) { a.IdleAfter = 10 * time.Second }, "orders", "payments")
		p.push("payments", 10)
		p.push("orders", 200)
		<-time.After(time.Minute)
		p.push("payments", 20)
		p.wantLate(1, " ("+isBehind+"; if it was silent, raise App.IdleAfter)")
	})
}

func TestLateEventOfAPlainProducerGetsTheGeneralAdvice(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		p := x.unheard(nil, "orders")
		p.push("orders", 200)
		desk, err := p.Producer(x.t.Context(), "desk")
		x.must(err)
		_, err = desk.Send(x.t.Context(), event{Key: "a", Second: 10})
		x.must(err)
		<-time.After(time.Second)
		p.wantLate(1, ": raise App.Lateness or the Grace, or give late events an output")
	})
}

func TestOnlyANewSourceBehindTheWatermarkCausesAWarning(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		core, logged := observer.New(zap.WarnLevel)
		x.log = zap.New(core)
		dir := x.t.TempDir()
		a := x.complete(x.expiring(time.Hour)) // it rejects no late event
		p := x.open(dir, a, "first")
		p.push("first", 200)
		p.attach("on time")
		p.push("on time", 200, 10)
		p.attach("behind")
		p.push("behind", 199, 198)
		p.stop()

		// The store knows the source now.
		p = x.open(dir, a, "behind")
		p.push("behind", 197)
		p.stop()

		got := logged.FilterMessageSnippet("AttachAll").All()
		if len(got) != 1 || got[0].ContextMap()["source"] != "behind" {
			t.Errorf("got the warnings %v, want one about the source behind", got)
		}
	})
}

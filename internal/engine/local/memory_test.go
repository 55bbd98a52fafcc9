package local

import (
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/actors/api"
)

func TestHeapNearItsLimitIsAProblem(t *testing.T) {
	p := New(Config{Log: zap.NewNop(), Timeline: NewTimeline(zap.NewNop())})
	state := make([]byte, 256<<20)
	runtime.GC()
	heap, _ := Memory()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(heap.Bytes * 21 / 20))
	p.lookAtMemory()
	if all := p.Process.Problems().List(); len(all) != 1 || all[0].Kind != api.ProblemMemory {
		t.Errorf("near the limit: got %v", all)
	}
	debug.SetMemoryLimit(2 * heap.Bytes)
	p.lookAtMemory()
	if all := p.Process.Problems().List(); len(all) > 0 {
		t.Errorf("at half of the limit: got %v", all)
	}
	runtime.KeepAlive(state)
}

func TestEpochWaitsBrieflyForTheCallersOfTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Config{}).SealWaiters
		c.Cut(100)
		<-time.After(time.Second)
		c.Sealed()
		c.Ask(99)
		if wait := c.Await(); wait != 2*time.Millisecond {
			t.Errorf("one of 100 callers is missing: it waits %v", wait)
		}
		c.Ask(1)
		if wait := c.Await(); wait != 0 {
			t.Errorf("all callers are back: it waits %v", wait)
		}
	})
}

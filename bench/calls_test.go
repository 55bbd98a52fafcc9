package bench_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/workload"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	// order makes a call.
	order  struct{}
	charge struct{ Cents int64 }
)

func (order) Apply(t *entity.Turn, _ *Job) error {
	entity.Call(t, charge{100})
	return nil
}

func (charge) Done(_ *entity.Turn, j *Job, _ bool, _ error) { j.Runs++ }

// outage is a service that refuses all calls until it is back, and then takes 50 ms for each.
type outage struct {
	back        atomic.Bool
	gate        sync.RWMutex // calls wait while it is locked
	first, last atomic.Int64 // the begin of the first call that has succeeded, and the end of the last
	served      atomic.Int64
}

const (
	serviceTime     = 50 * time.Millisecond
	serviceParallel = 1024
)

var errOutage = errors.New("the service is down")

func (s *outage) serve(context.Context, string, charge) (bool, error) {
	s.gate.RLock()
	back := s.back.Load()
	s.gate.RUnlock()
	if !back {
		return false, errOutage
	}
	s.first.CompareAndSwap(0, time.Now().UnixNano())
	<-time.After(serviceTime)
	s.last.Store(time.Now().UnixNano())
	s.served.Add(1)
	return true, nil
}

// heap returns the live heap while the service holds its calls. A collection counts all that is
// allocated while it runs as live, and retries at full speed allocate much.
func (s *outage) heap(b *testing.B) float64 {
	s.gate.Lock()
	defer s.gate.Unlock()
	pause(b, time.Second)
	return liveHeap()
}

// BenchmarkCallBacklog lets a million entities (100,000 without -full) each wait for a call to a service
// that is down, and compares their live heap with that of as many timers. For that moment the service
// holds its calls, so that the garbage of retries does not count. Then the service is back, with 50 ms
// for a call. The limit is 1,024 calls at once without a gap; cores says how busy the processors are.
func BenchmarkCallBacklog(b *testing.B) {
	n := scale(100_000, 1_000_000)
	for b.Loop() {
		timers := heapOfTimers(b, n)
		service, empty := new(outage), liveHeap()
		parts := append(jobParts(), entity.Applies[order](), entity.Calls(service.serve, entity.CallLimits{}))
		o := openOffice(b, backend.Local(b.TempDir()), entity.NewApp[Jobs]("jobs", parts...))
		o.sendAll(n, func(i int) entity.Event { return entity.Telling(strconv.Itoa(i), order{}) })
		o.await(func() bool { return o.in.Status().Calls[0].Failing == n })
		calls := service.heap(b) - empty

		service.back.Store(true)
		cpu, back := workload.CPUTime(), time.Now()
		o.await(func() bool { return service.served.Load() >= int64(n) })
		b.ReportMetric(float64(workload.CPUTime()-cpu)/float64(time.Since(back)), "cores")
		o.close()
		if served := service.served.Load(); served != int64(n) {
			b.Fatalf("the service has taken %d calls, want %d", served, n)
		}
		took := time.Duration(service.last.Load() - service.first.Load())
		b.ReportMetric(timers/1e6, "timers-MB")
		b.ReportMetric((calls-timers)/1e6, "calls-more-MB")
		b.ReportMetric(float64(n)/took.Seconds()/1e3, "k-calls/s")
		b.ReportMetric(float64(n)/serviceParallel*serviceTime.Seconds()/took.Seconds(), "calls/limit")
	}
	hideTime(b)
}

func heapOfTimers(b *testing.B, n int) float64 {
	empty := liveHeap()
	o := openOffice(b, backend.Local(b.TempDir()), entity.NewApp[Jobs]("jobs", jobParts()...))
	defer o.close()
	tomorrow := plan{At: time.Now().Add(24 * time.Hour).UnixMilli()}
	o.sendAll(n, func(i int) entity.Event { return entity.Telling(strconv.Itoa(i), tomorrow) })
	return liveHeap() - empty
}

func (o office) await(holds func() bool) {
	o.b.Helper()
	for began := time.Now(); !holds(); pause(o.b, 100*time.Millisecond) {
		if time.Since(began) > 10*time.Minute {
			o.b.Fatalf("no end after ten minutes: %+v", o.in.Status().Calls)
		}
	}
}

package local

import (
	"runtime"
	"sync"
	"time"
)

const (
	// maxRunners is the largest number of vnodes that run at once. If the app's functions block in so many vnodes, the others
	// wait for them.
	maxRunners = 64
	// throughput is how many messages a vnode handles before others run.
	throughput = 300
	// yieldEvery is the number of turns after which a runner lets other goroutines run: some 100 microseconds.
	yieldEvery = 8
	// stalled is how long work may wait while no turn begins, before one more runner is woken.
	stalled = time.Millisecond
)

// runners run the turns of vnodes in goroutines that are used again. By default, the actor system starts a new goroutine each
// time that a vnode gets work, and growing its small stack costs as much as a hundred updates.
//
// At most as many runners are awake as there are processors: more would only compete with them. Another runner is woken only
// when work piles up. Runners that keep up with a source let processors sleep, and waking those takes longer than a batch.
// But no work waits for long while a processor may be free. And since all awake runners may be blocked in the app's
// functions, another is woken whenever none takes work.
type runners struct {
	wg    sync.WaitGroup
	procs int
	spare int // turns that may wait per awake runner, before another is woken

	mu      sync.Mutex  // guards the fields below
	work    chan func() // holds a vnode at most once, so it is never full
	wake    *sync.Cond  // signals idle runners
	idle    int         // runners that wait for work
	started int
	taken   uint64 // turns ever taken from work
	watch   *time.Timer
	watched bool   // the watch timer runs
	seen    uint64 // value of taken when watch was set
	ended   bool
}

func newRunners(vnodes int) *runners {
	procs := runtime.GOMAXPROCS(0)
	r := &runners{work: make(chan func(), vnodes), procs: procs, spare: vnodes / (4 * procs)}
	r.wake = sync.NewCond(&r.mu)
	r.watch = time.AfterFunc(time.Hour, r.look)
	r.watch.Stop()
	return r
}

// schedule lets a runner run the turns of a vnode. It never blocks.
func (r *runners) schedule(turns func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		return // the vnode has stopped
	}
	r.work <- turns
	if awake := r.awake(); awake < r.procs && len(r.work) > r.spare*awake {
		r.rouse()
	} else {
		r.keepWatch()
	}
}

// replace starts a runner in the place of one that never returns from the turns of a vnode, and goes on with these.
func (r *runners) replace(turns func()) {
	go func() {
		turns()
		r.run()
	}()
}

func (r *runners) awake() int { return r.started - r.idle }

// rouse wakes a runner, or starts one.
func (r *runners) rouse() {
	switch {
	case r.idle > 0:
		r.idle--
		r.wake.Signal()
	case r.started < maxRunners:
		r.started++
		r.wg.Add(1)
		go r.run()
	}
}

func (r *runners) keepWatch() {
	if !r.watched {
		r.watched, r.seen = true, r.taken
		r.watch.Reset(stalled)
	}
}

// look wakes one more runner if work waits and a processor may be free, or if no work was taken since watch was set.
func (r *runners) look() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watched = false
	if len(r.work) == 0 || r.ended {
		return
	}
	if r.taken == r.seen || r.awake() < r.procs {
		r.rouse()
	}
	r.keepWatch()
}

// run lets other goroutines run between turns now and then, so that its time slice seldom ends inside a capture.
func (r *runners) run() {
	for n := 1; ; n++ {
		turns := r.next()
		if turns == nil {
			r.wg.Done() // not deferred: a runner that was replaced ends without it
			return
		}
		turns()
		if n%yieldEvery == 0 {
			runtime.Gosched()
		}
	}
}

// next waits for work; it returns nil at the end.
func (r *runners) next() func() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.work) == 0 && !r.ended {
		r.idle++
		r.wake.Wait()
	}
	if r.ended {
		return nil
	}
	r.taken++
	return <-r.work
}

// end stops the runners and waits for them. The vnodes have stopped before.
func (r *runners) end() {
	r.mu.Lock()
	r.ended = true
	r.watch.Stop()
	r.wake.Broadcast()
	r.mu.Unlock()
	r.wg.Wait()
}

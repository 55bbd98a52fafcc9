//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// This file has what befalls a process of a fleet.

const (
	longestTrouble = 90 * time.Second
	longestStray   = 30 * time.Second // for which a write may be on its way
)

// hostTrouble befalls one process for a while.
type hostTrouble struct {
	name  string
	begin func(*tenant) (end func())
	// isPartial says that some writes get through, so the lease may last while the backup falls far behind.
	isPartial bool
	// isCut says that no request gets through.
	isCut bool
}

const pauses = "pauses"

func hostTroubles() []hostTrouble {
	denied := []backendtest.Rule{{Op: backendtest.Create}, {Op: backendtest.Put}, {Op: backendtest.Delete}}
	return []hostTrouble{
		{name: "cuts", begin: withRules(backendtest.Rule{}), isCut: true},
		{name: "lines that hang", begin: withRules(backendtest.Rule{Hold: true}), isCut: true},
		{name: "denied writes", begin: withRules(denied...)},
		{name: "slow lines", begin: slowDown, isPartial: true},
		{name: "lost responses", begin: withRules(backendtest.Rule{Rate: 0.4, After: true}), isPartial: true},
		{name: "late and double requests", begin: letStray, isPartial: true},
		{name: pauses, begin: func(p *tenant) func() { return p.freezer.freeze() }},
	}
}

// quotas befall the bucket, and so all processes.
func quotas() hostTrouble {
	return hostTrouble{name: "full buckets", begin: fillBucket, isPartial: true}
}

func withRules(rules ...backendtest.Rule) func(*tenant) func() {
	return func(p *tenant) func() {
		var faults []*backendtest.Fault
		for _, rule := range rules {
			faults = append(faults, p.link.Add(rule))
		}
		return func() {
			for _, fault := range faults {
				p.link.Remove(fault)
				fault.Release()
			}
		}
	}
}

func slowDown(p *tenant) (end func()) {
	return withRules(backendtest.Rule{Delay: upTo(p.f.chance, 3*time.Second)})(p)
}

func letStray(p *tenant) (end func()) {
	p.stray.isOn.Store(true)
	return func() { p.stray.isOn.Store(false) }
}

func fillBucket(p *tenant) (end func()) {
	p.f.judge.noteQuota(+1)
	p.f.bucket.limit(max(p.f.bucket.used(), 1))
	return func() {
		p.f.bucket.limit(0)
		p.f.judge.noteQuota(-1)
	}
}

// mayHaveTrouble lets a trouble begin after a delay, in one of some cases. It returns how long that lasts.
func (p *tenant) mayHaveTrouble(cases int, delay time.Duration) time.Duration {
	if p.f.isGentle || p.dice.draw(cases) > 0 {
		return 0
	}
	t := oneOf(p.dice, hostTroubles()...)
	if p.f.hasQuota && p.dice.draw(3) == 0 {
		t = quotas()
	}
	lasts := time.Second + upTo(p.dice, oneOf(p.dice, 10*time.Second, 30*time.Second, longestTrouble-time.Second))
	time.AfterFunc(delay, func() { p.suffer(t, lasts) })
	return lasts
}

// suffer begins a trouble, unless the process has one or has ended.
func (p *tenant) suffer(t hostTrouble, lasts time.Duration) {
	p.health.mu.Lock()
	defer p.health.mu.Unlock()
	if p.health.heal != nil || p.health.isOver {
		return
	}
	p.tracef("TROUBLE %s for %v", t.name, lasts)
	p.f.count(t.name, 1)

	// A backup that has not yet recovered from the last trouble falls further behind in this one.
	isRelapse := time.Since(p.health.wellSince) < 2*recoveryTime
	p.health.mayLag = p.health.mayLag || t.isPartial || isRelapse
	p.health.trouble = t
	p.health.illSince = time.Now()
	p.health.heal = t.begin(p)
	time.AfterFunc(lasts, p.health.recover)
}

// health says what has befallen a process.
type health struct {
	mu          sync.Mutex  // guards the fields below
	trouble     hostTrouble // that it has; zero if there is none
	heal        func()      // ends that; nil if there is none
	illSince    time.Time   // the start of the last trouble
	wellSince   time.Time   // the end of the last trouble; zero if it has had none
	pausedUntil time.Time   // the same for pauses
	mayLag      bool        // its backup may have been far behind while it answered
	isOver      bool        // the process has crashed
}

func (h *health) recover() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.heal == nil {
		return
	}
	h.heal()
	h.heal = nil
	h.wellSince = time.Now()
	if h.trouble.name == pauses {
		h.pausedUntil = time.Now()
	}
	h.trouble = hostTrouble{}
}

// end follows the crash of the process.
func (h *health) end() {
	h.mu.Lock()
	h.isOver = true
	h.mu.Unlock()
	h.recover()
}

func (h *health) hasCrashed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.isOver
}

// isWellFor reports whether the process has had no trouble for some time.
func (h *health) isWellFor(d time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.heal == nil && time.Since(h.wellSince) >= d
}

func (h *health) wasPausedSince(t time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.trouble.name == pauses || !h.pausedUntil.Before(t)
}

// cutSince returns the time from which on no request of the process has got through, if that is so.
func (h *health) cutSince() (_ time.Time, isCut bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.illSince, h.trouble.isCut
}

// muteSince is cutSince for its writes.
func (h *health) muteSince() (_ time.Time, isMute bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.illSince, h.heal != nil && !h.trouble.isPartial
}

func (h *health) mayHaveLagged() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mayLag
}

// strayLine lets writes arrive late or twice, while it is on.
type strayLine struct {
	backend.Objects
	chance *dice
	isOn   atomic.Bool
}

func (l *strayLine) send(ctx context.Context, write objectWrite, key string, data []byte) error {
	if !l.isOn.Load() || l.chance.draw(2) == 0 {
		return write(ctx, key, data)
	}
	late := bytes.Clone(data)
	time.AfterFunc(upTo(l.chance, longestStray-time.Second), func() {
		_ = write(context.Background(), key, late) // nobody hears its answer
	})
	if l.chance.draw(2) == 0 {
		return backend.ErrUnknown
	}
	return write(ctx, key, data)
}

// Put implements [backend.Objects].
func (l *strayLine) Put(ctx context.Context, key string, data []byte) error {
	return l.send(ctx, l.Objects.Put, key, data)
}

// Create implements [backend.Objects].
func (l *strayLine) Create(ctx context.Context, key string, data []byte) error {
	return l.send(ctx, l.Objects.Create, key, data)
}

// freezer pauses a process. Virtual time cannot suspend goroutines, so each stops at its next request to
// the disk or the bucket, or at the response, whatever its context says. To the lease, a machine that sleeps
// looks the same, since its wall clock has then leapt ahead.
type freezer struct {
	thawed atomic.Pointer[chan struct{}] // closed at the end of the last pause; nil before the first
}

func (z *freezer) freeze() (thaw func()) {
	thawed := make(chan struct{})
	z.thawed.Store(&thawed)
	return func() { close(thawed) }
}

func (z *freezer) wait() {
	if thawed := z.thawed.Load(); thawed != nil {
		<-*thawed
	}
}

// frozenStore is the disk or the bucket of a process that may be paused.
type frozenStore struct {
	objects backend.Objects
	freezer *freezer
}

// Create implements [backend.Objects].
func (s frozenStore) Create(ctx context.Context, key string, data []byte) error {
	s.freezer.wait()
	defer s.freezer.wait()
	return s.objects.Create(ctx, key, data)
}

// Put implements [backend.Objects].
func (s frozenStore) Put(ctx context.Context, key string, data []byte) error {
	s.freezer.wait()
	defer s.freezer.wait()
	return s.objects.Put(ctx, key, data)
}

// Delete implements [backend.Objects].
func (s frozenStore) Delete(ctx context.Context, key string) error {
	s.freezer.wait()
	defer s.freezer.wait()
	return s.objects.Delete(ctx, key)
}

// Get implements [backend.Objects].
func (s frozenStore) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	s.freezer.wait()
	defer s.freezer.wait()
	return s.objects.Get(ctx, key, part)
}

// List implements [backend.Objects].
func (s frozenStore) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	s.freezer.wait()
	defer s.freezer.wait()
	return s.objects.List(ctx, prefix, yield)
}

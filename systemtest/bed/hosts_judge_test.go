//go:build slow

package bed_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/lease"
)

// This file checks a fleet from outside. It sees only what callers, the other service, the sink and the
// bucket see (I32):
//
//  1. A process whose Close succeeds loses nothing. Any other loses at most mostAtRisk.
//  2. No two bound processes answer, call or emit at once.
//  3. A holder that reaches its bucket is never replaced.
//  4. An unbound process never waits for its bucket.
//  5. Replies flow again recoveryTime after an outage.

const (
	// mostAtRisk is the longest time whose replies a process that cannot write may take with it.
	mostAtRisk   = 15 * time.Second
	recoveryTime = 5 * time.Second
	// unboundOpenTime is the longest start of an unbound process, which asks the bucket for two seconds.
	unboundOpenTime = 3 * time.Second
)

// signing is a command that a caller has given.
type signing struct {
	number int
	at     time.Time
}

// tenure is a time in which the highest entry of the lease was that of one process.
type tenure struct {
	holder *tenant
	until  time.Time // zero while it lasts
}

// judge knows what the processes of a fleet have done.
type judge struct {
	*world

	mu       sync.Mutex // guards the fields below
	highest  string     // the key of that entry
	tenures  []tenure
	answers  map[*tenant][]signing
	closedAt map[*tenant]time.Time // of each Close that has succeeded
	quotas   int                   // that are in force
	fullAt   time.Time             // when the bucket was last full
}

// witnessedLine is the end of a process's line. It tells the judge of each entry of the lease that arrives.
type witnessedLine struct {
	backend.Objects
	from *tenant
}

// Create implements [backend.Objects].
func (l witnessedLine) Create(ctx context.Context, key string, data []byte) error {
	err := l.Objects.Create(ctx, key, data)
	if err == nil && strings.HasPrefix(key, lease.Prefix) {
		l.from.f.judge.created(l.from, key)
	}
	return err
}

func (j *judge) created(p *tenant, key string) {
	old, isNew := j.noteEntry(p, key)
	if !isNew {
		return
	}
	p.tracef("has %s", key)
	if old == nil || old.isLeaving.Load() {
		return
	}
	if in := old.in.Load(); in == nil || in.Err() != nil {
		return
	}
	j.count("replaced holders", 1)
	if j.reachesBucket(old, recoveryTime) {
		j.failf("%s reaches its bucket, and is replaced by %s", old.name, p.name)
	}
}

// noteEntry reports whether an entry begins a tenure, and returns the holder before, if any.
func (j *judge) noteEntry(p *tenant, key string) (old *tenant, isNew bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if key <= j.highest {
		return nil, false
	}
	j.highest = key
	if len(j.tenures) > 0 {
		last := &j.tenures[len(j.tenures)-1]
		if last.holder == p {
			return nil, false
		}
		last.until = time.Now()
		old = last.holder
	}
	j.tenures = append(j.tenures, tenure{holder: p})
	return old, true
}

// hasHeldSince reports whether a process has had a tenure at some moment from a time until now.
func (j *judge) hasHeldSince(p *tenant, since time.Time) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.ContainsFunc(j.tenures, func(t tenure) bool {
		return t.holder == p && (t.until.IsZero() || !t.until.Before(since))
	})
}

// wasReplaced reports whether a tenure of a process has ended.
func (j *judge) wasReplaced(p *tenant) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.ContainsFunc(j.tenures, func(t tenure) bool { return t.holder == p && !t.until.IsZero() })
}

func (j *judge) noteQuota(change int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.quotas += change
	j.fullAt = time.Now()
}

// reachesBucket reports whether the bucket has taken the requests of a process for some time.
func (j *judge) reachesBucket(p *tenant, d time.Duration) bool {
	j.mu.Lock()
	hasRoom := j.quotas == 0 && time.Since(j.fullAt) >= d
	j.mu.Unlock()
	return hasRoom && p.health.isWellFor(d)
}

// acted checks something that a process has done at some moment from a time until now. Tenures do not
// overlap, so if each act lies in one, no two processes act at once.
func (j *judge) acted(p *tenant, what string, since time.Time) {
	j.count("acts: "+what, 1)
	if !p.f.isBound {
		return
	}
	if !j.hasHeldSince(p, since) {
		j.failf("%s acts beside its successor: %s", p.name, what)
	}

	// A process that is cut off cannot know whether a newcomer has called, so none need have.
	if cut, isCut := p.health.cutSince(); isCut && since.Sub(cut) >= lease.Wait {
		j.failf("%s is cut off, and could act beside its successor: %s", p.name, what)
	}
}

// opened checks a start. The argument isNew says that its disk was empty.
func (j *judge) opened(p *tenant, isNew bool, began time.Time, err error) {
	took := time.Since(began)
	isWell := j.reachesBucket(p, took)
	switch {
	case p.health.wasPausedSince(began):
	case p.f.isBound:
		// Even a late write of another process can only make it wait, or have it refused.
		isExpected := errors.Is(err, sheaf.ErrOccupied) || errors.Is(err, context.DeadlineExceeded)
		if err != nil && isWell && !isExpected {
			j.failf("%s reaches its bucket, and cannot start: %v", p.name, err)
		}
	case isNew: // only the bucket can tell that there is no backup
	case err != nil || took > unboundOpenTime:
		j.failf("the unbound %s waits for its bucket: its start took %v: %v", p.name, took, err)
	}
}

func (j *judge) answered(p *tenant, s signing, book map[string]int) {
	j.acted(p, "a reply", s.at)
	j.checkBook(p.name, book, s.at)
	j.checkRisk(p, s)
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.answers == nil {
		j.answers = map[*tenant][]signing{}
	}
	j.answers[p] = append(j.answers[p], s)
}

// checkRisk checks a reply. A successor would lack all those since the last write that has reached the bucket.
func (j *judge) checkRisk(p *tenant, s signing) {
	mute, isMute := p.health.muteSince()
	if !isMute || !p.f.isBound || p.f.hasQuota {
		return
	}
	j.mu.Lock()
	i := slices.IndexFunc(j.answers[p], func(s signing) bool { return s.at.After(mute) })
	isTooLong := i >= 0 && s.at.Sub(j.answers[p][i].at) > mostAtRisk
	j.mu.Unlock()
	if isTooLong {
		j.failf("%s cannot write, and risks the replies of more than %v", p.name, mostAtRisk)
	}
}

func (j *judge) unanswered(p *tenant, s signing, err error) {
	switch {
	case !p.f.isBound && !p.health.wasPausedSince(s.at):
		j.failf("the unbound %s waits for its bucket: %v", p.name, err)
	case j.reachesBucket(p, recoveryTime) && !j.wasReplaced(p):
		j.failf("%s has reached its bucket for %v, and does not reply: %v", p.name, recoveryTime, err)
	}
	j.count("replies that waited", 1)
}

func (j *judge) endedByItself(p *tenant, why error) {
	if !errors.Is(why, sheaf.ErrSuperseded) || !j.wasReplaced(p) {
		j.failf("%s has ended, although nobody has replaced it: %v", p.name, why)
	}
}

func (j *judge) closed(p *tenant, began time.Time, err error) {
	if err != nil {
		j.count("failed closes", 1)
		if j.reachesBucket(p, time.Since(began)+recoveryTime) && !j.wasReplaced(p) {
			j.failf("%s reaches its bucket, and cannot close: %v", p.name, err)
		}
		return
	}
	j.count("closes", 1)
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closedAt == nil {
		j.closedAt = map[*tenant]time.Time{}
	}
	j.closedAt[p] = time.Now()
}

// lacking returns, for each process, the answered commands that a book lacks.
func (j *judge) lacking(book map[string]int) map[*tenant][]signing {
	j.mu.Lock()
	defer j.mu.Unlock()
	lost := map[*tenant][]signing{}
	for p, answers := range j.answers {
		if i := slices.IndexFunc(answers, func(s signing) bool { return s.number > book[p.name] }); i >= 0 {
			lost[p] = answers[i:]
		}
	}
	return lost
}

func (j *judge) hasClosedBy(p *tenant, t time.Time) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	at, has := j.closedAt[p]
	return has && !at.After(t)
}

// checkBook checks a state for which somebody has asked at a time. An unbound fleet keeps its disk, and so
// loses nothing even in a crash.
func (j *judge) checkBook(owner string, book map[string]int, asked time.Time) {
	for p, lost := range j.lacking(book) {
		if j.hasClosedBy(p, asked) || !p.f.isBound {
			j.failf("%s lacks %d replies of %s, which has closed or kept its disk", owner, len(lost), p.name)
		}
	}
}

// checkLosses checks the last backup of a bound fleet.
func (j *judge) checkLosses(book map[string]int) {
	j.checkBook("the backup", book, time.Now())
	for p, lost := range j.lacking(book) {
		j.count("lost replies", len(lost))
		if p.health.mayHaveLagged() || p.f.hasQuota {
			continue
		}
		span := lost[len(lost)-1].at.Sub(lost[0].at)
		j.most("slowest backup of a process that is lost, ms", int(span.Milliseconds()))
		if span > mostAtRisk {
			j.failf("%s has taken the replies of %v with it", p.name, span)
		}
	}
}

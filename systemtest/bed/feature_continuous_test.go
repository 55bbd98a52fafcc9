//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// continuousBackup gives each app with a local store a continuous backup, in a bucket that fails too.
// Most apps are bound to its lease. Now and then an app loses its disk, and returns from there. The backup
// must catch up after each fault, and may refuse only a store that the operator has replaced. In the end all
// its points must be whole, and the newest must have the states of the plain program.
var continuousBackup = feature{"continuous backup", func(r *pipeline) {
	if !r.journals {
		journals.add(r)
	}
	r.backsUp = true
	r.first.backUpContinuously()
}}

// bucket is the location of a continuous backup.
type bucket struct {
	*place
	latency   time.Duration
	isBound   bool         // the app has state.restore_if_empty
	moves     atomic.Int32 // how often the operator has named a new location
	mayRefuse atomic.Bool  // the operator has replaced the store since then
}

func (c *cluster) backUpContinuously() {
	latency := oneOf(c.plan, time.Millisecond, 20*time.Millisecond, 100*time.Millisecond)
	c.bucket = &bucket{place: newPlace(c.newObjects()), latency: latency, isBound: c.plan.draw(3) > 0}
}

// equip gives a new process its settings, and its way to the bucket.
func (b *bucket) equip(p *process) {
	if b == nil {
		return
	}
	p.cfg.State.Backup = fmt.Sprint("s3://backups/", b.moves.Load())
	p.cfg.State.RestoreIfEmpty = b.isBound
	p.link = backendtest.NewFaults(slowStore{b.objects(), p.c.chance, b.latency}, p.c.seed)
}

// moveBackup follows the advice of a location that refuses the store. The next process has a new one.
func (c *cluster) moveBackup(refusal error) {
	c.tracef("ADVICE %v", refusal)
	if left := fmt.Sprint("s3://backups/", c.bucket.moves.Load()-1); strings.Contains(refusal.Error(), left) {
		return // two processes have started at once, and the operator has followed the first
	}
	if !c.bucket.mayRefuse.Swap(false) {
		c.failf("the store is the one that has made the backup, but: %v", refusal)
	}
	c.count("continuous backups moved", 1)
	c.bucket.replace(c.newObjects())
	c.bucket.moves.Add(1)
}

// awaitBackup waits until the backup has the epoch that the store has now, and returns its point.
func (s *stage) awaitBackup() (number uint64) {
	s.awaitEpoch()
	var wanted sheaf.Epoch
	s.r.attend("the continuous backup catches up", func() bool {
		opened := s.opened() // a local store has one process
		if len(opened) == 0 {
			return false
		}
		st := opened[0].instance().Status()
		if i := slices.IndexFunc(st.Problems, isRefusalOfBackup); i >= 0 {
			s.stopAll((*process).crash)
			s.moveBackup(st.Problems[i].Err)
			s.startAll()
			return false
		}
		if wanted == 0 {
			wanted = st.Epoch
		}
		number = st.Backup.Number
		return number > 0 && st.Backup.Epoch >= wanted && s.isOfThisStore(number)
	})
	return number
}

func isRefusalOfBackup(p sheaf.Problem) bool {
	return p.Kind == api.ProblemBackup && strings.Contains(p.Err.Error(), "give it a new state.backup")
}

// isOfThisStore reports whether a point was made since the app last went back.
func (s *stage) isOfThisStore(number uint64) bool {
	_, rec, err := lifecycle.OpenBackup(context.Background(), s.bucket, number)
	now := s.inspect(lifecycle.Moment{})
	return err == nil && now != nil && rec.Identity.Store == now.Identity.Store
}

// mayLoseDisk perhaps lets an app lose its disk, under load and perhaps amid a fault. The next start
// restores the newest point, or the operator one of the last ones.
func (r *pipeline) mayLoseDisk() {
	if !r.backsUp || r.failed() || r.plan.draw(3) != 0 {
		return
	}
	s := oneOf(r.plan, r.stages()...)
	if r.mendFeed(); s.feeds() { // its reader needs a way back too
		r.backUpAll()
	}
	first := s.awaitBackup()
	if r.advance(); r.failed() {
		return
	}
	s.stopAll((*process).crash)
	<-time.After(latestWrite) // so that the operator knows which point the start finds
	points, err := lifecycle.Points(context.Background(), s.bucket)
	if err != nil {
		s.failf("list the backups of %s: %v", s.name, err)
		return
	}
	points = slices.DeleteFunc(points, func(p *lifecycle.Point) bool { return p.Number < first })
	chosen, atStart := points[len(points)-1], r.plan.draw(3) > 0 && s.bucket.isBound
	if !atStart {
		chosen = oneOf(s.chance, points...)
	}
	to, _ := s.rehearseRestore(s.bucket.objects(), chosen.Number)
	to.atStart = atStart
	s.count("lost disks", 1)
	s.goBack(to)
	r.attend("the app runs on its restored store", s.whole)
}

// emptyDisk leaves an app neither its store nor its journal, and returns what its next start restores.
func (s *stage) emptyDisk(newest savepoint) lifecycle.Outcome {
	s.replaceStore(s.newObjects())
	s.bucket.mayRefuse.Store(false)
	disktest.NewJournal(s.seed).CopyTo(s.local.Journal)
	_, done := s.rehearseRestore(newest.archive, newest.number)
	return done
}

func (r *pipeline) awaitBackups() {
	for _, s := range r.stages() {
		if s.bucket != nil && !r.failed() {
			s.awaitBackup()
		}
	}
}

// verifyBackups checks all points, once the apps have closed. In half of the schedules, a restore of the
// newest then takes the place of the store, so that it is compared with the plain program.
func (r *pipeline) verifyBackups() {
	ctx := context.Background()
	for _, s := range r.stages() {
		if s.bucket == nil || r.failed() {
			continue
		}
		points, err := lifecycle.Points(ctx, s.bucket)
		for i := 0; i < len(points) && err == nil; i++ {
			err = lifecycle.CheckBackup(ctx, s.bucket, points[i].Number)
		}
		r.count("points of continuous backups", len(points))
		var restored backend.Objects
		if err == nil {
			restored = s.newObjects()
			_, err = lifecycle.Restore(ctx, s.bucket, restored, lifecycle.RestoreOptions{})
		}
		if err != nil {
			s.failf("the continuous backup of %s: %v", s.name, err)
		} else if r.plan.draw(2) == 0 {
			s.verifyStore()
			s.place.replace(restored)
		}
	}
}

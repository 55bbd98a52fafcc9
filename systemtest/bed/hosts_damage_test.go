//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/lease"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

const oneDay = 24 * time.Hour

// noise returns bytes that do not compress.
func (e *estate) noise(n int) []byte {
	data := make([]byte, n)
	for i := range data {
		data[i] = byte(e.plan.draw(256))
	}
	return data
}

// rush commits twenty epochs a second, as beside a view. The backup then packs them.
func (e *estate) rush(seconds int) {
	for n := range 20 * seconds {
		e.tell(entry{Key: fmt.Sprint("busy ", n%50)})
		<-time.After(50 * time.Millisecond)
	}
}

// drawObject returns an object of the bucket that the newest backup or its writer needs.
func (e *estate) drawObject() string {
	points := e.points()
	newest := points[len(points)-1]
	var pieces []string
	for _, key := range keysIn(e.bucket, "data/") {
		for object := range newest.Objects {
			if place, isPacked := newest.Packed[object]; place.Pack == key || !isPacked && strings.Contains(key, object) {
				pieces = append(pieces, key)
			}
		}
	}
	if len(pieces) > 0 && e.plan.draw(2) == 0 {
		return oneOf(e.chance, pieces...)
	}
	return oneOf(e.plan, e.highestEntry(), "writer", layout.Notice, fmt.Sprintf("point/%020d", newest.Number))
}

// highestEntry returns the key of the entry on which the lease rests.
func (e *estate) highestEntry() string {
	entries := keysIn(e.bucket, lease.Prefix+"0")
	if len(entries) == 0 {
		e.trace.failf("the location has no lease")
		return lease.Prefix
	}
	return slices.Max(entries)
}

// harmEntry deletes or damages the lease's entry under the service, which must go on answering. A damaged
// one must also still keep a copy away. A lost one cannot, since the location then looks free.
func (e *estate) harmEntry() {
	ctx, key := context.Background(), e.highestEntry()
	var intruding sync.WaitGroup
	defer intruding.Wait()
	if e.plan.draw(2) == 0 {
		e.tracef("%s is lost", key)
		_ = e.bucket.Delete(ctx, key) // memory cannot fail
	} else {
		e.tracef("%s is damaged", key)
		_ = e.bucket.Put(ctx, key, e.noise(e.plan.draw(100)))
		intruding.Go(func() { e.intrude(e.newObjects(), true, 15*time.Second) })
	}
	e.work(8, 2*time.Second)
}

// loseObjects deletes one object, or many as an expiry rule does, while the service is busy, idle or stopped.
func (e *estate) loseObjects() {
	e.rush(oneOf(e.plan, 0, 0, 8))
	e.checkBackup()
	state := oneOf(e.plan, "busy", "stopped", "idle")
	if state == "stopped" {
		e.closeService()
	}
	lost := []string{e.drawObject()}
	if e.plan.draw(3) == 0 {
		lost = keysIn(e.bucket, oneOf(e.plan, "", "data/", "point/", lease.Prefix))
	}
	e.tracef("while it is %s, the bucket loses %.200v", state, fmt.Sprint(lost))
	for _, key := range lost {
		_ = e.bucket.Delete(context.Background(), key) // memory cannot fail
	}

	switch state {
	case "busy":
		e.work(14, 5*time.Second)
	case "idle":
		<-time.After(time.Hour + time.Minute)
	default:
		e.startService(e.service.disk, e.service.home)
	}
}

// damageObject changes one object, and lets a week pass.
func (e *estate) damageObject() {
	e.rush(oneOf(e.plan, 0, 8))
	e.checkBackup()
	e.closeService()
	ctx, key := context.Background(), e.drawObject()
	e.tracef("%s is damaged", key)
	data, err := e.bucket.Get(ctx, key, backend.Range{})
	for i := range data {
		data[i] ^= byte(i % 2)
	}
	if err := errors.Join(err, e.bucket.Put(ctx, key, data)); err != nil {
		e.trace.failf("damage %s: %v", key, err)
	}
	for range 7 {
		e.runForADay()
	}
	e.startService(e.service.disk, e.service.home)
}

// runForADay lets the closed service run for a moment, and then a day pass. An idle day would cost seconds.
func (e *estate) runForADay() {
	if e.failed() {
		return
	}
	if e.startService(e.service.disk, e.service.home); e.failed() {
		return
	}
	e.awaitBackup()
	<-time.After(15 * time.Second)
	e.closeService()
	<-time.After(oneDay)
}

// meetQuota fills the bucket with young backups. Thinning must make room, although no new one fits.
func (e *estate) meetQuota() {
	for range 40 {
		e.tell(entry{Key: "large", Data: e.noise(2000)})
		<-time.After(time.Second)
	}
	e.bucket.limit(e.bucket.used())
	defer e.bucket.limit(0)
	e.tell(entry{Key: "large", Data: e.noise(2000)})
	e.work(3, time.Second)
	if !e.failed() {
		e.awaitBackup()
	}
}

// passWeek erases a secret, and lets nine days pass. On the last, the clock may be wrong for one start.
func (e *estate) passWeek() {
	data := e.noise(4096) // less could be compressed with the keys beside it
	secret := data[2000:2032]
	e.rush(oneOf(e.plan, 0, 8))
	e.tell(entry{Key: "secret", Data: data})
	e.rush(oneOf(e.plan, 0, 2))
	if e.checkBackup(); e.failed() {
		return
	}
	if !e.bucketHolds(secret) {
		e.trace.failf("the secret cannot be found in the bucket")
	}
	e.tell(entry{Key: "secret", Deletes: true})
	if err := e.service.in.Erase(context.Background()); err != nil {
		e.trace.failf("erase: %v", err)
	}
	e.closeService()
	for range 9 {
		e.runForADay()
	}
	e.count("erased secrets", 1)
	if e.bucketHolds(secret) {
		e.trace.failf("the bucket has the erased secret after eight days")
	}

	if e.plan.draw(2) == 0 {
		e.count("wrong clocks", 1)
		wrong := oneOf(e.plan, -365*oneDay, -4*oneDay, 4*oneDay, 365*oneDay)
		e.shiftBackups(-wrong)
		e.startService(e.service.disk, e.service.home)
		e.work(4, 5*time.Second)
		e.closeService()
		e.shiftBackups(wrong)
	}
	if e.startService(e.service.disk, e.service.home); e.failed() {
		return
	}
	e.awaitBackup()
	<-time.After(15 * time.Second)
	if back := time.Since(e.points()[0].Time); back < 5*oneDay {
		e.trace.failf("a state younger than five days has expired: the oldest backup is %v old", back)
	}
}

func (e *estate) bucketHolds(data []byte) bool {
	return slices.ContainsFunc(keysIn(e.bucket, ""), func(key string) bool {
		object, _ := e.bucket.Get(context.Background(), key, backend.Range{}) // it may just have been deleted
		return bytes.Contains(object, data)
	})
}

// shiftBackups moves the dates of all backups, since the clock of a schedule cannot be set.
func (e *estate) shiftBackups(by time.Duration) {
	for _, p := range e.points() {
		p.Time = p.Time.Add(by)
		if !p.Seen.IsZero() {
			p.Seen = p.Seen.Add(by)
		}
		text, err := json.Marshal(p)
		if err == nil {
			err = e.bucket.Put(context.Background(), fmt.Sprintf("point/%020d", p.Number), text)
		}
		if err != nil {
			e.trace.failf("shift a backup: %v", err)
		}
	}
}

// countPuts checks the bill of a busy service and of an idle one.
func (e *estate) countPuts() {
	putsIn := func(do func()) int {
		before := len(e.service.link.Journal())
		do()
		return e.service.link.Journal()[before:].Puts()
	}
	e.rush(12)
	busy := putsIn(func() { e.rush(10) })
	isPacked := slices.ContainsFunc(e.points(), func(p *lifecycle.Point) bool { return p.Format > 1 })
	switch {
	case busy > 4*10:
		e.trace.failf("the backup has made %d puts in 10 s", busy)
	case isPacked:
		e.count("points with packs", 1)
	}
	<-time.After(time.Minute)
	if idle := putsIn(func() { <-time.After(3 * time.Minute) }); idle > 0 {
		e.trace.failf("the idle backup has made %d puts", idle)
	}
}

// slowLine takes some time for each byte that is read.
type slowLine struct {
	backend.Objects
	perByte time.Duration
}

// Get implements [backend.Objects].
func (l slowLine) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	data, err := l.Objects.Get(ctx, key, part)
	<-time.After(time.Duration(len(data)) * l.perByte)
	return data, err
}

// restoreSlowly restores the newest backup in 100 s, in which the busy service thins that out.
func (e *estate) restoreSlowly() {
	e.tell(entry{Key: "large", Data: e.noise(1 << 20)})
	if e.work(65, 2*time.Second); e.failed() {
		return
	}
	points := e.points()
	chosen := points[len(points)-1]
	var restoring sync.WaitGroup
	restoring.Go(func() {
		line := slowLine{e.bucket, 100 * time.Second / time.Duration(chosen.Bytes())}
		options := lifecycle.RestoreOptions{Point: chosen.Number}
		if _, err := lifecycle.Restore(context.Background(), line, e.newObjects(), options); err != nil {
			e.trace.failf("a slow restore beside the service: %v", err)
		}
	})
	e.work(55, 2*time.Second)
	restoring.Wait()
	e.tell(entry{Key: "large"})
}

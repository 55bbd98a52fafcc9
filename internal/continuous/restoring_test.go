//go:build slow

package continuous_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

// farBucket counts the bytes of the pieces that are read, each of which takes some time.
type farBucket struct {
	backend.Objects
	perByte time.Duration

	mu   sync.Mutex // guards read
	read int64
}

func (b *farBucket) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	data, err := b.Objects.Get(ctx, key, part)
	<-time.After(time.Duration(len(data)) * b.perByte)
	b.mu.Lock()
	defer b.mu.Unlock()
	if strings.HasPrefix(key, "data/") {
		b.read += int64(len(data))
	}
	return data, err
}

// fill gives the store a megabyte that does not compress, and does not change afterwards.
func (p *program) fill() {
	names := make([]string, 500)
	for i := range names {
		for range 120 {
			names[i] += rand.Text()
		}
	}
	for _, o := range sheaf.AskAll[int](p.Context(), p.in, sheaf.Once{}, names) {
		must(p, o.Err)
	}
}

func TestSlowRestoreOutrunsThinning(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk())
		p.fill()
		p.vote("ann", 130, time.Second)

		var voting sync.WaitGroup
		voting.Go(func() { p.vote("ann", 150, time.Second) })
		defer voting.Wait()
		points := s.points()
		chosen := points[len(points)-1]
		far := &farBucket{Objects: s.bucket, perByte: 120 * time.Second / time.Duration(chosen.Bytes())}
		_, err := lifecycle.Restore(t.Context(), far, s.newDisk(), lifecycle.RestoreOptions{Point: chosen.Number})
		must(t, err)

		if _, _, err := lifecycle.OpenBackup(t.Context(), s.bucket, chosen.Number); !errors.Is(err, sheaf.ErrNoBackup) {
			t.Errorf("the backup was not thinned out meanwhile: %v", err)
		}
		if far.read > chosen.Bytes()*11/10 {
			t.Errorf("the restore has read %d bytes for a backup of %d", far.read, chosen.Bytes())
		}
	})
}

func TestVerifyingReadsASharedObjectOnceAndNamesEachBackupThatNeedsIt(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk())
		p.fill()
		p.vote("ann", 20, time.Second)
		p.close()
		check := func() (damaged int, read int64) {
			var checker lifecycle.Checker
			far := &farBucket{Objects: s.bucket}
			for _, point := range s.points() {
				if err := checker.Check(t.Context(), far, point); errors.As(err, new(*backend.CorruptError)) {
					damaged++
				} else {
					must(t, err)
				}
			}
			return damaged, far.read
		}

		var stored, most int64
		var largest string
		for piece, size := range s.objects(s.bucket, "data/") {
			stored += size
			if size > most {
				most, largest = size, piece
			}
		}
		if damaged, read := check(); damaged > 0 || read < stored || read > 2*stored {
			t.Errorf("%d backups are damaged, and %d bytes of %d were read", damaged, read, stored)
		}

		data, err := s.bucket.Get(t.Context(), largest, backend.Range{})
		must(t, err)
		data[len(data)/2] ^= 1
		must(t, s.bucket.Put(t.Context(), largest, data))
		want := 0
		for _, point := range s.points() {
			if lifecycle.CheckBackup(t.Context(), s.bucket, point.Number) != nil {
				want++
			}
		}
		if damaged, _ := check(); damaged != want || want < 10 {
			t.Errorf("%d backups are called damaged, and %d cannot be restored; want equal numbers from 10 on", damaged, want)
		}
	})
}

func TestRestoreOfATimeIsNotMisledByAClockThatWasBehind(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk())
		p.vote("ann", 1, 10*time.Second)
		between := time.Now().Add(-time.Second)
		p.vote("ann", 3, 10*time.Second)
		p.close()

		// The third vote came while the clock was behind.
		points := s.points()
		points[2].Time = between.Add(-time.Second)
		text, err := json.Marshal(points[2])
		must(t, err)
		must(t, s.bucket.Put(t.Context(), fmt.Sprintf("point/%020d", points[2].Number), text))
		s.wantBackedUp(between, "ann", 1)
	})
}

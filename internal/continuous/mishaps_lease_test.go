//go:build slow

package continuous_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

func within(d time.Duration) func(*program) { return func(p *program) { p.openTime = d } }

func TestStartsWithShortDeadlinesNeverReplaceAWriterThatLives(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk(), restoring)
		p.vote("ann", 1, time.Second)
		for range 100 {
			if _, err := s.try(s.newDisk(), restoring, within(700*time.Millisecond)); err == nil {
				t.Fatal("a newcomer has started")
			}
		}
		p.vote("ann", 1, 2*time.Second)
		p.wantUpToDate()
	})
}

func TestSlowWriterStillAnswers(t *testing.T) {
	for name, rules := range map[string][]backendtest.Rule{
		"slow":      {{Delay: 2100 * time.Millisecond}},
		"one hangs": {{Op: backendtest.Create, Key: "lease/*", Times: 1, Hold: true}, {Delay: 100 * time.Millisecond}},
	} {
		onSite(t, func(t *testing.T, s *site) {
			p := s.start(s.newDisk())
			p.vote("ann", 3, time.Second)
			for _, rule := range rules {
				p.link.Add(rule)
			}
			<-time.After(150 * time.Millisecond)
			if _, err := s.try(s.newDisk(), restoring); !errors.Is(err, sheaf.ErrOccupied) {
				t.Errorf("%s: the newcomer gets %v, want ErrOccupied", name, err)
			}
		})
	}
}

func TestFilesOfAnotherDiskAtTheLocationStay(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 3, time.Second)
		p.close()
		s.bucket = s.newDisk()
		must(t, s.bucket.Put(t.Context(), "data/photos/1.jpg", []byte("mine")))
		p = s.start(disk)
		<-time.After(time.Minute)
		p.wantWarning("is no continuous backup")
		if left := s.objects(s.bucket, ""); len(left) != 1 || left["data/photos/1.jpg"] == 0 {
			t.Errorf("the location has %v", left)
		}
	})
}

func TestIdleCloseDoesNotWaitLongForADeadBucket(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk(), restoring)
		p.vote("ann", 1, time.Minute)
		offline(p)
		<-time.After(2 * time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		must(t, p.in.Close(ctx))
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("Close took %v", took)
		}
	})
}

func TestFolderThatIsGoneIsNotMadeAgainAfterAQuietTime(t *testing.T) {
	for _, quiet := range []time.Duration{0, 2 * time.Minute, 2 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			defer func() { <-time.After(time.Minute) }() // for the goroutines of the actor system
			state := backend.Local(t.TempDir())
			state.VnodeCapacity = 16
			state.Backup = filepath.Join(t.TempDir(), "backup")
			in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, votes())
			must(t, err)
			_, err = sheaf.Ask[int](t.Context(), in, "ann")
			must(t, err)
			<-time.After(5 * time.Second)
			must(t, os.Rename(state.Backup, state.Backup+".away"))

			<-time.After(quiet)
			if quiet > 0 {
				_, err = sheaf.Ask[int](t.Context(), in, "ann")
				must(t, err)
			}
			if err := in.Close(t.Context()); err == nil && quiet > 0 {
				t.Errorf("after %v, Close does not say that the backup lacks a commit", quiet)
			}
			if _, err := os.Stat(state.Backup); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("after %v, the folder is there again: %v", quiet, err)
			}
		})
	}
}

func TestAgeCountsWhileAListingHangs(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk())
		p.vote("ann", 1, time.Minute)
		offline(p)
		<-time.After(2 * time.Hour)
		p.vote("ann", 1, time.Minute)
		if age := p.in.Status().Backup.Age.Round(10 * time.Second); age != time.Minute {
			t.Errorf("the age is %v, want a minute", age)
		}
	})
}

package releasetest

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// Today stands for the release when today's code has written the files.
const Today = "today"

// Releases lists the releases that have run the scripts, oldest first. A missing archive fails the test.
func Releases() []string {
	return []string{"v0.2.0", "v0.3.0", "v0.4.0", "v0.5.0", "v0.6.0", "v0.7.0", "v0.8.0", "v0.9.0"}
}

// MarkOlder leaves a test out of a plain "go test ./..." unless it is about the newest release.
func MarkOlder(t *testing.T, release string) {
	t.Helper()
	if all := Releases(); release != all[len(all)-1] {
		slowtest.Mark(t, "continues the files of an older release")
	}
}

// Script is a run of a program that a crash cuts in two.
type Script struct {
	Name     string
	Since    string // the first release that ran the script; by default the first of [Releases]
	Virtual  bool   // each half runs in a bubble of virtual time, and the second begins an hour after the first
	Write    func(t *testing.T, dir string)
	Continue func(t *testing.T, dir, release string) // dir is a copy
}

// Run continues from the files of every release. It also runs both halves with today's code, which keeps Write ready for
// the next release.
func (s Script) Run(t *testing.T) {
	first := slices.Index(Releases(), cmp.Or(s.Since, Releases()[0]))
	if first < 0 {
		t.Fatalf("script %s: %s is not among the releases %v", s.Name, s.Since, Releases())
	}
	for _, release := range Releases()[first:] {
		t.Run(release+"/"+s.Name, func(t *testing.T) {
			MarkOlder(t, release)
			dir := Copy(t, Archive(release, s.Name))
			s.half(t, time.Hour, func(t *testing.T) { s.Continue(t, dir, release) })
		})
	}
	t.Run(Today+"/"+s.Name, func(t *testing.T) {
		slowtest.Costly(t)
		dir := t.TempDir()
		s.half(t, 0, func(t *testing.T) { s.Write(t, dir) })
		Record(t, s.Name, dir)
		s.half(t, time.Hour, func(t *testing.T) { s.Continue(t, dir, Today) })
	})
}

// half runs a half of the script with its cleanups, and ends the test if the half fails.
func (s Script) half(t *testing.T, delay time.Duration, run func(*testing.T)) {
	if !s.Virtual {
		if !t.Run("half", run) {
			t.FailNow()
		}
		return
	}
	synctest.Test(t, func(t *testing.T) {
		<-time.After(delay)
		run(t)
	})
}

// Crash ends an instance without a last record, and waits until it has released its store.
func Crash[K sheaf.Key, E, S any](in *sheaf.Instance[K, E, S]) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended) // it says that the context has ended
	<-in.Done()
	_ = in.Close(ended)            // waits for the lock of the store
	<-time.After(time.Millisecond) // protoactor ends a goroutine some time after a message to a stopped actor
}

// Must ends the test after an error.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

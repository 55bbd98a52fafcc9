//go:build slow

package continuous_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// votes counts the events of each key.
func votes() sheaf.App[string, string, int] {
	return sheaf.App[string, string, int]{
		Name: "votes", KeyOf: func(name string) string { return name },
		Update: func(t *sheaf.Turn, n *int, _ string) error {
			*n++
			sheaf.Answer(t, *n)
			return nil
		},
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site has a bucket and disks in memory, in virtual time.
type site struct {
	*testing.T
	bucket backend.Objects
}

func onSite(t *testing.T, test func(*testing.T, *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t}
		t.Cleanup(func() { <-time.After(time.Minute) }) // lets the timers of ended instances fire
		s.bucket = s.newDisk()
		test(t, s)
	})
}

func (s *site) newDisk() backend.Objects { return backendtest.Open(s.T, backend.InProcess()).Objects() }

// objects returns the sizes of the objects with a prefix.
func (s *site) objects(in backend.Objects, prefix string) map[string]int64 {
	all := map[string]int64{}
	must(s, in.List(s.Context(), prefix, func(key string, size int64) bool {
		all[key] = size
		return true
	}))
	return all
}

// copyOf returns a snapshot of a disk whose program is idle.
func (s *site) copyOf(disk backend.Objects) backend.Objects {
	synctest.Wait()
	to := s.newDisk()
	for key := range s.objects(disk, "") {
		data, err := disk.Get(s.Context(), key, backend.Range{})
		must(s, err)
		must(s, to.Put(s.Context(), key, data))
	}
	return to
}

func (s *site) points() []*lifecycle.Point {
	points, err := lifecycle.Points(s.Context(), s.bucket)
	must(s, err)
	return points
}

// wantWhole verifies all points.
func (s *site) wantWhole() {
	s.Helper()
	for _, p := range s.points() {
		must(s, lifecycle.CheckBackup(s.Context(), s.bucket, p.Number))
	}
}

// restored returns a new disk with a backup.
func (s *site) restored(options lifecycle.RestoreOptions) backend.Objects {
	s.Helper()
	disk := s.newDisk()
	_, err := lifecycle.Restore(s.Context(), s.bucket, disk, options)
	must(s, err)
	return disk
}

// wantBackedUp checks the votes of a key in the newest backup that is not later than a time, if any.
func (s *site) wantBackedUp(at time.Time, key string, want int) {
	s.Helper()
	p := s.start(s.restored(lifecycle.RestoreOptions{Time: at}), func(p *program) { p.cfg.State.Backup = "" })
	defer p.crash()
	p.want(key, want)
}

// program is a process with a continuous backup.
type program struct {
	*site
	cfg        sheaf.Config
	app        sheaf.App[string, string, int]
	disk, link *backendtest.Faults // its ways to the store and to the bucket
	openTime   time.Duration
	in         *sheaf.Instance[string, string, int]
}

func restoring(p *program) { p.cfg.State.RestoreIfEmpty = true }
func offline(p *program)   { p.link.Add(backendtest.Rule{Hold: true}) }

// hooked returns what opens an instance on a disk and a bucket of the test.
func (s *site) hooked(disk, bucket backend.Objects) (context.Context, sheaf.Config) {
	state := backend.Local(s.TempDir()) // only for its lock
	state.Backup = "s3://bucket/votes"
	ctx := storehook.With(s.Context(), func(backend.Objects) backend.Objects { return disk })
	return storehook.WithBackup(ctx, bucket), sheaf.Config{State: state}
}

func (s *site) try(disk backend.Objects, changes ...func(*program)) (p *program, err error) {
	p = &program{site: s, app: votes(), disk: backendtest.NewFaults(disk, 1), link: backendtest.NewFaults(s.bucket, 1)}
	p.openTime = time.Minute
	ctx, cfg := s.hooked(p.disk, p.link)
	ctx = storehook.WithHome(ctx, fmt.Sprintf("%p", disk))
	p.cfg = cfg
	p.cfg.State.VnodeCapacity = 16
	for _, change := range changes {
		change(p)
	}
	ctx, cancel := context.WithTimeout(ctx, p.openTime)
	defer cancel()
	if p.in, err = sheaf.Open(ctx, p.cfg, p.app); err == nil {
		s.Cleanup(p.crash)
	}
	return p, err
}

func (s *site) start(disk backend.Objects, changes ...func(*program)) *program {
	s.Helper()
	p, err := s.try(disk, changes...)
	must(s, err)
	return p
}

// wantRefused checks that a start fails with ErrOccupied and a text.
func (s *site) wantRefused(disk backend.Objects, text string) {
	s.Helper()
	if _, err := s.try(disk); !errors.Is(err, sheaf.ErrOccupied) || !strings.Contains(err.Error(), text) {
		s.Fatalf("open: got %v, want ErrOccupied with %q", err, text)
	}
}

func (p *program) crash() {
	p.disk.Crash()
	p.link.Crash()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = p.in.Close(ended)
	<-p.in.Done()
}

func (p *program) close() {
	p.Helper()
	must(p, p.in.Close(p.Context()))
}

// vote gives a key some votes, one in each pause. Each is an epoch.
func (p *program) vote(key string, n int, pause time.Duration) {
	p.Helper()
	for range n {
		_, err := sheaf.Ask[int](p.Context(), p.in, key)
		must(p, err)
		<-time.After(pause)
	}
}

func (p *program) want(key string, want int) {
	p.Helper()
	if got, _, err := p.in.Get(p.Context(), key); err != nil || got != want {
		p.Fatalf("%s has %d votes (%v), want %d", key, got, err, want)
	}
}

// warnings returns the texts of the status warnings of a kind.
func (p *program) warnings(kind api.ProblemKind) (all string) {
	for _, problem := range p.in.Status().Problems {
		if problem.Kind == kind {
			all += fmt.Sprintln(problem.Err)
		}
	}
	return all
}

func (p *program) wantWarning(text string) {
	p.Helper()
	if got := p.warnings(api.ProblemBackup); !strings.Contains(got, text) {
		p.Fatalf("the backup warns %q, want %q", got, text)
	}
}

func (p *program) wantUpToDate() {
	p.Helper()
	if st := p.in.Status(); st.Backup.Age != 0 || st.Backup.Epoch != st.Epoch || len(st.Problems) > 0 {
		p.Fatalf("at epoch %d, the backup is %+v, with the problems %v", st.Epoch, st.Backup, st.Problems)
	}
}

// newest names the newest backup for wantBackedUp.
func newest() time.Time { return time.Time{} }

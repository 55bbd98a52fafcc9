//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/internal/mirror/folder"
	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
)

// mirrored gives each member of each app a mirror in SQLite (I35), whose file outlasts its processes. A query shows
// exactly one epoch, and none that is older than the call. mirror_tables_test.go says what is compared.
var mirrored = feature{"mirror", func(r *pipeline) {
	r.addMirrors()
	r.endings = append(r.endings, r.awaitMirrors, r.leaveMarker)
}}

// mirrors are the files of a schedule.
type mirrors struct {
	dir         string
	limits      mirror.Limits
	hasBadDisks bool
	copies      sync.Map // by app and member: an earlier content of its file
}

func (w *world) addMirrors() {
	dir, err := os.MkdirTemp("", "sheaf-bed-")
	if err != nil {
		panic(err)
	}

	// With small steps, crashes and collections meet the middle of a pass.
	entries := oneOf[int64](w.plan, 1, 1, 16, 1<<20)
	w.mirrors = &mirrors{dir: dir, limits: mirror.Limits{Entries: entries, Bytes: 8 << 20}}
	w.mirrors.hasBadDisks = w.plan.draw(2) == 0
	w.tracef("mirrors: %+v, bad disks: %v", w.mirrors.limits, w.mirrors.hasBadDisks)
}

func (ms *mirrors) remove() {
	if ms != nil {
		_ = os.RemoveAll(ms.dir) // the system's folder keeps a rest
	}
}

func (j *job) mirrorPath() string {
	return filepath.Join(j.mirrors.dir, j.label+j.name+"-"+j.p.id, "mirror.db")
}

// mirrorOpener is [query.Open] for one instance.
type mirrorOpener func(context.Context, query.Engine) (*query.DB, error)

// openMirror returns nil if the process ends first.
func (j *job) openMirror(open mirrorOpener) *query.DB {
	for ; j.p.running(); j.pause(j.p.ctx, time.Second) {
		err := j.meddleWithMirror()
		if errors.Is(err, folder.ErrLocked) { // by a twin
			continue
		}
		var db *query.DB
		disk := &mirrorDisk{w: j.world}
		if err == nil {
			db, err = open(mirror.WithLimits(j.p.ctx, j.mirrors.limits), disk.under(sqlite.File(j.mirrorPath())))
		}
		if err == nil {
			disk.mayFail.Store(j.mirrors.hasBadDisks)
			return db
		}
		if j.p.running() && !errors.Is(err, folder.ErrLocked) {
			j.failf("%s: %v", j.p.name, err)
			break
		}
	}
	return nil
}

// mirrorDisk lets some steps fail at their first write, until the faults are healed.
type mirrorDisk struct {
	mirror.Engine
	w       *world
	mayFail atomic.Bool
}

func (d *mirrorDisk) under(e query.Engine) query.Engine {
	open := mirror.OpenerOf(&e)
	mirror.SetOpener(&e, func(ctx context.Context, dir string) (_ mirror.Engine, err error) {
		d.Engine, err = open(ctx, dir)
		return d, err
	})
	return e
}

// Writer implements [mirror.Engine].
func (d *mirrorDisk) Writer() *sql.DB {
	writer := d.Engine.Writer()
	if !d.mayFail.Load() {
		return writer
	}
	fails := !d.w.isHealed() && d.w.draw(16) == 0
	if fails {
		d.w.count("faults of a mirror's disk", 1)
	}
	if _, err := writer.ExecContext(context.Background(), fmt.Sprint("PRAGMA query_only = ", fails)); err != nil {
		d.w.trace.failf("set a fault of a mirror's disk: %v", err)
	}
	return writer
}

// meddleWithMirror may lose the file, or put an earlier one back. A trial begins with that of the real member.
func (j *job) meddleWithMirror() (err error) {
	path, name := j.mirrorPath(), j.name+"-"+j.p.id
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := folder.Lock(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Unlock()) }()

	earlier, hasEarlier := j.mirrors.copies.Load(name)
	switch n := j.draw(8); {
	case hasEarlier && (j.trial || n == 0):
		j.p.tracef("gets an earlier mirror")
		j.count("earlier mirrors", 1)
		return errors.Join(file.Remove(), os.WriteFile(path, earlier.([]byte), 0o600))
	case n == 1:
		j.p.tracef("loses its mirror")
		j.count("lost mirrors", 1)
		return file.Remove()
	}

	// A file that still has a log is not whole without it.
	_, noLog := os.Stat(path + "-wal")
	if content, err := os.ReadFile(path); err == nil && noLog != nil && !j.trial && (!hasEarlier || j.draw(2) == 0) {
		j.mirrors.copies.Store(name, content)
	}
	return nil
}

// analyst is the part of a program that uses its mirror.
type analyst struct {
	*job
	mirrorTables
	db *query.DB
}

// mirrorTables is what depends on the app.
type mirrorTables struct {
	open    mirrorOpener
	queries []string // each gives one column of text
	// stored returns what the queries must give, in any order, from a scan of an epoch.
	stored func(context.Context, sheaf.Epoch) ([]string, error)
	// command returns a check that a later query has its reply. Both may be nil.
	command func(context.Context) func(lines []string) error
}

// keepMirror queries until the faults are healed, and then leaves the mirror to itself.
func (j *job) keepMirror(tables func() mirrorTables) {
	if j.mirrors == nil {
		return
	}
	j.r.beside.Go(func() {
		a := &analyst{job: j, mirrorTables: tables()}
		if a.db = j.openMirror(a.mirrorTables.open); a.db == nil {
			return
		}
		defer a.db.Close()
		j.analyst.Store(a)

		// After a long pause, the store has compacted what the mirror lacks.
		most := oneOf(j.chance, time.Second, 2*time.Second, 8*time.Second)
		for ; j.p.running() && !j.isHealed() && !j.failed(); j.pause(j.p.ctx, most) {
			if _, err := a.look(j.p.ctx); err != nil {
				j.p.tracef("%v", err)
			}
		}
		<-j.p.ctx.Done()
	})
}

// look compares one query with the store. Its error says that a fault has prevented that.
func (a *analyst) look(ctx context.Context) (lines []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	defer a.checkNoRebuild()

	var hasReply func([]string) error
	if a.command != nil && !a.isHealed() {
		hasReply = a.command(ctx)
	}
	files, before := a.place.objects(), a.inspect(lifecycle.Moment{})
	epoch, lines, err := readMirror(ctx, a.db, a.queries...)
	if err != nil {
		return nil, err
	}
	if before != nil && files == a.place.objects() && epoch < before.Epoch {
		a.failf("a query is stale: %s shows epoch %d, and the store was at %d before", a.p.name, epoch, before.Epoch)
	}
	if hasReply != nil {
		a.count("replies in mirrors", 1)
		if err := hasReply(lines); err != nil {
			a.failf("a query is stale: %s at epoch %d %v", a.p.name, epoch, err)
		}
	}
	return lines, a.compare(ctx, epoch, lines)
}

func (a *analyst) compare(ctx context.Context, epoch sheaf.Epoch, lines []string) (err error) {
	var want []string
	if epoch > 0 {
		if want, err = a.stored(ctx, epoch); err != nil {
			return err
		}
	}
	slices.Sort(want)
	if !slices.Equal(lines, want) {
		a.failf("a mirror differs from the store: %s at epoch %d has too many %q, and lacks %q",
			a.p.name, epoch, linesBeyond(lines, want), linesBeyond(want, lines))
	}
	a.count("checked mirrors", 1)
	return nil
}

func linesBeyond(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(line string) bool { return slices.Contains(others, line) })
}

// checkNoRebuild finds the mistakes that a mirror would hide by mending them: no schedule damages its file.
func (j *job) checkNoRebuild() {
	for _, problem := range j.p.instance().Status().Problems {
		if strings.Contains(problem.Err.Error(), "is built again") {
			j.failf("a mirror is damaged: %s: %v", j.p.name, problem.Err)
		}
	}
}

// readMirror returns the sorted lines of some queries, with their epoch.
func readMirror(ctx context.Context, db *query.DB, queries ...string) (epoch sheaf.Epoch, lines []string, _ error) {
	err := db.Read(ctx, func(tx *sql.Tx) error {
		if err := tx.QueryRowContext(ctx, "SELECT epoch FROM _sheaf").Scan(&epoch); err != nil {
			return err
		}
		found, err := tx.QueryContext(ctx, strings.Join(queries, " UNION ALL "))
		if err != nil {
			return err
		}
		defer found.Close()
		for found.Next() {
			var line string
			if err := found.Scan(&line); err != nil {
				return err
			}
			lines = append(lines, line)
		}
		return found.Err()
	})
	slices.Sort(lines)
	return epoch, lines, err
}

// awaitMirrors waits until each member has a mirror that is right. Other endings compare the store with the model.
func (r *pipeline) awaitMirrors() {
	for _, s := range r.stages() {
		s.awaitEachMirror("each mirror answers", func(a *analyst) error {
			_, err := a.look(a.p.ctx)
			return err
		})
	}
}

func (s *stage) awaitEachMirror(what string, check func(*analyst) error) {
	for _, id := range s.members {
		s.r.awaitNoError(what, func() error {
			p := s.processOf(id)
			if p == nil || !p.running() || jobOf(p).analyst.Load() == nil {
				return fmt.Errorf("%s of %s has no mirror", id, s.name)
			}
			return check(jobOf(p).analyst.Load())
		})
	}
}

// searchMirrors follows a round of erasing. Nobody queries, so each mirror must scrub its files by itself.
func (s *stage) searchMirrors() {
	if s.mirrors == nil || s != s.r.shop || s.r.racks == nil {
		return
	}
	s.awaitEachMirror("no mirror has erased data", func(a *analyst) error {
		if a.hasMarker() {
			return fmt.Errorf("the files of %s have the marker", a.p.name)
		}
		return nil
	})
	s.count("erased mirrors", 1)
}

func (a *analyst) hasMarker() bool {
	return slices.ContainsFunc([]string{"-wal", ""}, func(suffix string) bool {
		content, _ := os.ReadFile(a.mirrorPath() + suffix) // the log may be missing
		return bytes.Contains(content, []byte(erasedMarker))
	})
}

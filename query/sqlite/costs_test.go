package sqlite_test

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/internal/mirror/embedded"
	"github.com/sheaf-go/sheaf/internal/testkit/querytest"
	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
)

// This file checks that the commands do not pay for a mirror.

func TestMirrorThatNobodyQueriesAddsNoEpoch(t *testing.T) {
	t.Parallel()
	epochsOf := func(hasMirror bool) (epochs int) {
		synctest.Test(t, func(t *testing.T) {
			s := querytest.Open(t, t.TempDir())
			if hasMirror {
				s = s.Mirror(sqlite.Default())
			}
			last := s.In.Status().Epoch
			for i := range 600 {
				if i < 120 { // then the app is idle too
					s.Put(fmt.Sprint(i), querytest.Order{Cents: 1})
				}
				synctest.Sleep(250 * time.Millisecond)
				if now := s.In.Status().Epoch; now != last {
					last = now
					epochs++
				}
			}
			if hasMirror {
				s.Expect(`SELECT sum(Cents) FROM "order"`, "120")
				querytest.Equal(t, "the epoch after a query of an idle app", s.In.Status().Epoch, last)
			}
		})
		return epochs
	}
	querytest.Equal(t, "the epochs beside a mirror", epochsOf(true), epochsOf(false))
}

func TestFullDiskFailsOnlyQueries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		engine, err := embedded.OpenFile(t.Context(), filepath.Join(t.TempDir(), "shop.db"))
		querytest.Check(t, err)
		var e query.Engine
		mirror.SetOpener(&e, func(context.Context, string) (mirror.Engine, error) { return engine, nil })

		// Beyond so many pages, SQLite fails as on a full disk. The limit is never below the size of the file.
		allow := func(pages int) {
			_, err := engine.Writer().ExecContext(t.Context(), fmt.Sprint("PRAGMA max_page_count = ", pages))
			querytest.Check(t, err)
		}
		s := querytest.Open(t, t.TempDir()).Mirror(e)
		fill(s, 5)
		s.Expect(`SELECT count(*) FROM "order"`, "5")

		allow(1)
		fill(s, 100)
		_, err = querytest.Lines(t.Context(), s.DB, `SELECT count(*) FROM "order"`)
		querytest.Refused(t, err, "disk is full")
		fill(s, 200)
		querytest.Check(t, s.In.Flush(t.Context()))
		synctest.Sleep(time.Minute)
		querytest.Refused(t, fmt.Errorf("problems: %s", s.Problems(api.ProblemMirror)), "disk is full")

		// It recovers without a query.
		allow(1 << 20)
		synctest.Sleep(time.Minute)
		querytest.Equal(t, "the problems", s.Problems(api.ProblemMirror), "")
		s.Expect(`SELECT count(*) FROM "order"`, "200")
	})
}

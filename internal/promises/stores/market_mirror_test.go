//go:build slow

package stores_test

import (
	"os"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
)

// A mirror has no promised format. So a release may continue the frozen one, or build it again, but its rows must be
// right. After the loss of the disk there is none.

// mirrorFolder is where sqlite.Default keeps the mirror of a local store.
const mirrorFolder = "mirror"

func (m trader) openMirror() *query.DB {
	db, err := query.Open(m.t.Context(), m.in, sqlite.Default(), `CREATE INDEX by_text ON bench_entries (Text)`)
	must(m.t, err)
	return db
}

// mirroredLines returns those of each bench that has any, by its id.
func (m trader) mirroredLines(db *query.DB) map[string]string {
	type row struct {
		ID string
		Bench
	}
	rows, err := query.Select[row](m.t.Context(), db, `SELECT * FROM bench`)
	must(m.t, err)
	lines := map[string]string{}
	for _, r := range rows {
		if len(r.Log) > 0 {
			lines[r.ID] = strings.Join(r.Log, "; ")
		}
	}
	return lines
}

// wantMirrorWithoutDrafts checks the mirror before the crash. It has rows that must go afterwards.
func (m trader) wantMirrorWithoutDrafts(db *query.DB) {
	lines := m.mirroredLines(db)
	if lines["payer"] != "booked first" || lines["doomed"] != "booked first" {
		m.t.Fatalf("the mirror has %q, want the first deal and no other", lines)
	}
	wantSame(m.t, "the mirrored entries", m.mirroredEntries(db), map[string]string{
		"armed": "armed at 08:00", "spared": "armed at 08:00",
		"lobby": "ann, bob", "held for key": "cy",
	})
}

// wantFinishedMirror compares the mirror with the model.
func (m trader) wantFinishedMirror(db *query.DB) {
	wantMarket(m.t, "the mirror", m.mirroredLines(db))
	wantSame(m.t, "the mirrored entries", m.mirroredEntries(db), map[string]string{"payer": "adorned at 08:00"})
}

// mirroredEntries returns the rows of each bench, with their times in UTC.
func (m trader) mirroredEntries(db *query.DB) map[string]string {
	type row struct{ ID, Texts string }
	rows, err := query.Select[row](m.t.Context(), db, `
		SELECT _id, group_concat(Text || coalesce(' at ' || strftime('%H:%M', At), ''), ', ' ORDER BY Text) AS texts
		FROM bench_entries GROUP BY _id`)
	must(m.t, err)
	texts := map[string]string{}
	for _, r := range rows {
		texts[r.ID] = r.Texts
	}
	return texts
}

// keepFolder returns a function that gives a folder the files which it has now.
func keepFolder(t *testing.T, dir string) (restore func()) {
	kept := t.TempDir()
	must(t, os.CopyFS(kept, os.DirFS(dir)))
	return func() {
		must(t, os.RemoveAll(dir))
		must(t, os.CopyFS(dir, os.DirFS(kept)))
	}
}

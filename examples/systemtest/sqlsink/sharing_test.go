package sqlsink_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
	"github.com/sheaf-go/sheaf/internal/connector"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

func insert(ctx context.Context, tx *sql.Tx, m sheaf.Messages[int]) error {
	for _, x := range m.All {
		if _, err := tx.ExecContext(ctx, fmt.Sprintf("INSERT INTO taken (n) VALUES (%d)", x.Value)); err != nil {
			return err
		}
	}
	return nil
}

// deliver passes on the messages that the sink lacks, as Sheaf does.
func deliver(ctx context.Context, t *testing.T, sink *sqlsink.Sink[int], all []sheaf.Message[int]) {
	t.Helper()
	var last error
	for range 100 {
		at, err := sink.Resume(ctx, "numbers")
		next := 1 + slices.IndexFunc(all, func(m sheaf.Message[int]) bool { return m.Position == at })
		if err != nil || next == 0 && at != (sheaf.MessagePosition{}) {
			t.Fatalf("resume: got %v, %v, want a position of this app", at, err)
		}
		if next == len(all) {
			return
		}
		last = sink.Emit(ctx, sheaf.Messages[int]{Output: "numbers", After: at, All: all[next:]})
	}
	t.Fatal(last)
}

func wantTaken(t *testing.T, db *sql.DB, want ...int) {
	t.Helper()
	if got := taken(t, db); !slices.Equal(got, want) {
		t.Errorf("the database has %v, want %v", got, want)
	}
}

// TestWritersOfTwoAppsShareADatabase begins with the table of v0.1.0, which knows no apps.
func TestWritersOfTwoAppsShareADatabase(t *testing.T) {
	onEach(t, func(t *testing.T, db *sql.DB) {
		older, newer, sink := messages(4), messages(2), sqlsink.New(db, insert)
		as := func(app string, store uuid.UUID) context.Context {
			return connector.WithApp(t.Context(), connector.App{Name: strings.Repeat("it's/", 50) + app, Store: store})
		}
		wantStopped := func(app string, want sheaf.Message[int]) {
			t.Helper()
			if at, err := sink.Resume(as(app, uuid.New()), "numbers"); err != nil || at != want.Position {
				t.Errorf("app %s on a wrong store: got %v, %v, want its old position %v", app, at, err, want.Position)
			}
		}
		for _, statement := range []string{
			"CREATE TABLE sheaf_positions (output VARCHAR(765) PRIMARY KEY, position VARCHAR(100) NOT NULL)",
			fmt.Sprintf("INSERT INTO sheaf_positions VALUES ('numbers', '%s')", older[0].Position),
		} {
			if _, err := db.ExecContext(t.Context(), statement); err != nil {
				t.Fatal(err)
			}
		}
		wantStopped("a", older[0])
		for n := range 2 {
			deliver(as("a", older[0].Position.Store), t, sink, older[:2+n])
			deliver(as("b", newer[0].Position.Store), t, sink, newer[:1+n])
		}
		deliver(t.Context(), t, sink, older) // back to a program that knows no apps
		wantTaken(t, db, 1, 0, 2, 1, 3)
		wantStopped("a", older[3])
		wantStopped("b", newer[1])
	})
}

func TestWritersOutliveAFrozenOne(t *testing.T) {
	onEach(t, func(t *testing.T, db *sql.DB) {
		query, limits := map[string]string{"PostgreSQL": "SHOW idle_in_transaction_session_timeout", "MariaDB": "SELECT @@wait_timeout"}[path.Base(t.Name())]
		if !limits {
			t.Skip("it has no server that could end a lock")
		}
		setting := func() (value string) {
			if err := db.QueryRowContext(t.Context(), query).Scan(&value); err != nil {
				t.Fatal(err)
			}
			return value
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		all, usual, during := messages(3), setting(), make([]string, 0, 2)
		sink := sqlsink.New(db, func(ctx context.Context, tx *sql.Tx, m sheaf.Messages[int]) error {
			during = append(during, "")
			err := errors.Join(insert(ctx, tx, m), tx.QueryRowContext(ctx, query).Scan(&during[len(during)-1]))
			if len(during) == 1 { // stands still until another writer has finished
				deliver(ctx, t, sqlsink.New(db, insert), all[:2])
			}
			return err
		})
		deliver(ctx, t, sink, all)
		wantTaken(t, db, 0, 1, 2)
		if during[1] == during[0] {
			t.Errorf("got the limits %v, want a longer one after a write that was too slow", during)
		}
		if got := setting(); got != usual {
			t.Errorf("the program's connection has the limit %s, before it had %s", got, usual)
		}
	})
}

func TestMessagesThatTheDatabaseRefusesAreNamed(t *testing.T) {
	onEach(t, func(t *testing.T, db *sql.DB) {
		if _, err := db.ExecContext(t.Context(), "CREATE UNIQUE INDEX once ON taken (n)"); err != nil {
			t.Fatal(err)
		}
		for _, bad := range []int{1, 5, 8} {
			all, sink := messages(9), sqlsink.New(db, insert)
			all[bad].Value = 0
			one := fmt.Sprintf("message %v:", all[bad].Position)
			for _, want := range []string{fmt.Sprintf("messages %v to %v:", all[0].Position, all[8].Position), one, one} {
				if err := sink.Emit(t.Context(), sheaf.Messages[int]{Output: "numbers", All: all}); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want %q in it", err, want)
				}
			}
		}
		wantTaken(t, db)
	})
}

func TestMessagesThatMakeWritePanicAreNamed(t *testing.T) {
	onEach(t, func(t *testing.T, db *sql.DB) {
		all := messages(9)
		sink := sqlsink.New(db, func(ctx context.Context, tx *sql.Tx, m sheaf.Messages[int]) error {
			if len(m.All) > 5 {
				panic("oops")
			}
			return insert(ctx, tx, m)
		})
		m := sheaf.Messages[int]{Output: "numbers", All: all}
		_ = sink.Emit(t.Context(), m) // the sink looks for the message at the second failure
		if err, want := sink.Emit(t.Context(), m), fmt.Sprintf("message %v: the function write panicked", all[5].Position); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
		wantTaken(t, db)
	})
}

func TestWaitForAConnectionIsNamed(t *testing.T) {
	onEach(t, func(t *testing.T, db *sql.DB) {
		sink := sqlsink.New(db, insert)
		if _, err := sink.Resume(t.Context(), "numbers"); err != nil {
			t.Fatal(err)
		}
		db.SetMaxOpenConns(1)
		held, err := db.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		ctx := waiting.Watch(t.Context(), time.Millisecond, func(why error) {
			if strings.Contains(fmt.Sprint(why), "SetMaxOpenConns") {
				held.Close()
			}
		})
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		err = sink.Emit(ctx, sheaf.Messages[int]{Output: "numbers", All: messages(1)}) // its commit may fail on purpose
		if ctx.Err() != nil {
			t.Errorf("no wait has named the pool: %v", err)
		}
	})
}

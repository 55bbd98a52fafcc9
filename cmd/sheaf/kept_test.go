//go:build slow

package main_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/keptwork"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/monitor"
)

type payment struct{ Till, Cents int64 }

// tills adds up payments. It refuses negative ones, and until the fix it panics at 13 cents.
func tills(isFixed bool) sheaf.App[int64, payment, int64] {
	return sheaf.App[int64, payment, int64]{
		Name: "tills", KeyOf: func(p payment) int64 { return p.Till },
		Update: func(_ *sheaf.Turn, sum *int64, p payment) error {
			if p.Cents < 0 {
				return errors.New("negative\x1b[2J")
			}
			if p.Cents == 13 && !isFixed {
				panic("unlucky")
			}
			*sum += p.Cents
			return nil
		},
	}
}

// withoutRejections returns nil for the error with which Flush and Close tell of kept work.
func withoutRejections(err error) error {
	if _, is := errors.AsType[*sheaf.RejectedError](err); is {
		return nil
	}
	return err
}

// live is a program on a store.
type live[K sheaf.Key, E, S any] struct {
	*sheaf.Instance[K, E, S]
	t *testing.T
}

func start[K sheaf.Key, E, S any](t *testing.T, state backend.Config, app sheaf.App[K, E, S]) live[K, E, S] {
	t.Helper()
	state.VnodeCapacity = 4
	ctx := t.Context()
	if state.Memory > 0 { // each capture is a table
		ctx = storehook.WithTables(ctx, storehook.Tables{Tuning: cold.Tuning{Keys: -1}})
	}
	in, err := sheaf.Open(ctx, sheaf.Config{State: state, Epoch: 10 * time.Millisecond}, app)
	noError(t, err)
	t.Cleanup(func() { _ = in.Close(context.Background()) }) // most tests have closed it
	return live[K, E, S]{in, t}
}

func (r live[K, E, S]) tell(origin string, events ...E) {
	r.t.Helper()
	p, err := r.Producer(r.t.Context(), origin)
	noError(r.t, err)
	for _, e := range events {
		_, err := p.Send(r.t.Context(), e)
		noError(r.t, err)
	}
	noError(r.t, withoutRejections(p.Flush(r.t.Context())))
}

func (r live[K, E, S]) stop() { noError(r.t, withoutRejections(r.Close(r.t.Context()))) }

// runTills keeps three events of till 7 and one of till 8, and letters of the tills 7 and 9.
func runTills(t *testing.T, state backend.Config) live[int64, payment, int64] {
	r := start(t, state, tills(false))
	r.tell("shop", payment{7, 1}, payment{7, -5}, payment{7, 13}, payment{7, 100}, payment{7, 200})
	r.tell("web", payment{8, 13}, payment{9, -6})
	return r
}

func storeOfTills(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "state")
	runTills(t, backend.Local(dir)).stop()
	return dir
}

// wantFixed runs the fix on a store, and checks the sums of the tills 7 and 8.
func wantFixed(t *testing.T, dir string, want [2]int64) {
	t.Helper()
	r := start(t, backend.Local(dir), tills(true))
	noError(t, r.Flush(t.Context()))
	var got [2]int64
	for i := range got {
		var err error
		got[i], _, err = r.Get(t.Context(), int64(7+i))
		noError(t, err)
	}
	r.stop()
	if got != want {
		t.Errorf("after the fix: got the sums %v, want %v", got, want)
	}
}

func TestPendingShowsWhatAStreamAppKeeps(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "state")
	r, run := runTills(t, backend.Local(dir)), on(t, dir)
	server := httptest.NewServer(monitor.Handler(r.Instance, monitor.Options{}))
	defer server.Close()
	call(t, "status", server.URL).prints(t, "4 waiting events and timers of 2 keys, 2 dead letters")
	r.stop()

	run("inspect").matches(t, "keys whose work waits for a fix: 2")
	run("pending").
		matches(t, `event +shop +- +3 .*unlucky`, `event +web +- +1 `, `letter +shop +- +1 .*negative`, "not \x1b")
	run("pending --list --key 7 --only waiting").
		matches(t, `^event for 7, id \w+-\w+, from shop, position 3, .*"Cents":13.*unlucky.*\n.*:100}\n.*:200}\n$`)
	run("pending --list --json --origin web --only letter").
		matches(t, `^\{"sort":"letter","key":"9",.*"event":\{"Till":9,"Cents":-6\}.*\n$`, "not \x1b")
	run("pending --json --only event --oldest 1").
		matches(t, `"origin":"shop","count":3`, `"oldest_kept":\[\{[^\]]*\]`, "not letter")
	run("pending --older 1h").matches(t, "nothing is pending")
	run("pending --key seven").want(t, 1, "want a whole number")
	run("pending --type Till.pay").want(t, 1, "has no entities")

	// A waiting event is applied after the fix, and must not be sent too.
	run("pending --letters").want(t, 0, "letters: 2").matches(t, `^(\{"kept":.*"Cents":-.*\n){2}$`, "not \x1b")
}

func TestDropPendingEndsOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	dir := storeOfTills(t)
	run := on(t, dir)
	for line, why := range map[string]string{
		"--only letter": "say what to drop", `--origin ""`: "is empty", "--key 7 --only event": "--only",
		"--id 1-1 --origin shop": "leave out", "--key 7 --count 0": "--count",
	} {
		run("drop-pending "+line).want(t, 2, why)
	}
	for line, why := range map[string]string{
		"--id 0-0": "is no id", "--key 7": "two sorts", "--origin shpo": "no such item", "--count 5": "there are 6",
	} {
		run("drop-pending "+line).want(t, 1, why)
	}
	run("drop-pending --dry-run --origin shop --only waiting").matches(t, "timers: 3; letters: 0", "would drop")
	run("inspect").matches(t, "not order")

	id := regexp.MustCompile(`id (\w+-\w+)`).FindStringSubmatch(run("pending --list --key 7 --only event").out)[1]
	run("drop-pending --key 8 --id", id).want(t, 1, "no such item")
	run("drop-pending --wait 0s --id", id).matches(t, `"Cents":13`, "at its next start")
	run("drop-pending --wait 0s --key 9 --json").matches(t, `"letters":1,.*"carried_out":false`)
	run("pending").matches(t, `event +shop +- +2 `, "wait for the program: 2", "not letter +web")
	wantFixed(t, dir, [2]int64{301, 13})
	run("pending").matches(t, `letter +shop +- +1 `, "not event", "not order", "not web")
}

func TestRunningProgramCarriesOutADrop(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "state")
	r := runTills(t, backend.Local(dir))
	on(t, dir)("drop-pending --wait 1m --origin shop --only waiting").matches(t, "has carried out")
	r.stop()
	wantFixed(t, dir, [2]int64{1, 13})
}

func TestLettersAreSentOnceAndDroppedOnlyIfSeen(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "state")
	state, run := backend.Local(dir), on(t, dir)
	app := entity.NewApp[accounts]("bank", entity.Applies[admit](), entity.Applies[credit](), entity.Applies[payTwice]())
	r := start(t, state, app)
	server := httptest.NewServer(web.Events(r.Instance, web.Config[entity.Event]{}))
	defer server.Close()

	// The letters of timers are equal, and have no position.
	r.tell("desk", entity.Telling("ann", payTwice{}))
	var listed answer
	for end := time.Now().Add(time.Minute); strings.Count(listed.out, "\n") != 2; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("got %q, want two letters", listed.out)
		}
		listed = run("pending --letters").want(t, 0)
	}
	run("pending --list --key ann --type Account.credit").
		matches(t, `^(letter Account.credit for Account/ann, .*\n){2}$`)

	// Another letter comes, and the two are sent: one by one, and then both again.
	r.tell("desk", entity.Telling("bob", credit{1}), entity.Telling("ann", admit{}))
	for i, lines := range append(strings.SplitAfter(listed.out, "\n")[:2], listed.out) {
		call(t, "send", "--url", server.URL, fileWith(t, lines)).want(t, 0)
		s, _, err := r.Get(t.Context(), entity.Key[Account]("ann"))
		if err != nil || s.Of.Account.Cents != min(5*(i+1), 10) {
			t.Errorf("run %d: got %+v and %v, want each letter applied once", i+1, s.Of.Account, err)
		}
	}

	_, advised, _ := strings.Cut(listed.notes, "  sheaf ")
	run(advised+" --wait 0s").matches(t, "letters: 2")
	run("pending --letters").matches(t, `^.*Account/bob.*\n$`)
}

func TestKeptWorkSurvivesTheLifeOfAStore(t *testing.T) {
	t.Parallel()
	for name, memory := range map[string]backend.Size{"in memory": 0, "on disk": 16 << 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			state := backend.Local(dir + "/state")
			state.Memory = memory
			runTills(t, state).stop()
			run := on(t, dir+"/state")
			want := sortedLines(run("pending --list").want(t, 0).out)
			wantSame := func(after, state string) {
				t.Helper()
				on(t, state)("verify").want(t, 0)
				got := sortedLines(on(t, state)("pending --list").want(t, 0).out)
				if len(want) < 6 || strings.Join(got, "") != strings.Join(want, "") {
					t.Errorf("after %s: got %q, want %q", after, got, want)
				}
				on(t, state)("inspect").matches(t, "waits for a fix: 2")
			}

			run("backup --to", dir+"/backups").want(t, 0)
			restored := on(t, dir+"/restored")
			restored("restore --from", dir+"/backups").want(t, 0)
			wantSame("a restore", dir+"/restored")
			restored("rescale --vnodes 3").want(t, 0)
			wantSame("a rescale", dir+"/restored")
			restored("rescale --vnodes 4").want(t, 0)

			noError(t, os.WriteFile(dir+"/raw", []byte(restored("export --raw").want(t, 0).out), 0o600))
			imported := on(t, dir+"/imported")
			imported("import --from", dir+"/raw").matches(t, "wrote 1 keys")
			wantSame("an import", dir+"/imported")
			imported("export").matches(t, `^.*\n$`)
			run("diff --other", dir+"/imported").matches(t, "0 keys changed, 0 removed, 0 added")

			// The new store has fewer records than its items have seen.
			imported("drop-pending --wait 0s --key 8").want(t, 0)
			noError(t, os.WriteFile(dir+"/raw", []byte(imported("export --raw").want(t, 0).out), 0o600))
			on(t, dir+"/again")("import --from", dir+"/raw").want(t, 0)
			wantFixed(t, dir+"/imported", [2]int64{314, 0})
			wantFixed(t, dir+"/again", [2]int64{314, 0})
		})
	}
}

// metered counts the bytes that are read.
type metered struct {
	backend.Objects
	bytes atomic.Int64
}

func (m *metered) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	data, err := m.Objects.Get(ctx, key, part)
	m.bytes.Add(int64(len(data)))
	return data, err
}

func TestKeptWorkIsReadWithoutTheStatesOfItsTables(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "state")
	state := backend.Local(dir)
	state.Memory = 1 << 30
	r := runTills(t, state)
	on(t, dir)("drop-pending --wait 1m --origin web --only waiting").matches(t, "has carried out")

	// The tables with the items and the tombstone are merged into larger ones. A state takes over 12 bytes.
	const rounds, each = 3, 30_000
	for range rounds {
		crowd := make([]payment, each)
		for i := range crowd {
			crowd[i] = payment{rand.Int64(), rand.Int64()}
		}
		r.tell("crowd", crowd...)
	}
	r.stop()

	noError(t, lifecycle.InStore(t.Context(), state, lifecycle.Reading, func(s *lifecycle.Store) error {
		var found keptwork.Found
		objects := &metered{Objects: s.Objects}
		err := keptwork.Read(t.Context(), objects, s.Newest, kept.Selection{}, func(x *kept.Item) error {
			found.Add(x)
			return nil
		})
		if found.Waiting != 3 || found.Letters != 2 {
			t.Errorf("got %+v, want 3 waiting events and 2 letters", found)
		}
		if got := objects.bytes.Load(); got > 6*rounds*each {
			t.Errorf("the states were read too: %d bytes", got)
		}
		return err
	}))
	wantFixed(t, dir, [2]int64{314, 0})
}

//go:build cloud && unix

package postgres_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	osexec "os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/querytest"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

var kills = flag.Int("kills", 3, "how often a member is killed under load")

const (
	orders   = 120
	writers  = 3
	patience = 90 * time.Second // for each step
)

// TestMembersAgree runs three processes on an S3-compatible server. Each write on one member is followed by a query on
// another, through kills and through a rolling deploy that adds a field. A query may fail only on a member that is
// being replaced.
func TestMembersAgree(t *testing.T) {
	t.Run("SQLite", func(t *testing.T) {
		f := startFleet(t, func(s *settings) { s.File = filepath.Join(t.TempDir(), "shop.db") })
		f.killInABuild()
		f.underLoad(f.killAndDeploy)
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		db := newSchema(t)
		var schema string
		querytest.Check(t, db.QueryRowContext(t.Context(), "SELECT current_schema()").Scan(&schema))
		f := startFleet(t, func(s *settings) { s.Schema = schema })
		f.killInABuild()
		changes := countChangesOfRelease(t, db)
		f.underLoad(f.killAndDeploy)
		querytest.Equal(t, "how often the tables have changed their release", changes(), 1)
	})
}

func countChangesOfRelease(t *testing.T, db *sql.DB) func() int {
	t.Helper()
	exec(t, db, `CREATE TABLE changes (program text);
		CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN INSERT INTO changes VALUES (NEW.program); RETURN NULL; END';
		CREATE TRIGGER changed AFTER UPDATE ON _sheaf FOR EACH ROW WHEN (OLD.program <> NEW.program) EXECUTE FUNCTION note();
		CREATE TRIGGER rebuilt AFTER INSERT ON _sheaf FOR EACH ROW EXECUTE FUNCTION note()`)
	return func() (n int) {
		querytest.Check(t, db.QueryRowContext(t.Context(), "SELECT count(*) FROM changes").Scan(&n))
		return n
	}
}

type fleet struct {
	t       *testing.T
	members [3]atomic.Pointer[member]
	counts  [orders]int64 // that were acknowledged; each has one writer
	agreed  atomic.Int64  // counts the queries that have had their writes
}

// member is one process.
type member struct {
	*subprocess.Process
	settings
	addresses
	serves  atomic.Bool // from the opening of its mirror until the test ends it
	answers atomic.Int64
}

// startFleet starts the first release without mirrors, and stores the orders.
func startFleet(t *testing.T, chooseEngine func(*settings)) *fleet {
	t.Helper()
	f := &fleet{t: t}
	store := servertest.Servers()[0].URL(t)
	for n := range f.members {
		s := settings{ID: fmt.Sprint("n", n), Store: store, Version: 1}
		chooseEngine(&s)
		f.start(n, s)
	}
	f.awaitMembers()
	f.byEachWriter(func(writer int) {
		for id := writer; id < orders; id += writers {
			f.raise(id)
		}
	})
	return f
}

func (f *fleet) byEachWriter(do func(writer int)) {
	var all sync.WaitGroup
	for writer := range writers {
		all.Go(func() { do(writer) })
	}
	all.Wait()
}

func (f *fleet) start(n int, s settings) *member {
	s.Seeds = nil
	for i := range f.members {
		if other := f.members[i].Load(); other != nil && i != n {
			s.Seeds = append(s.Seeds, other.Gossip)
		}
	}
	text, err := json.Marshal(s)
	querytest.Check(f.t, err)

	lines := make(chan string, 1) // it prints one
	cmd := osexec.CommandContext(f.t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), memberVariable+"="+string(text))
	cmd.Stdout = proctest.Lines(func(line string) { lines <- line })
	m := &member{settings: s}
	m.Process = proctest.Follow(f.t, cmd, func(line string) { f.t.Logf("%s of version %d: %s", s.ID, s.Version, line) })
	f.await("a member has opened", func() error {
		if m.HasEnded() {
			f.t.Fatalf("%s of version %d has ended: %v", s.ID, s.Version, m.Err())
		}
		select {
		case line := <-lines:
			return json.Unmarshal([]byte(line), &m.addresses)
		default:
			return errors.New("it has printed nothing")
		}
	})
	f.members[n].Store(m)
	return m
}

func (f *fleet) awaitMembers() {
	for i := range f.members {
		f.await("the cluster is whole", func() error {
			var n int
			if err := f.members[i].Load().get("/members", &n); err != nil || n == len(f.members) {
				return err
			}
			return fmt.Errorf("it has %d members", n)
		})
	}
}

func (f *fleet) openMirror(m *member) {
	querytest.Check(f.t, m.get("/open", nil))
	m.serves.Store(true)
}

// killInABuild opens the mirrors. The first is killed halfway, and its successor must go on from there.
func (f *fleet) killInABuild() {
	var before, after progress
	first := f.members[0].Load()
	querytest.Check(f.t, first.get("/open?stalls", nil))
	f.await("half of the mirror is built", func() error {
		if err := first.get("/build", &before); err != nil || before.IsStalled {
			return err
		}
		return fmt.Errorf("it has had %v vnodes", before.Done)
	})
	first.Kill()

	second := f.start(0, first.settings)
	f.openMirror(second)
	f.checkSums(second)
	querytest.Check(f.t, second.get("/build", &after))
	if had := slices.Max(before.Done); had == vnodes || slices.Min(after.Done) < had {
		f.t.Fatalf("the build has had %v vnodes before the kill, and %v after it", before.Done, after.Done)
	}
	f.openMirror(f.members[1].Load())
	f.openMirror(f.members[2].Load())
	f.awaitMembers()
}

// killAndDeploy also kills a member of each release in the middle of the rollout.
func (f *fleet) killAndDeploy() {
	kill := func(m *member) { m.Kill() }
	terminate := func(m *member) { querytest.Check(f.t, proctest.Terminate(m.Process)) }
	for i := range *kills {
		f.replace(i%len(f.members), kill, 1)
	}
	f.replace(0, terminate, 2)
	f.replace(1, kill, 1)
	f.replace(0, kill, 2)
	f.replace(1, terminate, 2)
	f.replace(2, terminate, 2)
}

// replace returns when each member has answered some more queries.
func (f *fleet) replace(n int, end func(*member), version int) {
	old := f.members[n].Load()
	f.t.Logf("replace %s of version %d by version %d, after %d queries", old.ID, old.Version, version, f.agreed.Load())
	old.serves.Store(false)
	end(old)

	s := old.settings
	s.Version = version
	f.openMirror(f.start(n, s))
	f.awaitMembers()
	for i := range f.members {
		m := f.members[i].Load()
		enough := m.answers.Load() + 10
		f.await("each member answers", func() error {
			if m.answers.Load() < enough {
				return fmt.Errorf("%s has too few answers", m.ID)
			}
			return nil
		})
	}
}

// underLoad lets the writers work beside an operator. Then each mirror must have all that they have written.
func (f *fleet) underLoad(operate func()) {
	func() {
		var load sync.WaitGroup
		defer load.Wait()
		ctx, stop := context.WithCancel(f.t.Context())
		defer stop()
		load.Go(func() {
			f.byEachWriter(func(writer int) {
				for ctx.Err() == nil && !f.t.Failed() {
					f.writeAndQuery(writer + writers*rand.IntN(orders/writers))
				}
			})
		})
		operate()
	}()

	f.t.Logf("%d queries have had their writes", f.agreed.Load())
	for i := range f.members {
		m := f.members[i].Load()
		f.checkSums(m)
		var plain []int64
		querytest.Check(f.t, m.get("/gifts", &plain))
		querytest.Equal(f.t, "the orders whose new field is zero", plain, []int64{orders})
	}
}

// raise returns the member that has acknowledged the next count of an order.
func (f *fleet) raise(id int) (n int) {
	path := fmt.Sprintf("/raise?id=%d&to=%d", id, f.counts[id]+1)
	err := f.poll(func() error {
		n = rand.IntN(len(f.members))
		m := f.members[n].Load()
		if m.HasEnded() { // its port may be another's by now
			return errors.New("the member has ended")
		}
		return m.get(path, nil)
	})
	if err != nil {
		f.t.Errorf("no member takes a command: %v", err)
	}
	f.counts[id]++
	return n
}

func (f *fleet) writeAndQuery(id int) {
	other := (f.raise(id) + 1 + rand.IntN(2)) % len(f.members)
	m := f.members[other].Load()
	if !m.serves.Load() || f.t.Failed() {
		return
	}
	var found []Count
	var all []sums
	err := m.get(fmt.Sprint("/order?id=", id), &found)
	if err == nil {
		err = m.get("/sums", &all)
	}
	switch {
	case err != nil && !m.serves.Load():
	case err != nil:
		f.t.Errorf("%s of version %d: %v", m.ID, m.Version, err)
	case !slices.Equal(found, []Count{{f.counts[id]}}):
		f.t.Errorf("%s of version %d has order %d as %v after the count %d", m.ID, m.Version, id, found, f.counts[id])
	case all[0].Orders != orders || all[0].N != all[0].Lines:
		f.t.Errorf("%s of version %d has %+v", m.ID, m.Version, all)
	default:
		m.answers.Add(1)
		f.agreed.Add(1)
	}
}

// checkSums needs the writers to rest.
func (f *fleet) checkSums(m *member) {
	want := sums{Orders: orders}
	for _, n := range f.counts {
		want.N += n
		want.Lines += n
	}
	var got []sums
	querytest.Check(f.t, m.get("/sums", &got))
	querytest.Equal(f.t, "the sums of "+m.ID, got, []sums{want})
}

func (f *fleet) await(what string, try func() error) {
	f.t.Helper()
	if err := f.poll(try); err != nil {
		f.t.Fatalf("waited in vain until %s: %v", what, err)
	}
}

// poll returns the last error if a function does not succeed in time, or before the test fails.
func (f *fleet) poll(try func() error) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); ; <-tick.C {
		if err := try(); err == nil || f.t.Failed() || time.Since(began) > patience {
			return err
		}
	}
}

// get decodes the reply of a route, unless the place for that is nil.
func (m *member) get(path string, reply any) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.HTTP+path, http.NoBody)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", path, body)
	case reply == nil:
		return nil
	}
	return json.Unmarshal(body, reply)
}

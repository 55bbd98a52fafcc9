//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// machine is a store with a journal, on a disk whose power may fail.
type machine struct {
	*store
	disk  *disktest.Journal
	mount *disktest.Mount // of the newest instance
	sync  func()          // takes the time of a sync; may be nil
	cfg   sheaf.Config
}

// withJournal returns a config whose epochs come only when they are asked for.
func withJournal(dir string) sheaf.Config {
	cfg := sheaf.Config{State: backend.Local(dir), Epoch: time.Hour}
	cfg.State.VnodeCapacity, cfg.State.Journal = 8, true
	return cfg
}

// onMachine runs a test in virtual time.
func onMachine(t *testing.T, seed uint64, test func(t *testing.T, m *machine)) {
	t.Helper()
	cfg := withJournal(t.TempDir()) // only for the lock
	bubble(t, func(t *testing.T, s *store) { test(t, &machine{store: s, disk: disktest.NewJournal(seed), cfg: cfg}) })
}

func (m *machine) context() context.Context {
	faults := m.faults
	return storehook.WithJournal(storehook.With(m.t.Context(), func(backend.Objects) backend.Objects { return faults }), m.disk.Mount(nil))
}

func (m *machine) tryStart(app tallyApp) (*tallyInstance, error) {
	m.mount = m.disk.Mount(m.sync)
	in, err := sheaf.Open(storehook.WithJournal(m.context(), m.mount), m.cfg, app)
	if err == nil {
		abortAtEnd(m.t, in)
	}
	return in, err
}

func (m *machine) start(app tallyApp) *tallyInstance {
	m.t.Helper()
	return valueOf(m.tryStart(app))(m.t)
}

func (m *machine) losePower(in *tallyInstance) {
	m.mount.Crash(true)
	m.crash(in)
}

// wantAnswer asks for an event, and checks the tally in its answer.
func wantAnswer(t *testing.T, p *tallyProducer, e event, tally int64) {
	t.Helper()
	got, err := sheaf.Ask[receipt](t.Context(), p, e)
	wantReceipt(t, fmt.Sprintf("the answer to %+v", e), got, err, e.Key, tally)
}

// answerTwice leaves the key a with the tally 1 in an epoch, and with 2 in a note.
func answerTwice(t *testing.T, in *tallyInstance) *tallyProducer {
	t.Helper()
	p := producer(t, in, "p")
	wantAnswer(t, p, event{Key: "a", Add: 1}, 1)

	// The vnode's request for the first epoch may come when that is open, and then hurries the next.
	wantAnswer(t, p, event{Key: "a"}, 1)
	synctest.Wait()
	flush(t, in)
	synctest.Wait()

	sealed := in.Status().Epoch
	if wantAnswer(t, p, event{Key: "a", Add: 1}, 2); in.Status().Epoch != sealed {
		t.Fatal("the answer has waited for an epoch")
	}
	return p
}

// announcing is an app that answers, and emits each new tally. The keys that begin with "quiet" emit nothing, so their notes ask for no epoch.
func announcing(sink sheaf.Sink[string]) tallyApp {
	out, app := sheaf.NewOutput[string]("tallies"), answering()
	update := app.Update
	app.Outputs = []sheaf.Outlet{out.To(sink)}
	app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
		if e.Add != 0 && !strings.HasPrefix(e.Key, "quiet") {
			out.Emit(turn, fmt.Sprint(e.Key, " ", *s+e.Add))
		}
		return update(turn, s, e)
	}
	return app
}

// answerBook keeps the newest answer for each key, through crashes. Callers count their own keys up, one by one, and others read the keys of a log.
type answerBook struct {
	t       *testing.T
	mu      sync.Mutex // guards the fields below
	newest  map[string]int64
	answers int
}

var callerKeys = [...]string{"quiet0", "quiet1", "quiet2", "loud"}

func isOfLog(key string) bool { return key[0] == 'k' }

func (b *answerBook) enter(r receipt) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if had := b.newest[r.Key]; r.Tally < had || !isOfLog(r.Key) && r.Tally != had+1 {
		b.t.Errorf("key %s was answered with %d, and now with %d", r.Key, had, r.Tally)
	}
	b.newest[r.Key] = r.Tally
	b.answers++
}

func (b *answerBook) all() map[string]int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.newest)
}

// askAll asks what the keys of the log hold, attaches it if there is one, and lets the callers go on
// after their last answers, with the same request ids. Each of
// them asks at least once, and then until ctx or the instance ends.
func askAll(ctx context.Context, in *tallyInstance, log *script, after map[string]int64, enter func(receipt)) error {
	calls := context.WithoutCancel(ctx)
	p, err := in.Producer(calls, "callers")
	ask := func(id string, e event) (err error) {
		var r receipt
		if id == "" {
			r, err = sheaf.Ask[receipt](calls, p, e)
		} else {
			r, err = sheaf.AskOnce[receipt](calls, p, sheaf.Once{ID: id}, e)
		}
		if err == nil {
			enter(r)
		}
		return err
	}
	for i := 0; i < 50 && err == nil; i += 7 {
		err = ask("", event{Key: fmt.Sprint("k", i)})
	}
	if err == nil && log != nil {
		_, err = in.Attach(calls, "log", log)
	}
	if err != nil {
		return err
	}
	var callers sync.WaitGroup
	defer callers.Wait()
	for _, key := range callerKeys {
		callers.Go(func() {
			for n := after[key] + 1; ask(fmt.Sprint(n), event{Key: key, Add: 1}) == nil && ctx.Err() == nil; n++ {
				if key == "loud" {
					quiet(20 * time.Millisecond)
				}
			}
		})
	}
	for i := 0; err == nil && ctx.Err() == nil; i += 7 {
		err = ask("", event{Key: fmt.Sprint("k", i%56)})
	}
	return err
}

// finish answers the requests that are open, reads the log to its end, and checks the states. It returns the messages that a plain loop emits.
func (b *answerBook) finish(in *tallyInstance, length int) (messages []string) {
	t := b.t
	t.Helper()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := askAll(ended, in, &script{events: serials(0, length), log: "log", live: true}, b.all(), b.enter); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the log to be read", func() bool { return hasRead(in) == uint64(length) })
	flush(t, in)
	want := map[string]int64{}
	for _, e := range serials(0, length) {
		want[e.Key] += e.Add
		messages = append(messages, fmt.Sprint(e.Key, " ", want[e.Key]))
	}
	for _, key := range callerKeys {
		want[key] = b.all()[key]
	}
	for n := range want["loud"] {
		messages = append(messages, fmt.Sprint("loud ", n+1))
	}
	wantTallies(t, "in the end", live(t, in), want)
	closeAll(t, in)
	return messages
}

// wantEachOnce compares the messages of a sink with those of a plain loop.
func wantEachOnce(t *testing.T, got, want []string) {
	t.Helper()
	times := map[string]int{}
	for _, m := range got {
		times[m]++
	}
	for _, m := range want {
		if times[m] != 1 {
			t.Fatalf("the sink has the message %q %d times", m, times[m])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("the sink has %d messages, want %d", len(got), len(want))
	}
}

//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/view"
)

// withDisk is withJournal for backend.Disk.
func withDisk(dir string) sheaf.Config {
	cfg := sheaf.Config{State: backend.Disk(dir), Epoch: time.Hour}
	cfg.State.VnodeCapacity = 8
	return cfg
}

func onDisk(t *testing.T, test func(t *testing.T, m *machine)) {
	t.Helper()
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		m.cfg = withDisk(m.cfg.State.Path)
		test(t, m)
	})
}

func TestEpochFollowsAReplyOfDiskSoon(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		p := answerTwice(t, in)
		v := valueOf(view.Of(t.Context(), in, nil))(t)
		first := in.Status().Epoch
		for tally := int64(3); tally <= 1000; tally++ {
			wantAnswer(t, p, event{Key: "a", Add: 1}, tally)
			quiet(time.Millisecond)
			if seen, _ := v.Get("a"); seen < tally-50 {
				t.Fatalf("the view has %d, 50 ms after the reply %d", seen, tally-50)
			}
		}
		if epochs := in.Status().Epoch - first; epochs > 25 {
			t.Errorf("a second of replies has taken %d epochs", epochs)
		}
		quiet(50 * time.Millisecond)
		last := in.Status().Epoch
		quiet(time.Minute)
		if seen, _ := v.Get("a"); seen != 1000 || in.Status().Epoch != last {
			t.Errorf("the view has %d, and %d epochs have followed without a reply", seen, in.Status().Epoch-last)
		}
	})
}

func TestDiskNeedsNoSourceAfterACrash(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		p := answerTwice(t, in)
		valueOf(in.Attach(t.Context(), "log", &script{events: []event{{Key: "a", Add: 10}}, live: true}))(t)
		eventually(t, "the source's event", func() bool { return live(t, in)["a"] == 12 })
		wantAnswer(t, p, event{Key: "a", Add: 1}, 13)
		wantAnswer(t, p, event{Key: "a", Add: 1}, 14)
		m.losePower(in)

		in = m.start(answering())
		flush(t, in)
		wantTallies(t, "after the crash", live(t, in), map[string]int64{"a": 14})
		closeAll(t, in)
	})
}

// copyJournal puts the files of the journal beside the other objects, as a copy of the folder to a bucket does.
func (m *machine) copyJournal() {
	for _, name := range []string{"0", "1"} {
		f := valueOf(m.disk.Mount(nil).Open(name, false))(m.t)
		data := valueOf(io.ReadAll(io.NewSectionReader(f, 0, valueOf(f.Size())(m.t))))(m.t)
		valueOf(0, m.objects.Put(m.t.Context(), "journal/"+name, data))(m.t)
	}
}

func TestCrashedStoreMovesToABucketOnceItsNotesAreReplaced(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		answerTwice(t, in)
		m.losePower(in)
		m.copyJournal()
		_, err := m.tryOpen(small(), answering())
		wantError(t, "a bucket, with a note", err, backend.ErrJournal)

		in = m.start(answering())
		flush(t, in)
		m.losePower(in)
		m.copyJournal()
		in = m.open(small(), answering())
		wantTallies(t, "in the bucket", live(t, in), map[string]int64{"a": 2})
		closeAll(t, in)
		_, err = m.objects.Get(t.Context(), "journal/0", backend.Range{})
		wantError(t, "the file of the journal", err, backend.ErrNotFound)
	})
}

func TestOutageOfTheBucketIsNoReasonToMoveBack(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		answerTwice(t, in)
		flush(t, in)
		m.losePower(in)
		m.copyJournal()
		outage := errors.New("the bucket is down")
		m.faults.Add(backendtest.Rule{Op: backendtest.Get, Key: "journal/*", Err: outage})
		_, err := m.tryOpen(small(), answering())
		if !errors.Is(err, outage) || errors.Is(err, backend.ErrJournal) {
			t.Errorf("got %v, want only the outage", err)
		}
	})
}

// A rollback and sheaf drop-journal leave the files of the journal in a bucket, and so does a failed delete.
func TestErasingRemovesAJournalThatWasCopiedToABucket(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		answerTwice(t, in)
		m.copyJournal()
		closeAll(t, in)

		cfg := small()
		cfg.State.EraseAfter = 720 * time.Hour
		in = m.open(cfg, answering())
		valueOf(0, in.Erase(t.Context()))(t)
		_, err := m.objects.Get(t.Context(), "journal/0", backend.Range{})
		wantError(t, "the file of the journal", err, backend.ErrNotFound)
	})
}

func TestEpochFollowsTheRepliesBeforeACrashSoon(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		answerTwice(t, in)
		m.losePower(in)

		v := valueOf(view.Of(t.Context(), m.start(answering()), nil))(t)
		quiet(50 * time.Millisecond)
		if seen, _ := v.Get("a"); seen != 2 {
			t.Errorf("the view has %d, 50 ms after the start; the last reply was 2", seen)
		}
	})
}

func TestViewOfDiskHasEveryReplyOrSaysWhatToDo(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		open := func(state backend.Config) (int64, error) {
			v, err := view.Open(m.context(), state, view.Config[string, int64]{})
			if err != nil {
				return 0, err
			}
			tally, _ := v.Get("a")
			return tally, v.Close()
		}
		in := m.start(answering())
		answerTwice(t, in)
		m.losePower(in)
		_, err := open(m.cfg.State)
		wantError(t, "a view after the crash", err, backend.ErrJournal)

		in = m.start(answering())
		flush(t, in)
		m.losePower(in)
		if tally, err := open(m.cfg.State); tally != 2 || err != nil {
			t.Errorf("once the notes are replaced: got %d, %v", tally, err)
		}
	})
}

type (
	Gauge    struct{ N int }
	turnOnce struct{}
	gauges   struct{ Gauge *Gauge }
)

func (turnOnce) Apply(_ *entity.Turn, m *Gauge) error { m.N++; return nil }

func (m *machine) startGauges() *entity.Instance[gauges] {
	m.mount = m.disk.Mount(m.sync)
	app := entity.NewApp[gauges]("gauges", entity.Applies[turnOnce]())
	in := valueOf(sheaf.Open(storehook.WithJournal(m.context(), m.mount), m.cfg, app))(m.t)
	m.t.Cleanup(func() { _ = in.Close(m.t.Context()) }) // that context has ended by then
	valueOf(0, entity.Tell(m.t.Context(), in, "a", turnOnce{}))(m.t)
	quiet(time.Second)
	return in
}

func TestReadAfterAWriteNeedsNoEpoch(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.startGauges()
		m.faults.Add(backendtest.Rule{Op: backendtest.Create, Err: backend.ErrUnknown})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for n := 2; n < 10; n++ {
			valueOf(0, entity.Tell(ctx, in, "a", turnOnce{}))(t)
			if got := valueOf(entity.Get[Gauge](ctx, in, "a"))(t); got.N != n {
				t.Fatalf("got %d after command %d", got.N, n)
			}
			_, err := entity.Get[Gauge](ctx, in, fmt.Sprint(n))
			wantError(t, "another entity", err, entity.ErrNotFound)
		}
	})
}

func TestReadShowsNothingThatIsNotDurable(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		const syncTime = 10 * time.Millisecond
		m.sync = func() { <-time.After(syncTime) }
		in := m.startGauges()

		began := time.Now()
		go func() { _ = entity.Tell(t.Context(), in, "a", turnOnce{}) }()
		synctest.Wait()
		if got := valueOf(entity.Get[Gauge](t.Context(), in, "a"))(t); got.N != 2 || time.Since(began) < syncTime {
			t.Errorf("got %d after %v, beside a sync of %v", got.N, time.Since(began), syncTime)
		}
		quiet(time.Second)

		// No note has an event for which nobody waits.
		p := valueOf(in.Producer(t.Context(), "p"))(t)
		valueOf(p.Send(t.Context(), entity.Telling("a", turnOnce{})))(t)
		quiet(20 * time.Millisecond)
		if got := valueOf(entity.Get[Gauge](t.Context(), in, "a"))(t); got.N != 2 {
			t.Errorf("got %d, of which only 2 are durable", got.N)
		}
	})
}

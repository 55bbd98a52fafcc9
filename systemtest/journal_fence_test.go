//go:build slow

package systemtest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// second returns the machine as a process sees it that gets the lock of the store too.
func (m *machine) second() *machine {
	s := *m.store
	s.faults = backendtest.NewFaults(m.objects, 1)
	return &machine{store: &s, disk: m.disk, cfg: withDisk(m.t.TempDir())}
}

// sealNothing keeps the newest instance from sealing, so that only the journal has its answers.
func (m *machine) sealNothing() {
	m.faults.Add(backendtest.Rule{Op: backendtest.Create, Err: backend.ErrUnknown})
}

// wantTally starts the program, and checks the key a.
func (m *machine) wantTally(tally int64) {
	m.t.Helper()
	wantTallies(m.t, "at the next start", live(m.t, m.start(answering())), map[string]int64{"a": tally})
}

func TestFirstWriterStopsAnsweringOnceASecondHasStarted(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		first := m.start(answering())
		p := answerTwice(t, first)

		other := m.second()
		second := other.start(answering())
		q := producer(t, second, "q")
		other.sealNothing()
		wantAnswer(t, q, event{Key: "a", Add: 1}, 3)

		_, err := sheaf.Ask[receipt](t.Context(), p, event{Key: "a", Add: 100})
		wantError(t, "a request to the first", err, sheaf.ErrSuperseded)
		wantAnswer(t, q, event{Key: "a", Add: 1}, 4)
		other.losePower(second)
		m.second().wantTally(4)
	})
}

func TestIdleWriterEndsOnceASecondHasStarted(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		first := m.start(answering())
		answerTwice(t, first)
		quiet(time.Minute)
		m.second().start(answering())
		quiet(2 * time.Second)
		wantError(t, "the first", first.Err(), sheaf.ErrSuperseded)
	})
}

// The first has closed, and is about to end its journal.
func TestLateCloseLeavesTheJournalOfTheSuccessor(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		first := m.start(answering())
		p := answerTwice(t, first)
		valueOf(0, p.Close(t.Context()))(t)
		quiet(time.Minute)
		late := m.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "ledger/0*", Hold: true, Times: 1})
		closed := make(chan error)
		go func() { closed <- first.Close(t.Context()) }()
		<-late.Arrived()

		other := m.second()
		second := other.start(answering())
		q := producer(t, second, "q")
		other.sealNothing()
		wantAnswer(t, q, event{Key: "a", Add: 1}, 3)
		late.Release()
		valueOf(0, <-closed)(t)
		other.losePower(second)
		m.second().wantTally(3)
	})
}

// One start is suspended before each of its records in turn, while another starts and answers. The
// slow one has not read those answers, and an epoch of it would replace them.
func TestStartThatWasOvertakenSealsNothing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		crashed, plain bool
		records        int // before the suspension; a start also creates the newest again, to make it durable
	}{
		"after a crash":      {crashed: true},
		"before its journal": {},
		"before its term":    {records: 1},
		"without a journal":  {plain: true},
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, 1, func(t *testing.T, m *machine) {
				in := m.start(answering())
				if answerTwice(t, in); c.crashed {
					m.losePower(in)
				} else {
					closeAll(t, in)
				}

				slow := m.second()
				slow.cfg.State.FastReplies = !c.plain
				rule := backendtest.Rule{Op: backendtest.Create, Key: "ledger/0*", Hold: true, Skip: 1 + c.records, Times: 1}
				suspended, opened := slow.faults.Add(rule), make(chan error)
				go func() { _, err := slow.tryStart(answering()); opened <- err }()
				<-suspended.Arrived()

				in = m.start(answering())
				p := producer(t, in, "p")
				m.sealNothing()
				wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
				suspended.Release()
				err := <-opened
				if !errors.As(err, new(*backend.LockedError)) {
					t.Errorf("the slow start: got %v, want the store in use", err)
				}
				synctest.Wait()
				m.losePower(in)
				m.wantTally(3)
			})
		})
	}
}

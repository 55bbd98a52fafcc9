//go:build slow

package systemtest_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var (
	journalKills = flag.Int("journal.kills", 10, "kills of a process with a journal")
	journalChild = flag.String("journal.child", "", "be that process, as this JSON says")
)

// Callers ask beside a source while the power fails. Some starts have no setting, and some have little memory.
func TestAnswersHoldThroughPowerLosses(t *testing.T) {
	t.Parallel()
	slowtest.Bulky(t)
	const length = 6000
	lost := 0
	for seed := range uint64(4) {
		onMachine(t, seed, func(t *testing.T, m *machine) {
			chance, book, sink := rand.New(rand.NewPCG(seed, 22)), &answerBook{t: t, newest: map[string]int64{}}, &memory{}
			m.sync = disktest.After(2 * time.Millisecond)
			for range 12 {
				m.cfg.State.Journal, m.cfg.State.Memory = chance.IntN(5) > 0, backend.Size(chance.IntN(2)<<20)
				in, ended := m.start(announcing(sink)), make(chan struct{})
				log := &script{events: serials(0, length), log: "log", chunk: 10, every: time.Millisecond, live: true}
				if m.cfg.State.Journal {
					go func() {
						defer close(ended)
						_ = askAll(t.Context(), in, log, book.all(), book.enter) // until the crash
					}()
				} else { // its first questions would wait for the log
					attach(t, in, "log", log)
					close(ended)
				}
				quiet(time.Duration(chance.IntN(100_000)) * time.Microsecond)
				m.losePower(in)
				<-ended
			}
			m.cfg.State.Journal = true
			want := book.finish(m.start(announcing(sink)), length)
			wantEachOnce(t, sink.all, want)
			if lost += m.disk.Lost(); book.answers < 100 {
				t.Errorf("seed %d: only %d answers", seed, book.answers)
			}
		})
	}
	if lost < 10 {
		t.Errorf("the power has failed during only %d writes", lost)
	}
}

// childOrder tells a process where to go on.
type childOrder struct {
	Dir    string
	Length int
	After  map[string]int64
	Disk   bool // it uses backend.Disk
	NoLog  bool // it attaches no source
}

func (o childOrder) open(t *testing.T) *tallyInstance {
	t.Helper()
	folder := valueOf(backend.OpenURL(t.Context(), "file://"+filepath.ToSlash(filepath.Join(o.Dir, "messages"))))(t)
	t.Cleanup(func() { _ = folder.Close() })
	cfg := withJournal(filepath.Join(o.Dir, "state"))
	if o.Disk {
		cfg = withDisk(cfg.State.Path)
	}
	return valueOf(sheaf.Open(t.Context(), cfg, announcing(files.NewSink[string](folder.Objects()))))(t)
}

// The same with real processes and files. A kill comes at any time after the start, or soon after the first answer.
func TestAnswersHoldUnderKills(t *testing.T) { answersHoldUnderKills(t, false) }

// The source is attached after some replies and a Flush, or never.
func TestAnswersOfDiskHoldUnderKills(t *testing.T) { answersHoldUnderKills(t, true) }

func answersHoldUnderKills(t *testing.T, disk bool) {
	if *journalChild != "" {
		var o childOrder
		valueOf(0, json.Unmarshal([]byte(*journalChild), &o))(t)
		log := &script{events: serials(0, o.Length), log: "log", chunk: 4, every: time.Millisecond, live: true}
		in := o.open(t)
		if o.Disk {
			flush(t, in)
		}
		if o.NoLog {
			log = nil
		}
		t.Fatal(askAll(t.Context(), in, log, o.After, func(r receipt) { _, _ = fmt.Fprintln(os.Stdout, r.Key, r.Tally) }))
	}
	t.Parallel()
	slowtest.Mark(t, "it starts processes")
	o := childOrder{Dir: t.TempDir(), Length: 400 * *journalKills, Disk: disk}
	book := &answerBook{t: t, newest: map[string]int64{}}
	valueOf(0, os.Mkdir(filepath.Join(o.Dir, "messages"), 0o700))(t)
	withNotes, withSource := 0, 0
	for i := 0; i < *journalKills && !t.Failed(); i++ {
		o.After, o.NoLog = book.all(), disk && i%3 == 1
		o.runAndKill(t, book, i%5 == 4)
		_ = lifecycle.InStore(t.Context(), withJournal(filepath.Join(o.Dir, "state")).State, lifecycle.Reading, func(s *lifecycle.Store) error {
			found, _, err := s.Notes().Look(t.Context(), s.Newest)
			if err == nil {
				withNotes, withSource = withNotes+min(found.Notes, 1), withSource+int(min(found.Claims.Of("log"), 1))
			}
			return err
		})
	}
	if disk && withSource > 0 {
		t.Errorf("%d kills have left notes with events of the source", withSource)
	}
	want := book.finish(o.open(t), o.Length)
	wantEachOnce(t, o.messages(t), want)
	t.Logf("%d kills left notes %d times, %d of them with events of the source; %d answers, %d messages", *journalKills, withNotes, withSource, book.answers, len(want))
	if withNotes == 0 {
		t.Error("no kill has left a note")
	}
}

func (o childOrder) runAndKill(t *testing.T, book *answerBook, early bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), realPatience)
	defer cancel()
	child := exec.CommandContext(ctx, os.Args[0], "-test.run", "^"+t.Name()+"$", "-journal.child", string(valueOf(json.Marshal(o))(t)))
	lines := bufio.NewScanner(valueOf(child.StdoutPipe())(t))
	child.Stderr = os.Stderr
	valueOf(0, child.Start())(t)
	if early {
		time.AfterFunc(rand.N(100*time.Millisecond), cancel)
	}
	for first := true; lines.Scan(); first = false {
		var r receipt
		if _, err := fmt.Sscan(lines.Text(), &r.Key, &r.Tally); err != nil {
			t.Errorf("the process says: %s", lines.Text())
			continue
		}
		if book.enter(r); first {
			time.AfterFunc(rand.N(200*time.Millisecond), cancel)
		}
	}
	if err := child.Wait(); context.Cause(ctx) != context.Canceled { //nolint:errorlint // the cause of cancel is bare
		t.Fatalf("the process has ended before its kill: %v", err)
	}
}

func (o childOrder) messages(t *testing.T) (all []string) {
	t.Helper()
	for _, name := range valueOf(filepath.Glob(filepath.Join(o.Dir, "messages", "tallies", "*.jsonl")))(t) {
		for line := range bytes.Lines(valueOf(os.ReadFile(name))(t)) {
			var m struct{ Value string }
			valueOf(0, json.Unmarshal(line, &m))(t)
			all = append(all, m.Value)
		}
	}
	return all
}

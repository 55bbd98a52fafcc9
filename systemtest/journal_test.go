//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	stored "github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/view"
)

func TestNoteHoldsWhatTheAnswerHasSeen(t *testing.T) {
	t.Parallel()
	for _, setting := range []bool{true, false} {
		onMachine(t, 1, func(t *testing.T, m *machine) {
			m.cfg.State.VnodeCapacity = 1
			in := m.start(answering())
			p := answerTwice(t, in)
			wantAnswer(t, p, event{Key: "young", Add: 5}, 5)
			send(t, p, event{Key: "young", Do: del}, event{Key: "sent", Add: 7})
			wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
			send(t, p, event{Key: "unseen", Add: 1})
			m.losePower(in)

			m.cfg.State.Journal = setting
			in = m.start(answering())
			want := map[string]int64{"a": 3, "sent": 7}
			wantTallies(t, "after the crash", live(t, in), want)
			if closeAll(t, in); stored.IDOf(m.opened().Newest) != 0 {
				t.Error("the store has a journal after Close")
			}
			wantTallies(t, "with another backend", live(t, m.open(sheaf.Config{State: backend.Config{VnodeCapacity: 1}}, answering())), want)
		})
	}
}

func TestCallsThatNeedAnEpochSeeEveryAnswer(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		in := m.start(answering())
		p, ctx := answerTwice(t, in), t.Context()
		near, far := valueOf(view.Of(ctx, in, nil))(t), valueOf(view.Open(m.context(), m.cfg.State, view.Config[string, int64]{}))(t)
		defer near.Close()
		defer far.Close()
		synced := func(v *view.View[string, int64]) int64 {
			valueOf(0, v.Sync(ctx))(t)
			n, _ := v.Get("a")
			return n
		}
		tally := int64(2)
		for name, read := range map[string]func() int64{
			"GetSealed":        func() int64 { n, _, _, _ := in.GetSealed(ctx, "a"); return n },
			"Pin":              func() int64 { return collect(t, in.At(ctx, valueOf(in.Pin(ctx, "pin"))(t)))["a"] },
			"Flush":            func() int64 { flush(t, in); return collect(t, in.At(ctx, in.Status().Epoch))["a"] },
			"Sync in a member": func() int64 { return synced(near) },
			"Sync outside":     func() int64 { return synced(far) },
			"a short wait":     func() int64 { quiet(2 * time.Second); return collect(t, in.At(ctx, in.Status().Epoch))["a"] },
		} {
			tally++
			wantAnswer(t, p, event{Key: "a", Add: 1}, tally)
			if got := read(); got != tally {
				t.Errorf("%s: got %d after the answer %d", name, got, tally)
			}
		}
		wantAnswer(t, p, event{Key: "a", Add: 1}, tally+1)
		m.losePower(in)
		late := valueOf(view.Open(m.context(), backend.Local(m.cfg.State.Path), view.Config[string, int64]{}))(t)
		defer late.Close()
		wantError(t, "Sync after a crash", late.Sync(ctx), backend.ErrJournal)
	})
}

// crashBesideSource leaves a note with the events of one key among the first 100 of a log, and returns the next instance.
func crashBesideSource(t *testing.T, m *machine) *tallyInstance {
	t.Helper()
	in := m.start(answering())
	p := answerTwice(t, in)
	attach(t, in, "log", &script{events: serials(0, 100), every: 100 * time.Millisecond, live: true})
	m.crashAfterAnswer(in, p, 52)
	return m.start(answering())
}

// crashAfterAnswer lets a source bring its events, of which only a note gets some: those in the vnode of k1.
func (m *machine) crashAfterAnswer(in *tallyInstance, p *tallyProducer, tally int64) {
	m.t.Helper()
	m.faults.Crash()
	eventually(m.t, "the events of the source", func() bool { n, _, _ := in.Get(m.t.Context(), "k1"); return n == tally })
	wantAnswer(m.t, p, event{Key: "k1"}, tally)
	m.losePower(in)
}

func wantUnread(t *testing.T, what string, err error, attached bool) {
	t.Helper()
	if e, is := errors.AsType[*sheaf.UnreadError](err); !is || e.Source != "log" || e.Log != "log" || e.Attached != attached {
		t.Errorf("%s: got %v, want the source log unread; attached: %v", what, err, attached)
	}
}

func TestEpochsWaitForTheSourceOfANote(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		in, ctx := crashBesideSource(t, m), t.Context()
		p := producer(t, in, "p")
		wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
		for name, call := range map[string]func() error{
			"Flush":               func() error { return in.Flush(ctx) },
			"Flush of a producer": func() error { send(t, p, event{Key: "a"}); return p.Flush(ctx) },
			"Settle":              func() error { return in.Settle(ctx) },
			"Pin":                 func() error { _, err := in.Pin(ctx, "pin"); return err },
			"GetSealed":           func() error { _, _, _, err := in.GetSealed(ctx, "a"); return err },
		} {
			began := time.Now()
			if wantUnread(t, name, call(), false); time.Since(began) > 2*stored.Patience {
				t.Errorf("%s has waited for %v", name, time.Since(began))
			}
		}
		send(t, p, event{Key: "a", Do: explode})
		_, err := sheaf.Ask[receipt](ctx, p, event{Key: "a"})
		wantUnread(t, "Ask after a panic", err, false)
		quiet(time.Hour)
		if got := fmt.Sprint(in.Status().Problems); !strings.Contains(got, `without source "log"`) {
			t.Errorf("got the problems %s, want the source named", got)
		}
		wantUnread(t, "Close", in.Close(ctx), false)

		in = m.start(answering())
		attach(t, in, "log", &script{events: serials(0, 100), live: true})
		flush(t, in)
		healthy(t, in)
		want := talliesUpTo(100)
		want["a"] = 3
		wantTallies(t, "with the source", live(t, in), want)
	})
}

// This follows the last paragraph of the comment of App.Reversible.
func TestReleaseThatIsTakenBackRunsOnceMoreForItsSource(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		earlier, later := answering(), answering()
		earlier.Version, earlier.Reversible = 1, true
		later.Version, later.Reversible = 2, true

		in := m.start(earlier)
		answerTwice(t, in)
		closeAll(t, in)

		// Only the later release reads the source, and it crashes with such events in its journal.
		in = m.start(later)
		p := producer(t, in, "p")
		wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
		flush(t, in)
		attach(t, in, "log", &script{events: serials(0, 100), every: 100 * time.Millisecond, live: true})
		m.crashAfterAnswer(in, p, 52)

		in = m.start(earlier)
		wantUnread(t, "Flush of the earlier release", in.Flush(t.Context()), false)
		wantUnread(t, "its Close", in.Close(t.Context()), false)

		in = m.start(later)
		attach(t, in, "log", &script{events: serials(0, 100), live: true})
		closeAll(t, in)

		in = m.start(earlier)
		wantAnswer(t, producer(t, in, "p"), event{Key: "a", Add: 1}, 4)
		flush(t, in)
		healthy(t, in)
		want := talliesUpTo(100)
		want["a"] = 4
		wantTallies(t, "after the return", live(t, in), want)
	})
}

func TestSourceOfANoteCanBeGivenUp(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		in := crashBesideSource(t, m)
		attach(t, in, "log", scripted(serials(0, 20)))
		wantUnread(t, "Flush with a short log", in.Flush(t.Context()), true)
		m.losePower(in)

		in = m.start(answering())
		valueOf(0, in.ForgetSource(t.Context(), "log"))(t)
		m.losePower(in)
		in = m.start(answering())
		flush(t, in)
		if got := live(t, in); got["k1"] != 52 || got["a"] != 2 {
			t.Errorf("got %v, want the answers kept", got)
		}
		ended(t, in, attach(t, in, "log", &script{log: "another", events: serials(0, 1)}))
		if got := live(t, in)["k1"]; got != 53 {
			t.Errorf("got %d, want the first event of another log counted", got)
		}
	})
}

// The store shows only that the source is attached, and not that its log is too short.
func TestNobodyWaitsForEverBesideAProgramThatCannotSeal(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		attach(t, crashBesideSource(t, m), "log", scripted(serials(0, 20)))
		ctx, cancel := context.WithTimeout(m.context(), 4*stored.SealPatience)
		defer cancel()
		v := valueOf(view.Open(ctx, backend.Local(m.cfg.State.Path), view.Config[string, int64]{}))(t)
		defer v.Close()
		if got, _ := v.Get("a"); got == 0 {
			t.Error("the view lacks the last epoch")
		}
		wantError(t, "Sync", v.Sync(ctx), backend.ErrJournal)

		store := m.opened()
		store.Journal = m.disk.Mount(nil)
		err := store.Settle(ctx, lifecycle.Moment{}, nil)
		if wantError(t, "a command", err, backend.ErrJournal); !strings.Contains(fmt.Sprint(err), "Status.Problems") {
			t.Errorf("a command: got %v, want where to find the reason", err)
		}
	})
}

func TestSendersAtABoundAreToldOfTheSource(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		m.cfg.SendBytes = 1 << 20
		in, large := crashBesideSource(t, m), event{Key: strings.Repeat("k", 1000)}
		p, r := producer(t, in, "p"), valueOf(in.Resumable(t.Context(), "r"))(t)
		var plain, resumable error
		for plain == nil {
			_, plain = p.Send(t.Context(), large)
		}
		for at := uint64(1); resumable == nil; at++ {
			resumable = r.Send(t.Context(), at, large)
		}
		wantUnread(t, "a producer", plain, false)
		wantUnread(t, "a resumable producer", resumable, false)
	})
}

// A file comes late while the program is down, before one whose rows only a note has.
func TestLogThatChangesUnderANoteIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, rows string) { valueOf(0, os.WriteFile(filepath.Join(dir, name), []byte(rows), 0o600))(t) }
	log := func() sheaf.Source[event] {
		return files.NewSource(dir, files.JSON[event](), files.Config{Follow: true, Log: "log"})
	}
	onMachine(t, 1, func(t *testing.T, m *machine) {
		in := m.start(answering())
		p := answerTwice(t, in)
		attach(t, in, "log", log())
		flush(t, in)
		write("3.jsonl", `{"Key":"k1","Add":3}`+"\n")
		m.crashAfterAnswer(in, p, 3)

		write("2.jsonl", `{"Key":"k1","Add":20}`+"\n")
		in = m.start(answering())
		attach(t, in, "log", log())
		err := in.Flush(t.Context())
		wantUnread(t, "Flush", err, true)
		wantError(t, "Flush", err, files.ErrChanged)
		wantError(t, "the source", problem(t, in, "read source log"), files.ErrChanged)
		valueOf(0, os.Rename(filepath.Join(dir, "2.jsonl"), filepath.Join(dir, "4.jsonl")))(t)
		eventually(t, "both rows", func() bool { return live(t, in)["k1"] == 23 })
		healthy(t, in)
		closeAll(t, in)
	})
}

func TestFeedThatGoesBackUnderANoteIsRefused(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	for want, back := range map[string]func(u, copied upstream, to sheaf.Epoch) upstream{
		"older copy": func(_, copied upstream, _ sheaf.Epoch) upstream { return copied },
		"undone all after 100": func(u, _ upstream, to sheaf.Epoch) upstream {
			u.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Epoch: to}})
			return u
		},
	} {
		onMachine(t, 1, func(t *testing.T, m *machine) {
			u, in := newUpstream(t), m.start(answering())
			u.emitUpTo(100)
			p := answerTwice(t, in)
			valueOf(u.tryFollow(in, u.feed))(t)
			settle(t, in)
			quiet(time.Second) // for the bookmark
			copied, good := upstream{u.clone(), u.feed}, u.opened().Newest.Epoch
			m.faults.Crash()
			u.emitUpTo(200)
			m.crashAfterAnswer(in, p, talliesUpTo(200)["k1"])

			u = back(u, copied, good)
			u.emitUpTo(300)
			for _, call := range []func(*tallyInstance, context.Context) error{(*tallyInstance).Settle, (*tallyInstance).Close, (*tallyInstance).Flush} {
				in = m.start(answering())
				valueOf(u.tryFollow(in, u.feed))(t)
				wantFeedError(t, problem(t, in, "read source first"), want)
				err := call(in, t.Context())
				if wantFeedError(t, err, want); !errors.As(err, new(*sheaf.UnreadError)) {
					t.Errorf("got %v, want the feed unread", err)
				}
				m.losePower(in)
			}
			m.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Cut: lifecycle.Cut{Source: "first", At: 100}}})
			in = m.start(answering())
			valueOf(u.tryFollow(in, u.feed))(t)
			settle(t, in)
			got := live(t, in)
			delete(got, "a")
			wantTallies(t, "after the advice", got, talliesUpTo(300))
		})
	}
}

func TestAnswersComeByEpochsAfterAFailedSync(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		in := m.start(answering())
		p := answerTwice(t, in)
		m.mount.FailSync()
		for tally := int64(3); tally < 6; tally++ {
			wantAnswer(t, p, event{Key: "a", Add: 1}, tally)
			if got := collect(t, in.At(t.Context(), in.Status().Epoch))["a"]; got != tally {
				t.Errorf("the answer %d has come with %d sealed", tally, got)
			}
		}
		if _ = problem(t, in, "append to the write-ahead log"); in.Status().Problems[0].Kind != api.ProblemDisk {
			t.Errorf("got %+v, want a problem of the disk", in.Status().Problems)
		}
		m.losePower(in)
		wantAnswer(t, producer(t, m.start(answering()), "p"), event{Key: "a"}, 5)
	})
}

func TestAnswersComeByEpochsWhileASyncHangs(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		hangs, release := make(chan struct{}, 1), make(chan struct{})
		defer close(release)
		m.sync = func() {
			if len(hangs) > 0 {
				<-release
			}
		}
		p := answerTwice(t, m.start(answering()))
		hangs <- struct{}{}
		wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
	})
}

func TestNoNoteHoldsAStateThatTheFoldRefuses(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		app := answering()
		app.Outputs = []sheaf.Outlet{sheaf.NewResult("total", func(r *total, k string, s *int64) {
			if r.add(k, s); *s == 13 {
				panic("unlucky")
			}
		}, (*total).merge).To(&inbox{})}
		in := m.start(app)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if got, err := sheaf.Ask[receipt](ctx, answerTwice(t, in), event{Key: "a", Add: 11}); err == nil {
			t.Errorf("got the answer %v", got)
		}
		m.losePower(in)
		in = m.start(app)
		flush(t, in)
		wantTallies(t, "after the crash", live(t, in), map[string]int64{"a": 2})
	})
}

func TestProgramsThatCannotSealAJournalRefuseIt(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		sink := &memory{}
		in := m.start(announcing(sink))
		p := producer(t, in, "p")
		wantAnswer(t, p, event{Key: "a", Add: 1}, 1)
		m.faults.Crash() // no epoch seals the next message
		wantAnswer(t, p, event{Key: "a", Add: 1}, 2)
		m.losePower(in)

		_, err := m.tryOpen(small(), announcing(sink))
		wantError(t, "another backend", err, backend.ErrJournal)
		_, err = m.tryStart(answering())
		wantError(t, "a program without the output", err, backend.ErrJournal)
		grown := announcing(sink)
		grown.Sends, grown.Outputs = true, append(grown.Outputs, sheaf.NewOutput[string]("new").To(&memory{}))
		closeAll(t, m.start(grown))
		wantEachOnce(t, sink.all, []string{"a 1", "a 2"})
	})
}

func TestSentEventsOfANoteNeedAProgramThatSends(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		in := m.start(answering())
		answerTwice(t, in)
		m.losePower(in)
		app := answering()
		update := app.Update
		app.Sends, app.Update = true, func(turn *sheaf.Turn, s *int64, e event) error {
			if e.Key == "a" {
				sheaf.Send(turn, event{Key: "b", Add: 5})
			}
			return update(turn, s, e)
		}
		in = m.start(app)
		p := producer(t, in, "p")
		m.faults.Crash()
		wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
		m.losePower(in)

		_, err := m.tryStart(answering())
		wantError(t, "a program that does not send", err, backend.ErrJournal)
		in = m.start(app)
		settle(t, in)
		wantTallies(t, "with one that does", live(t, in), map[string]int64{"a": 3, "b": 5})
	})
}

func TestOnlyALocalStoreTakesTheSetting(t *testing.T) {
	t.Parallel()
	for _, state := range []backend.Config{backend.InProcess(), backend.ObjectStore("file://"+t.TempDir(), "n1")} {
		state.Journal = true
		if _, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, tallies()); err == nil || !strings.Contains(err.Error(), "one process has to itself") {
			t.Errorf("backend %q: got %v, want the setting refused with the reason", state.Backend, err)
		}
	}
}

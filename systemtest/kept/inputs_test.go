//go:build slow

package kept_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/connect/files"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestSourceStandsBeforeARecordWithoutAKey(t *testing.T) {
	for name, bad := range map[string]string{"the decoder fails": "?", "KeyOf panics": ""} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(s *site) {
				a := tills(false)
				a.KeyOf = func(e sale) string { return e.Shop[:1] }
				log := salesLog{{Shop: "a", Cents: 1}, {Shop: bad, Cents: 2}, {Shop: "a", Cents: 3}}
				for range 2 {
					in := s.open(a)
					s.read(in, log)
					want(s.t, "the sales before it", s.salesOf(in, "a"), []int{1})
					<-time.After(time.Minute)
					s.wantText(problems(in), "stopped before the record at position 2", "skip-event")
					s.wantRejected(in.Close(s.within()), "stopped before the record at position 2")
				}

				log[1].Shop = "a"
				in := s.open(a)
				s.read(in, log)
				want(s.t, "the sales after a fix", s.salesOf(in, "a"), []int{1, 2, 3})
				s.must(in.Close(s.within()))
			})
		})
	}
}

func TestSkippedRecordIsALetter(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(false))
		s.read(in, salesLog{{Shop: "a", Cents: 1}, {Shop: "?"}, {Shop: "a", Cents: 3}})
		s.must(in.SkipEvent(s.within(), "sales", 2))
		<-time.After(5 * time.Second)
		want(s.t, "the sales", s.salesOf(in, "a"), []int{1, 3})
		want(s.t, "letters", in.Status().Kept.Letters, 1)
		if err := in.Close(s.within()); strings.Contains(fmt.Sprint(err), "stopped") {
			s.t.Errorf("got %v, want no word of a stop", err)
		}
	})
}

func TestEachMemberLearnsThatASourceStands(t *testing.T) {
	bubble(t, func(s *site) {
		c := sheaftest.NewCluster(s.t, tills(false), 2)
		log := salesLog{{Shop: "a", Cents: 1}, {Shop: "?"}}
		for member := range 2 {
			s.read(c.Member(member), log)
			s.wantRejected(c.Member(member).Flush(s.within()), "stopped before the record at position 2")
			want(s.t, "the sales before it", s.salesOf(c.Member(member), "a"), []int{1})
		}
		s.must(c.Member(0).SkipEvent(s.within(), "sales", 2))
		<-time.After(5 * time.Second)
	})
}

func TestInputsStopWhenTooMuchWaits(t *testing.T) {
	bubble(t, func(s *site) {
		s.room = 1 << 20
		log := salesLog(slices.Repeat([]sale{{Shop: "a", Cents: 1}}, 300_000))
		log[0].Cents = 0
		in := s.open(tills(true))
		s.read(in, log)
		s.wantRejected(in.Flush(s.within()), "takes no more of this input")
		if waiting := in.Status().Kept.Waiting; waiting > 150_000 {
			s.t.Errorf("%d events wait, want the source to stop long before its end", waiting)
		}

		// Another input goes on, until it has a share in that.
		s.must(s.send(in, sale{Shop: "b", Cents: 1}))
		s.must(s.send(in, log[1:1000]...))
		p, err := in.Producer(s.within(), "web")
		s.must(err)
		if _, err := p.SendBatch(s.within(), log[1:2]); !errors.Is(err, sheaf.ErrTooLarge) {
			s.t.Errorf("got %v, want ErrTooLarge", err)
		}
		s.wantRejected(in.Close(s.within()))

		in = s.open(tills(false))
		s.read(in, log)
		want(s.t, "sales after the fix", len(s.salesOf(in, "a")), len(log)+999)
		s.must(in.Close(s.within()))
	})
}

// While a vnode restarts it takes no events, so nothing else would hold a fast source back.
func TestSourceDoesNotRaceAheadOfVnodesThatRestart(t *testing.T) {
	bubble(t, func(s *site) {
		s.room = 1 << 20
		s.delay = 100 * time.Millisecond
		log := salesLog(slices.Repeat([]sale{{Shop: "a"}}, 500_000))
		in := s.open(tills(true))
		s.must(s.send(in, sale{Shop: "a", Cents: 1})) // so that a restart reads the store
		s.read(in, log)
		if waiting := in.Status().Kept.Waiting; waiting > 100_000 {
			s.t.Errorf("%d events wait, want the source to stop long before its end", waiting)
		}
	})
}

func TestCopyInAFolderEndsAJobWithAnError(t *testing.T) {
	bubble(t, func(s *site) {
		dir := s.t.TempDir()
		for _, name := range []string{"sales.jsonl", "sales.jsonl.bak"} {
			s.must(os.WriteFile(filepath.Join(dir, name), []byte(`{"Shop":"a","Cents":1}`+"\n"), 0o600))
		}
		in := s.open(tills(false))
		s.read(in, files.NewSource(dir, files.JSON[sale](), files.Config{}))
		want(s.t, "the sales", s.salesOf(in, "a"), []int{1})
		s.wantRejected(in.Close(s.within()), "sales.jsonl.bak repeats the bytes")
	})
}

func TestFaultyEventThatCannotBeStoredEndsTheInstance(t *testing.T) {
	type secret struct{ cents int }
	bubble(t, func(s *site) {
		in, err := sheaf.Open(s.within(), s.config(), sheaf.App[string, secret, int]{
			Name:   "secrets",
			KeyOf:  func(secret) string { return "a" },
			Update: func(_ *sheaf.Turn, sum *int, e secret) error { *sum += 100 / e.cents; return nil },
		})
		s.must(err)
		p, err := in.Producer(s.within(), "web")
		s.must(err)
		_, err = p.SendBatch(s.within(), []secret{{1}, {0}})
		s.must(err)
		s.await(in.Done())
		s.wantText(fmt.Sprint(in.Close(s.within())), "cannot be kept", "event 2 of web", "divide by zero", "cents")
	})
}

// scannedLog hands out the buffer of a scanner.
type scannedLog struct{ *bufio.Scanner }

func (scannedLog) Log() string  { return "lines" }
func (scannedLog) Close() error { return nil }

func (scannedLog) Open(_ context.Context, after uint64) (sheaf.Reader[sale], error) {
	var text bytes.Buffer
	for i := after; i < 5000; i++ {
		fmt.Fprintf(&text, "shop%05d\n", i)
	}
	return scannedLog{bufio.NewScanner(&text)}, nil
}

func (l scannedLog) Read(_ context.Context, into []sale, _ []uint64) (int, error) {
	if !l.Scan() {
		return 0, io.EOF
	}
	into[0] = sale{Note: l.Bytes(), Cents: 1}
	return 1, nil
}

func TestReaderMayReuseItsBuffer(t *testing.T) {
	bubble(t, func(s *site) {
		a := tills(false)
		a.KeyOf = func(e sale) string { return string(e.Note) }
		in := s.open(a)
		s.read(in, scannedLog{})
		shops := map[string]bool{}
		for shop := range in.Scan(s.within()).All() {
			shops[shop] = true
		}
		want(s.t, "shops", len(shops), 5000)
	})
}

// This test replaces the default logger, so it runs before the parallel ones go on.
func TestProgramWithoutALogWarnsAndDoesNotFlood(t *testing.T) {
	var printed bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&printed, nil)))
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		cfg := s.config()
		cfg.Log = nil
		in, err := sheaf.Open(s.within(), cfg, tills(false))
		s.must(err)
		s.must(s.send(in, sale{Shop: "a", Cents: 1}))
		want(t, "the log of a healthy program", printed.String(), "")
		s.wantRejected(s.send(in, slices.Repeat([]sale{{Shop: "b", Cents: -1}}, 100)...))
		s.must(in.Close(s.within()))
		<-time.After(time.Minute)
	})
	want(t, "lines about a hundred refusals", strings.Count(printed.String(), `msg="event rejected"`), 5)
}

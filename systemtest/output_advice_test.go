//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// Each test of this file does what an error advises (I15).

func TestFullBacklogEndsAsAdvised(t *testing.T) {
	t.Parallel()
	for limit, set := range map[string]func(*sheaf.Config){
		"Config.Backlog,":      func(c *sheaf.Config) { c.Backlog = 3 },
		"Config.BacklogBytes,": func(c *sheaf.Config) { c.BacklogBytes = 20 },
	} {
		for _, advice := range []string{"fix the sink", "raise " + limit, "sheaf drop-output"} {
			t.Run(limit+advice, func(t *testing.T) {
				bubble(t, func(t *testing.T, s *store) {
					cfg, sink := small(), &memory{fail: errSinkDown}
					set(&cfg)
					in := s.open(cfg, echoes(sink))
					p, want := producer(t, in, "p"), []string{"one", "two", "three", "four"}
					sayEach(t, p, want[:3]...)
					quiet(5 * time.Second)
					if send(t, p, event{Key: "say four"}); sealsSoon(t, p) {
						t.Fatalf("an epoch was sealed, though this waits: %+v", in.Status().Outputs)
					}
					switch problemWith(t, in, advice); advice {
					case "fix the sink":
						sink.failWith(nil)
					case "sheaf drop-output":
						s.dropOutput("words")
						want = want[3:]
					default:
						s.crash(in)
						p = producer(t, s.open(small(), echoes(sink)), "p")
						send(t, p, event{Key: "say four"})
					}
					if !sealsSoon(t, p) {
						t.Fatalf("nothing is sealed: %v", in.Status().Problems)
					}
					sink.failWith(nil)
					sink.want(t, want...)
				})
			})
		}
	}
}

func TestRefusedMessageIsSkippedAsAdvised(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"refused", "the sink hangs", "not parked", "the whole epoch", "a restart"} {
		t.Run(how, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				if how == "not parked" {
					s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "parcel/*"})
				}
				sink := &choosy{hangs: how == "the sink hangs"}
				in := s.open(small(), echoes(sink))
				sayEach(t, producer(t, in, "p"), "a", "b bad c bad", "d")
				if how == "the whole epoch" {
					s.skipAsAdvised(in, 0)
					sink.want(t, "a", "d")
					return
				}
				s.skipAsAdvised(in, 2)
				if quiet(5 * time.Second); how == "a restart" {
					s.crash(in)
					in = s.open(small(), echoes(sink))
				}
				s.skipAsAdvised(in, 4)
				sink.want(t, "a", "b", "c", "d")
				healthy(t, in)
				if closeAll(t, in); len(verify(t, s.objects).SkippedMessages) > 0 {
					t.Error("the record still names the skipped messages")
				}
			})
		})
	}
}

// TestLostMessagesAreGivenUpAsAdvised: only the messages of the lost object are given up, unless that is a record.
func TestLostMessagesAreGivenUpAsAdvised(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	for _, lost := range []string{"parcel", "damaged parcel", "segment", "record"} {
		t.Run(lost, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				sink := &memory{fail: errSinkDown}
				in := s.open(small(), echoes(sink))
				p, want := producer(t, in, "p"), []string{"kept", "new"}
				if sayEach(t, p, "lost"); strings.HasSuffix(lost, "parcel") {
					quiet(5 * time.Second)
				}
				rec := newestOf(t, s.objects)
				sayEach(t, p, "kept")
				switch sealEach(t, p, 10); lost {
				case "parcel":
					s.lose("parcel/")
				case "damaged parcel":
					if err := s.objects.Put(t.Context(), rec.Parcels[0].Key(), []byte("rubbish")); err != nil {
						t.Fatal(err)
					}
				case "segment":
					s.lose(rec.Segments[0].Key())
				case "record":
					s.lose(fmt.Sprintf("ledger/%020d", rec.Seq))
					s.crash(in) // or else it has the record in memory
					in = s.open(small(), echoes(sink))
					p = producer(t, in, "p")
				}
				quiet(5 * time.Second)
				if sink.failWith(nil); lost == "record" {
					problemWith(t, in, `sheaf drop-output --name "words"`)
					s.dropOutput("words")
					want = want[1:]
				} else {
					s.skipAsAdvised(in, 0)
				}
				sayEach(t, p, "new")
				sink.want(t, want...)
				healthy(t, in)
			})
		})
	}
}

func TestResultThatCannotBeMergedIsSkippedAsAdvised(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink, app := &inbox{}, tallies()
		app.Outputs = []sheaf.Outlet{sheaf.NewResult("total", (*total).add, func(into *total, from total) {
			if into.merge(from); into.Sum == 20 {
				panic("twenty")
			}
		}).To(sink)}
		in := s.open(hourly(), app)
		p := producer(t, in, "p")
		for _, key := range numerals(20) {
			send(t, p, event{Key: key, Add: 1})
		}
		flush(t, p)
		sealEach(t, p, 1)
		s.skipAsAdvised(in, 0)
		if healthy(t, in); sink.last(t).Value.Sum != 21 {
			t.Errorf("got %v, want the result after the skipped one", sink.results())
		}
	})
}

func TestSinkThatLostMessagesGoesOnAsAdvised(t *testing.T) {
	t.Parallel()
	for _, advice := range []string{"sheaf resend-output", "set the sink's position to the one that the store says"} {
		bubble(t, func(t *testing.T, s *store) {
			sink := &memory{}
			in := s.open(small(), echoes(sink))
			p := producer(t, in, "p")
			sayEach(t, p, "a", "b c")
			sink.want(t, "a", "b", "c")
			backup := sink.last
			sayEach(t, p, "d", "e")
			sink.want(t, "a", "b", "c", "d", "e")
			set := func(at sheaf.MessagePosition) {
				sink.mu.Lock()
				defer sink.mu.Unlock()
				sink.last, sink.all = at, nil
			}
			set(backup)
			sayEach(t, p, "f")
			quiet(5 * time.Second)
			if problemWith(t, in, advice); advice == "sheaf resend-output" {
				m := advised(t, in, advice)
				s.resend(m.Output, m.First)
				sink.want(t, "d", "e", "f")
			} else {
				e, _ := errors.AsType[*sheaf.PositionError](problemIn(t, in, []string{"pass messages"}))
				set(e.Known)
				sink.want(t, "f")
			}
			healthy(t, in)
			closeAll(t, in)
		})
	}
}

// TestEmptiedSinkOfAnIdleProgramIsFilledAsAdvised: no message waits, and no event comes.
func TestEmptiedSinkOfAnIdleProgramIsFilledAsAdvised(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in, emptied := s.open(small(), echoes(&memory{})), &memory{}
		sayEach(t, producer(t, in, "p"), "a", "b")
		closeAll(t, in)
		m := advised(t, s.open(small(), echoes(emptied)), "sheaf resend-output")
		s.resend(m.Output, m.First)
		emptied.want(t, "a", "b")
	})
}

// TestResentMessagesAreTheSame: the coordinator remembers that the sink was further, whether or not a record says so yet.
func TestResentMessagesAreTheSame(t *testing.T) {
	t.Parallel()
	for _, idle := range []bool{true, false} {
		bubble(t, func(t *testing.T, s *store) {
			calls := make(chan sheaf.Messages[string], 100)
			sink := sheaf.SinkFunc[string](func(_ context.Context, m sheaf.Messages[string]) error { calls <- m; return nil })
			p := producer(t, s.open(small(), echoes(sink)), "p")
			var want []sheaf.Messages[string]
			for _, text := range []string{"a b", "c d", "e"} {
				sayEach(t, p, text)
				want = append(want, <-calls)
				if quiet(time.Millisecond); idle {
					quiet(time.Second)
				}
			}
			s.resend("words", want[1].Last().Epoch)
			sealEach(t, p, 1)
			if quiet(time.Second); len(calls) != 2 {
				t.Fatalf("idle %t: the sink was called %d times more, want 2", idle, len(calls))
			}
			if got := []sheaf.Messages[string]{<-calls, <-calls}; !reflect.DeepEqual(got, want[1:]) {
				t.Errorf("got %v, want %v", got, want[1:])
			}
		})
	}
}

// TestChangedOutputGoesOnAsAdvised: messages are parked, and the next program cannot pass them on.
func TestChangedOutputGoesOnAsAdvised(t *testing.T) {
	t.Parallel()
	for advice, outputs := range map[string][]sheaf.Outlet{
		"let the old program run":               {sheaf.NewOutput[int64]("words").To(&taker{})},
		"only the old program can pass them on": {totals("words").To(&inbox{})},
		"list it again":                         nil,
	} {
		for _, drops := range []bool{false, true} {
			bubble(t, func(t *testing.T, s *store) {
				sink, next := &memory{fail: errSinkDown}, tallies()
				next.Outputs = outputs
				in := s.open(small(), echoes(sink))
				sayEach(t, producer(t, in, "p"), "a")
				quiet(3 * time.Second)
				s.crash(in)
				in, err := s.tryOpen(small(), next)
				if err == nil {
					err = in.Close(t.Context())
				}
				if text := fmt.Sprint(err); !strings.Contains(text, advice) || !strings.Contains(text, "sheaf drop-output") {
					t.Fatalf("got %v, want the advice %q, and drop-output", err, advice)
				}
				if sink.failWith(nil); drops {
					s.dropOutput("words")
				} else {
					closeAll(t, s.open(small(), echoes(sink)))
					sink.want(t, "a")
				}
				in = s.open(small(), next)
				sealEach(t, producer(t, in, "p"), 1)
				closeAll(t, in)
			})
		}
	}
}

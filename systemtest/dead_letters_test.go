//go:build slow

package systemtest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// decoded is a source of records at the positions 10, 20, and so on, with the decoder that a connector would have.
type decoded struct {
	records []string
	decode  func(ctx context.Context, record string) error
	read    int
}

func (s *decoded) Log() string { return "decoded" }

func (s *decoded) Open(_ context.Context, at uint64) (sheaf.Reader[event], error) {
	return &decoded{s.records, s.decode, int(at / 10)}, nil
}

func (s *decoded) Read(ctx context.Context, into []event, positions []uint64) (int, error) {
	if s.read == len(s.records) {
		return 0, io.EOF
	}
	select {
	case <-time.After(time.Millisecond):
	case <-ctx.Done():
	}
	record := s.records[s.read]
	s.read++
	if positions[0] = uint64(10 * s.read); s.decode != nil {
		if err := s.decode(ctx, record); err != nil {
			headers := []sheaf.Header{{Name: "trace\xff", Value: []byte{0xff}}}
			return 0, &sheaf.UndecodableError{Position: positions[0], Data: []byte(record), Key: []byte("k"), Headers: headers, Err: err}
		}
	}
	into[0] = event{Key: record, Add: 1}
	return 1, nil
}

func (*decoded) Close() error { return nil }

func refuseBraces(_ context.Context, record string) error {
	if strings.HasPrefix(record, "{") {
		return errRefused
	}
	return nil
}

type deadLetters = sheaftest.Sink[sheaf.DeadLetter[event]]

// rejecting lets an app refuse the keys that begin with "no", and pass its dead letters to a sink.
func rejecting(app *tallyApp, sink *deadLetters) {
	app.RejectTo = sheaf.NewOutput[sheaf.DeadLetter[event]]("dead")
	app.Outputs = append(app.Outputs, app.RejectTo.To(sink))
	app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
		if strings.HasPrefix(e.Key, "no") {
			return errRefused
		}
		return tally(turn, s, e)
	}
}

// byPosition returns the letters of a sink in the order of their source.
func byPosition(sink *deadLetters) (all []sheaf.DeadLetter[event]) {
	for _, m := range sink.All() {
		all = append(all, m.Value)
	}
	slices.SortStableFunc(all, func(a, b sheaf.DeadLetter[event]) int { return int(a.Position) - int(b.Position) })
	return all
}

func TestDeadLettersLeaveOnceAcrossCrashes(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		var want []sheaf.DeadLetter[event]
		log := &decoded{decode: refuseBraces}
		for i := range 900 {
			record, at := []string{"yes", "no", "{"}[i%3]+fmt.Sprint(i%7), uint64(10*i+10)
			switch log.records = append(log.records, record); i % 3 {
			case 1:
				want = append(want, sheaf.DeadLetter[event]{Source: "log", Position: at, Reason: errRefused.Error(), Event: &event{Key: record, Add: 1}})
			case 2:
				want = append(want, sheaf.DeadLetter[event]{
					Source: "log", Position: at, Reason: (&sheaf.UndecodableError{Position: at, Err: errRefused}).Error(),
					Data: []byte(record), Key: []byte("k"), Headers: []sheaf.Header{{Name: "trace?", Value: []byte{0xff}}},
				})
			}
		}
		app, sink := tallies(), &deadLetters{}
		rejecting(&app, sink)
		for life := range 6 {
			in := s.open(small(), app)
			attach(t, in, "log", log)
			quiet(time.Duration(130+7*life) * time.Millisecond)
			s.crash(in)
		}
		if got := len(sink.All()); got == 0 || got >= len(want) {
			t.Fatalf("%d of %d letters have left between the crashes", got, len(want))
		}
		in := s.open(small(), app)
		ended(t, in, attach(t, in, "log", log))
		closeAll(t, in) // without a RejectedError
		if got := byPosition(sink); !reflect.DeepEqual(got, want) {
			t.Errorf("got %d letters, want %d: %.600v", len(got), len(want), fmt.Sprint(got))
		}
	})
}

// choosyEvents cannot encode the events with one key, and cannot decode those with another.
type choosyEvents struct{ sheaf.Codec[event] }

func (c choosyEvents) Append(dst []byte, e *event) ([]byte, error) {
	if strings.HasPrefix(e.Key, "unsent") {
		return dst, errRefused
	}
	return c.Codec.Append(dst, e)
}

func (c choosyEvents) Decode(src []byte, e *event) error {
	if bytes.Contains(src, []byte("unread")) {
		return errRefused
	}
	return c.Codec.Decode(src, e)
}

func TestEventThatCannotTravelIsADeadLetter(t *testing.T) {
	t.Parallel()
	sink := &deadLetters{}
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		log := &decoded{decode: refuseBraces}
		for i := range 120 {
			log.records = append(log.records, fmt.Sprint([]string{"yes", "unsent", "unread", "{"}[i%4], i))
		}
		ended(t, c.all[0], attach(t, c.all[0], "log", log))
		eventually(t, "the sink to have all", func() bool { return passed(c.all[0]) })
		counted, kinds := live(t, c.all[0]), map[string]int{}
		for _, d := range byPosition(sink) {
			record := log.records[d.Position/10-1]
			counted[record]++
			kinds[fmt.Sprint(strings.TrimRight(record, "0123456789"), " ", d.Event != nil)]++
		}
		for _, record := range log.records {
			if counted[record] != 1 {
				t.Errorf("record %s was applied or rejected %d times", record, counted[record])
			}
		}
		if len(kinds) != 3 || kinds["{ false"] != 30 || kinds["unsent true"] == 0 || kinds["unread false"] == 0 {
			t.Errorf("the letters, by record and whether they have an event, are %v", kinds)
		}
	}, func(c *virtualCluster) {
		c.change = func(app *tallyApp) {
			rejecting(app, sink)
			app.EventCodec = choosyEvents{sheaf.CBOR[event]()}
		}
	})
}

func TestDeadLetterOfAnySizeOrKindIsSealed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, sink := tallies(), &deadLetters{}
		rejecting(&app, sink)
		app.Wake = func(*sheaf.Turn, string, *int64) error { return errRefused }
		update := app.Update
		app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
			if e.Key == "panics" {
				panic("oops")
			}
			turn.WakeAt(turn.Now())
			return update(turn, s, e)
		}
		in, long := s.open(small(), app), strings.Repeat("x", 3<<20)
		ended(t, in, attach(t, in, "log", &decoded{records: []string{"{" + long, long, "panics", "wakes"}, decode: refuseBraces}))
		eventually(t, "four letters", func() bool { return len(sink.All()) >= 4 })
		closeAll(t, in)
		var got []string
		for _, d := range byPosition(sink) {
			got = append(got, fmt.Sprint(d.Position, d.Truncated, d.Event != nil, len(d.Data), strings.Contains(d.Reason, "wakes")))
		}
		want := []string{"0 false false 0 true", "10 true false 786432 false", "20 true false 0 false", "30 false true 0 false"}
		if !slices.Equal(got, want) {
			t.Errorf("got the letters %q, want %q", got, want)
		}
	})
}

func TestDeadLetterHoldsAProtobufEvent(t *testing.T) {
	t.Parallel()
	type text = *wrapperspb.StringValue
	dead, sink := sheaf.NewOutput[sheaf.DeadLetter[text]]("dead"), &sheaftest.Sink[sheaf.DeadLetter[text]]{}
	app := sheaf.App[string, text, int]{
		Name: "texts", KeyOf: text.GetValue, RejectTo: dead,
		Update: func(*sheaf.Turn, *int, text) error { return errRefused },
	}
	if _, err := sheaf.Open(t.Context(), small(), app); !strings.Contains(fmt.Sprint(err), `RejectTo is the output "dead", which Outputs does not list`) {
		t.Errorf("without a sink: got %v", err)
	}
	app.Outputs = []sheaf.Outlet{dead.To(sink)}
	in := valueOf(sheaf.Open(t.Context(), small(), app))(t)
	valueOf(valueOf(in.Producer(t.Context(), "p"))(t).SendBatch(t.Context(), []text{wrapperspb.String("a"), wrapperspb.String("")}))(t)
	valueOf(0, in.Close(t.Context()))(t)
	var got []string
	for _, m := range sink.All() {
		got = append(got, fmt.Sprintf("%s %t %d %q", m.Value.Source, m.Value.Generation > 0, m.Value.Position, (*m.Value.Event).GetValue()))
	}
	if slices.Sort(got); !slices.Equal(got, []string{`p true 1 "a"`, `p true 2 ""`}) {
		t.Errorf("got the letters %q", got)
	}
}

func TestPassingFailureOfADecoderRejectsNothing(t *testing.T) {
	t.Parallel()
	_, unparsed := url.ParseRequestURI("no URL")
	_, _, unsplit := net.SplitHostPort("no port")
	for why, passes := range map[error]bool{
		fmt.Errorf("%w: status 503", sheaf.ErrTryAgain):            true,
		&url.Error{Op: "Get", URL: "http://registry", Err: io.EOF}: true,
		&net.OpError{Op: "dial", Err: errRefused}:                  true,
		context.DeadlineExceeded:                                   true,
		unparsed:                                                   false,
		unsplit:                                                    false,
		io.ErrUnexpectedEOF:                                        false,
	} {
		bubble(t, func(t *testing.T, s *store) {
			app, sink, back := tallies(), &deadLetters{}, time.Now().Add(time.Minute)
			rejecting(&app, sink)
			in := s.open(small(), app)
			done := attach(t, in, "log", &decoded{records: []string{"a", "b", "c"}, decode: func(_ context.Context, record string) error {
				if record == "b" && time.Now().Before(back) {
					return why
				}
				return nil
			}})
			want, letters := map[string]int64{"a": 1, "c": 1}, 1
			if passes {
				want["b"], letters = 1, 0
				if err := problem(t, in, "read source log"); !errors.Is(err, why) || !strings.Contains(err.Error(), "position 20") {
					t.Errorf("%v: the problem is %v", why, err)
				}
			}
			ended(t, in, done)
			healthy(t, in)
			wantTallies(t, why.Error(), live(t, in), want)
			if closeAll(t, in); len(sink.All()) != letters {
				t.Errorf("%v: the letters are %v", why, sink.All())
			}
		})
	}
}

func TestRecordThatWaitsForEverCanBeSkipped(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, sink := tallies(), &deadLetters{}
		rejecting(&app, sink)
		in := s.open(small(), app)
		done := attach(t, in, "log", &decoded{records: []string{"a", "b", "c"}, decode: func(_ context.Context, record string) error {
			if record == "b" {
				return sheaf.ErrTryAgain
			}
			return nil
		}})
		_ = problem(t, in, "read source log")
		valueOf(0, in.SkipEvent(t.Context(), "log", 20))(t)
		ended(t, in, done)
		wantTallies(t, "tallies", live(t, in), map[string]int64{"a": 1, "c": 1})
		closeAll(t, in)
		if got := byPosition(sink); len(got) != 1 || string(got[0].Data) != "b" || !strings.Contains(got[0].Reason, sheaf.ErrSkipped.Error()) {
			t.Errorf("the letters are %+v", got)
		}
	})
}

// stalling is a source and a sink that wait at one of their steps.
type stalling struct {
	decoded
	deadLetters
	step  string
	over  chan struct{}
	asked atomic.Bool
}

func (s *stalling) wait(ctx context.Context, step string) {
	if s.step == step || s.step == step+" silently" {
		if s.step == step {
			defer waiting.For(ctx, errors.New("waiting at "+step))()
		}
		<-s.over
	}
}

func (s *stalling) Open(ctx context.Context, at uint64) (sheaf.Reader[event], error) {
	s.wait(ctx, "Open")
	return s.decoded.Open(ctx, at)
}

func (s *stalling) Resume(ctx context.Context, output string) (sheaf.MessagePosition, error) {
	if s.asked.Swap(true) { // the start of a new store would wait for the first answer
		s.wait(ctx, "Resume")
	}
	return s.deadLetters.Resume(ctx, output)
}

func (s *stalling) Emit(ctx context.Context, m sheaf.Messages[sheaf.DeadLetter[event]]) error {
	s.wait(ctx, "Emit")
	return s.deadLetters.Emit(ctx, m)
}

func TestStatusSaysWhatASourceOrSinkWaitsFor(t *testing.T) {
	t.Parallel()
	for step, want := range map[string]string{
		"Open": "waiting at Open", "Read": "waiting at Read", "Resume": "waiting at Resume", "Emit": "waiting at Emit",
		"Open silently": "Open has not returned", "Resume silently": "its position: the sink has not returned", "Emit silently": "the sink has not returned",
	} {
		bubble(t, func(t *testing.T, s *store) {
			both := &stalling{step: step, over: make(chan struct{})}
			both.records, both.decode = []string{"no"}, func(ctx context.Context, _ string) error { both.wait(ctx, "Read"); return nil }
			app := tallies()
			rejecting(&app, nil)
			app.Outputs[len(app.Outputs)-1] = app.RejectTo.To(both)
			time.AfterFunc(20*time.Second, func() { close(both.over) })
			in := s.open(small(), app)
			done := attach(t, in, "log", both)
			if quiet(4 * time.Second); !strings.Contains(fmt.Sprint(in.Status().Problems), want) {
				t.Errorf("at %s the problems are %v, want %q", step, in.Status().Problems, want)
			}
			ended(t, in, done)
			eventually(t, "the letter", func() bool { return len(both.All()) == 1 })
			healthy(t, in)
		})
	}
}

func TestPanicOfMapFeedCostsOneMessage(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		out, feeding := sheaf.NewOutput[string]("keys"), tallies()
		feeding.Outputs, feeding.Update = []sheaf.Outlet{out.ToFeed()}, func(turn *sheaf.Turn, _ *int64, e event) error {
			out.Emit(turn, e.Key)
			return nil
		}
		first := valueOf(sheaf.Open(t.Context(), small(), feeding))(t)
		abortAtEnd(t, first)
		ended(t, first, attach(t, first, "log", &decoded{records: []string{"aa", "b", "cc"}}))
		app, sink := tallies(), &deadLetters{}
		rejecting(&app, sink)
		second := s.open(small(), app)
		feed := sheaf.MapFeed(out.From(first), func(key string) event { return event{Key: key[1:2], Add: 1} })
		ended(t, second, valueOf(second.Follow(t.Context(), "first", feed.UntilEnd()))(t))
		wantTallies(t, "tallies", live(t, second), map[string]int64{"a": 1, "c": 1})
		closeAll(t, second)
		if got := byPosition(sink); len(got) != 1 || !strings.Contains(got[0].Reason, "MapFeed, panicked") {
			t.Errorf("the letters are %+v", got)
		}
	})
}

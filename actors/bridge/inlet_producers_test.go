//go:build slow

package bridge_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

// logReader is a producer that reads its log in one of several ways, with a parser.
type logReader struct {
	reach        func(bridge.Demand) uint64 // how far it reads for a demand; nil for the whole log
	returnsEarly bool                       // it does not call UpTo if it has no demanded line
	forwards     bool                       // another actor answers its demands
	lacks        []string                   // fields that its polls lose on their way

	lines atomic.Uint64 // of the log
}

const parseTime = 100 * time.Millisecond

func toDemand(m bridge.Demand) uint64 { return m.To }

func onlyDemanded(m bridge.Demand) uint64 {
	if m.From > m.To {
		return 0
	}
	return m.To
}

func (l *logReader) start(r *rig, lines uint64) {
	l.lines.Store(lines)
	inlet := r.inlet()
	parser := r.spawn(func(c actor.Context) {
		if n, is := c.Message().(uint64); is {
			<-time.After(parseTime)
			bridge.Put(c, inlet, n, word{"a", int(n)})
		}
	})
	var read uint64
	answer := func(c actor.Context, m bridge.Demand) {
		if l.reach == nil {
			read = l.lines.Load()
		} else {
			read = max(read, min(l.reach(m), l.lines.Load()))
		}
		if l.returnsEarly && m.From > read {
			return
		}
		for n := range m.UpTo(read) {
			c.Send(parser, n)
		}
	}
	worker := r.spawn(func(c actor.Context) {
		if m, is := c.Message().(bridge.Demand); is {
			<-time.After(time.Millisecond)
			answer(c, m)
		}
	})
	link := withoutFields(r, inlet, l.lacks)
	r.spawn(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			bridge.Supply(c, link)
		case bridge.Demand:
			if l.forwards {
				c.Send(worker, m)
			} else {
				answer(c, m)
			}
		}
	})
}

// withoutFields returns an actor that passes polls to an inlet without some of their fields.
func withoutFields(r *rig, inlet *actor.PID, fields []string) *actor.PID {
	type request map[string]map[string]any
	codec := sheaf.CBOR[request]()
	return r.spawn(func(c actor.Context) {
		frame, is := c.Message().(*anypb.Any)
		if !is {
			return
		}
		var q request
		wantError(r.t, "decode", codec.Decode(frame.GetValue(), &q), nil)
		for _, name := range fields {
			delete(q["Supply"], name)
		}
		data, err := codec.Append(nil, &q)
		wantError(r.t, "encode", err, nil)
		c.RequestWithCustomSender(inlet, &anypb.Any{TypeUrl: frame.GetTypeUrl(), Value: data}, c.Sender())
	})
}

// wantTimerAfter checks that the timer of [timedLists] has fired, and not before a line.
func (r *rig) wantTimerAfter(line int) {
	r.t.Helper()
	if got := r.list("a"); slices.Index(got, -1) < line {
		r.t.Errorf("the timer is at %d of %d events, want it after line %d", slices.Index(got, -1), len(got), line)
	}
}

// The app has no IdleAfter, so the inlet must also find the end, even if a demand ends there too.
func TestTimerWaitsForTheBacklogOfALazyProducer(t *testing.T) {
	for lines := 10 * window; lines <= 10*window+1; lines++ {
		for name, l := range map[string]*logReader{
			"to the demand":   {reach: toDemand},
			"only the demand": {reach: onlyDemanded},
			"one line ahead":  {reach: func(m bridge.Demand) uint64 { return m.To + 1 }},
			"in blocks":       {reach: func(m bridge.Demand) uint64 { return (m.To/50 + 1) * 50 }},
			"forwards":        {reach: toDemand, forwards: true},
		} {
			t.Run(fmt.Sprint(name, " ", lines), func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					r := newRig(t, newSystem(), timedLists(0), bridge.Config{})
					l.start(r, uint64(lines))
					<-time.After(2 * time.Duration(lines) * parseTime)
					r.wantTimerAfter(lines)
				})
			})
		}
	}
}

func TestPollThatNamesNoDemandFiresNoTimer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), timedLists(0), bridge.Config{})
		l := &logReader{reach: toDemand, lacks: []string{"Answers"}}
		l.start(r, 2*window)
		<-time.After(time.Minute)
		if got := r.list("a"); len(got) != 2*window || slices.Contains(got, -1) {
			t.Errorf("got %v, want %d lines and no timer", got, 2*window)
		}
	})
}

func TestQuietProducerThatReturnsEarlyIsIdle(t *testing.T) {
	for name, l := range map[string]*logReader{
		"eager":    {},
		"lazy":     {reach: toDemand},
		"forwards": {forwards: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, newSystem(), timedLists(30*time.Second), bridge.Config{})
				l.returnsEarly = true
				l.start(r, window)
				<-time.After(time.Minute)
				r.wantTimerAfter(window)
				if got := problems(r.in); got != "" {
					t.Errorf("got the problems %q, want none", got)
				}
			})
		})
	}
}

func TestTimerFiresWhileTheLogKeepsGrowing(t *testing.T) {
	for name, c := range map[string]struct {
		reader  *logReader
		backlog uint64
		every   time.Duration
	}{
		"always behind": {&logReader{}, 3 * window, parseTime},
		"lazy":          {&logReader{reach: onlyDemanded}, 1, 3 * parseTime},
		"returns early": {&logReader{returnsEarly: true}, 1, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, newSystem(), timedLists(0), bridge.Config{})
				c.reader.start(r, c.backlog)
				for range time.Minute / c.every {
					<-time.After(c.every)
					c.reader.lines.Add(1)
				}
				r.wantTimerAfter(int(c.backlog) + int(4*time.Second/c.every))
			})
		})
	}
}

// A producer that reads a block for every demand looks like one whose log grows.
func TestFilledDemandNeverMovesEventTime(t *testing.T) {
	bubble(t, func(t *testing.T) {
		a := timedLists(0)
		written := time.Now().Add(-time.Hour)
		a.TimeOf = func(word) time.Time { return written }
		r := newRig(t, newSystem(), a, bridge.Config{})
		var reach uint64
		l := &logReader{reach: func(bridge.Demand) uint64 { reach += window; return reach }}
		l.start(r, 10*window)
		<-time.After(20 * window * parseTime)
		r.wantTimerAfter(10 * window)
	})
}

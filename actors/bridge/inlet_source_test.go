//go:build slow

package bridge_test

import (
	"strconv"
	"sync"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
)

// numberLog is a producer's log of JSON numbers, with the actors that pass it to an inlet. An empty line
// has no event.
type numberLog struct {
	t               *testing.T
	system          *actor.ActorSystem
	inlet, producer *actor.PID // nil while they do not run

	mu      sync.Mutex // guards the fields below
	lines   []string
	deleted uint64 // number of the lines that are gone
}

func (l *numberLog) append(lines ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, lines...)
}

func (l *numberLog) delete() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deleted = uint64(len(l.lines))
}

func parseNumber(line string) ([]int, error) {
	if line == "" {
		return nil, nil
	}
	n, err := strconv.Atoi(line)
	return []int{n}, err
}

func (l *numberLog) source() sheaf.Source[int] {
	l.mu.Lock()
	defer l.mu.Unlock()
	var messages [][]int
	for _, line := range l.lines {
		events, _ := parseNumber(line)
		messages = append(messages, events)
	}
	return bridge.LogOf(messages...)
}

func (l *numberLog) connect(in *sheaf.Instance[int, int, []int], name string) {
	l.stop(&l.producer, &l.inlet)
	props, err := bridge.Inlet(l.t.Context(), in, name, bridge.Config{})
	if err != nil {
		l.t.Fatal(err)
	}
	l.inlet = l.system.Root.Spawn(props)
	l.startProducer()
}

func (l *numberLog) startProducer() {
	inlet := l.inlet
	l.producer = l.system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			bridge.Supply(c, inlet)
		case bridge.Demand:
			l.send(c, inlet, m)
		}
	}))
}

func (l *numberLog) send(c actor.Context, inlet *actor.PID, m bridge.Demand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := range m.UpTo(uint64(len(l.lines))) {
		line := l.lines[n-1]
		switch events, err := parseNumber(line); {
		case n <= l.deleted:
		case err != nil:
			bridge.PutUndecodable(c, inlet, n, []byte(line), err)
		default:
			bridge.Put(c, inlet, n, events...)
		}
	}
}

func (l *numberLog) stop(pids ...**actor.PID) {
	for _, pid := range pids {
		if *pid != nil {
			_ = l.system.Root.StopFuture(*pid).Wait()
		}
		*pid = nil
	}
}

func TestInletConformsToTheSuiteOfSources(t *testing.T) {
	connecttest.Sources(t, func(t *testing.T, run func(*testing.T, connecttest.Log)) {
		bubble(t, func(t *testing.T) {
			l := &numberLog{t: t, system: newSystem()}
			defer l.stop(&l.producer, &l.inlet)
			run(t, connecttest.Log{
				Source:  l.source,
				Connect: l.connect,
				Append:  l.append,
				Gap:     func() { l.append("") },
				Away:    func() func() { l.stop(&l.producer); return l.startProducer },
				Delete:  l.delete,
				Refusal: "number 2 is missing",
			})
		})
	})
}

// An update may change its event. The second text is no UTF-8, so its message cannot be encoded.
func TestInletGivesEachReaderEventsOfItsOwn(t *testing.T) {
	texts := []string{"a", "\xff", "", "b"}
	var messages []*wrapperspb.StringValue
	var lists [][]string
	for _, text := range texts {
		messages = append(messages, wrapperspb.String(text))
		lists = append(lists, []string{text})
	}
	wantOwnEvents(t, messages, texts, func(m *wrapperspb.StringValue) *string { return &m.Value })
	wantOwnEvents(t, lists, texts, func(list []string) *string { return &list[0] })
}

func wantOwnEvents[E any](t *testing.T, events []E, want []string, textOf func(E) *string) {
	log := bridge.LogOf(events)
	for round := range 3 {
		reader, err := log.Open(t.Context(), 0)
		wantError(t, "open", err, nil)
		got := make([]E, len(want))
		_, err = reader.Read(t.Context(), got, make([]uint64, len(want)))
		wantError(t, "read", err, nil)
		for i, e := range got {
			if *textOf(e) != want[i] {
				t.Errorf("%T, reader %d: event %d has %q, want %q", e, round, i, *textOf(e), want[i])
			}
			*textOf(e) = "changed"
		}
	}
}

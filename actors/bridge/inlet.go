package bridge

import (
	"context"
	"fmt"
	"reflect"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// Inlet opens a named input of an instance, and returns the props of the actor that takes its messages.
// The messages have the numbers 1, 2, 3 and so on. The inlet applies the events of each number exactly
// once and in the order of the numbers, however often they arrive, in whatever order, and whatever
// crashes.
//
// The producer of the messages calls [Supply], and gets a [Demand] for the numbers that the inlet has
// room for, at most [Config].Pending. It may send them through any actors, on any nodes. The last of
// these calls [Put]. If a message is lost, the inlet demands it again.
//
// Spawn the props once. The name is taken until that actor stops or the instance ends; meanwhile Inlet
// returns [sheaf.ErrAttached] on every member. It returns [sheaf.ErrKind] if a source or a resumable
// producer has the name. The store knows the inlet as the resumable producer "sheaf:inlet/" + name.
func Inlet[K sheaf.Key, E, S any](
	ctx context.Context, in *sheaf.Instance[K, E, S], name string, cfg Config, opts ...actor.PropsOption,
) (*actor.Props, error) {
	events := new(typedEvents[E])
	events.codec, events.noCodec = strictCodecOf[E]()
	return inletProps(ctx, inside.PartsOf[S](in).Services, name, events, cfg, opts)
}

// inlet is what all actors of one call of [Inlet] share. It is immutable.
type inlet struct {
	name     string
	size     int // of the window
	events   eventAdapter
	instance inside.Services
	opened   chan inside.Resumable // has the producer that Inlet has opened, until an actor takes it
}

// largestWindow bounds [Config].Pending for an inlet, which reserves memory for each number.
const largestWindow = 1 << 20

func inletProps(
	ctx context.Context, instance inside.Services, name string, events eventAdapter,
	cfg Config, opts []actor.PropsOption,
) (*actor.Props, error) {
	if name == "" {
		return nil, &backend.ConfigError{Key: "the name of an inlet", Problem: "is empty", Remedy: "give it one"}
	}
	in := &inlet{
		name: name, size: min(cfg.withDefaults().Pending, largestWindow), events: events,
		instance: instance, opened: make(chan inside.Resumable, 1),
	}
	producer, err := in.open(ctx)
	if err != nil {
		return nil, err
	}
	in.opened <- producer
	return actor.PropsFromProducer(func() actor.Actor { return &inletActor{inlet: in} }, opts...), nil
}

// open returns the producer of the inlet's name.
func (in *inlet) open(ctx context.Context) (inside.Resumable, error) {
	select {
	case producer := <-in.opened:
		return producer, nil
	default:
	}
	if cut, _ := in.instance.Newest().CutOf(layout.Inlet + in.name); cut.Ended {
		const text = "bridge: open inlet %q: %w: its source %s was finished; Instance.ReopenSource takes that back"
		return nil, fmt.Errorf(text, in.name, sheaf.ErrClosed, cut.Source)
	}
	producer, err := in.instance.Resumable(ctx, layout.Inlet+in.name)
	if err != nil {
		return nil, fmt.Errorf("bridge: open inlet %q: %w", in.name, err)
	}
	return producer, nil
}

// The last event of number n has the position n × eventsPerNumber, and the others lie right before it.
// An epoch may end between them. So a sealed position, divided and rounded down, is the highest number
// that is sealed as a whole. Stores keep these positions: the constant must never change.
const eventsPerNumber = 1 << 16

// skipOf returns the skip that gives up a missing number. It has the lowest position of the number, so that
// the skip of one of its events is not taken for it.
func (in *inlet) skipOf(n uint64) backend.Skip {
	return backend.Skip{Source: layout.Inlet + in.name, Position: (n-1)*eventsPerNumber + 1}
}

// eventAdapter is the part of an inlet that knows the type of the app's events.
type eventAdapter interface {
	// check returns an error if a message has events of another type.
	check(m numbered) error
	// decode returns the message of a number from another node.
	decode(n uint64, events [][]byte) numbered
	// push gives the events of consecutive numbers to a producer. It may be repeated.
	push(ctx context.Context, to inside.Resumable, messages []numbered) error
}

// typedEvents implements [eventAdapter].
type typedEvents[E any] struct {
	codec   sheaf.Codec[E]
	noCodec error // why there is none; an inlet within one system needs none
}

func (*typedEvents[E]) check(m numbered) error {
	switch m := m.(type) {
	case *withEvents[E], withoutEvents:
		return nil
	case unusable:
		return m.why
	}
	return &MessageError{Got: fmt.Sprintf("%T", m), Want: "events of type " + reflect.TypeFor[E]().String()}
}

func (t *typedEvents[E]) decode(n uint64, encoded [][]byte) numbered {
	if t.noCodec != nil {
		return unusable{n, t.noCodec}
	}
	events := make([]E, len(encoded))
	for i, data := range encoded {
		var err error
		if events[i], err = decodeWith(t.codec, data); err != nil {
			return unusable{n, err}
		}
	}
	return newNumbered(n, events)
}

func (*typedEvents[E]) push(ctx context.Context, to inside.Resumable, messages []numbered) error {
	events := func(yield func(position uint64, e E) bool) {
		for _, message := range messages {
			m, has := message.(*withEvents[E])
			if !has {
				continue
			}
			first := m.n*eventsPerNumber - uint64(len(m.events)) + 1
			for i, e := range m.events {
				if !yield(first+uint64(i), e) {
					return
				}
			}
		}
	}
	through := messages[len(messages)-1].number() * eventsPerNumber
	return to.Pusher().(inside.Pusher[E]).SendThrough(ctx, through, events)
}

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

// Inlet opens a named source of an instance, and returns the props of the actor that takes its messages.
// The messages have the numbers 1, 2, 3 and so on. The inlet applies the events of each number exactly
// once and in the order of the numbers, however often they arrive, in whatever order, and whatever
// crashes. A message is committed whole or not at all.
//
// The producer of the messages calls [Supply], and gets a [Demand] for the numbers that the inlet has
// room for, at most [Config].Pending. It may send them through any actors, on any nodes. The last of
// these calls [Put]. If a message is lost, the inlet demands it again.
//
// Spawn the props once. The name is taken until that actor stops or the instance ends; meanwhile Inlet
// returns [sheaf.ErrAttached] on every member. It returns [sheaf.ErrKind] if a source or a resumable
// producer has the name, and [sheaf.ErrClosed] if the inlet has ended.
//
// Repairs and rollbacks take the name and the number of a message. The store itself knows the inlet as
// the source "sheaf:inlet/" + name, in which each event has a position: the last event of message n has
// n × 65,536, and the others lie right before it. [sheaf.Instance.Cuts] shows these positions, and so do
// the fields Position of dead letters. Under that longer name, repairs and rollbacks take them too; the
// lowest position of a message then stands for all of it.
//
// # Another log
//
// To read a new file, continue the numbering, or open an inlet with a new name. Then run sheaf
// forget-source for the old name, or timers that follow the sources wait for it. If the producer
// restarts its numbering, the inlet never demands the numbers that are committed, so those messages are
// lost. The status warns only while the new log is shorter than the old one. Use [SupplyWithFingerprints],
// and the inlet stops instead.
//
// # Lost and skipped messages
//
// The inlet holds back the numbers after a missing one, and demands that again with a backoff that grows
// from 50 ms to 10 s. So one bad message never exhausts protoactor's default supervisor. The status
// names a number that has been missing for 5 s, and a producer that has been silent for 10 s. A parser
// that blocks permanently still gets its share from a round-robin pool, so the pipeline crawls while its
// mailbox grows. A parser that needs over 10 s for a message gets several copies of it.
//
// If a message arrives after sheaf skip-event has skipped it, its events become dead letters. Otherwise
// it counts as dropped. After a rollback to before that number, skip it again. To roll back to message
// 5,000 of the inlet "lines", or before, pass --cut lines=5000 to sheaf rollback or sheaf restore. A
// dead letter has the message's number in its field Message.
//
// # Waiting
//
// Timers wait until the inlet has all messages up to the end of the log;
// see [Demand.UpTo]. They also wait while the producer is away. With App.IdleAfter they do so only
// for that long, unless a number is known to be missing.
//
// A slow sink slows the producer down in two stages. Commits stop once the waiting messages reach
// sheaf.Config.BacklogBytes or Backlog. The inlet stops demanding once its uncommitted events reach
// cluster.limits.history. To stop the producer sooner, lower both limits.
//
// The write-ahead log does not hold an inlet's events. So if a vnode applies one and then an Ask,
// that reply waits for the next epoch.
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
	first    chan *opening // has what Inlet has opened, until an actor takes it
}

// opening is the source of an inlet, from when its name is opened until it is closed or fenced. Or it
// says why there is none: after a failure, or else because the inlet has ended.
type opening struct {
	source      inside.Inlet
	log         messageLog
	fingerprint uint64 // of the last message that was sealed before; 0 for none

	failure error
	last    uint64 // number of the last message of an inlet that has ended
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
		instance: instance, first: make(chan *opening, 1),
	}
	opened, err := in.open(ctx)
	if err != nil {
		return nil, err
	}
	in.first <- opened
	opts = append([]actor.PropsOption{actor.WithMailbox(newInletMailbox)}, opts...)
	return actor.PropsFromProducer(func() actor.Actor { return &inletActor{inlet: in} }, opts...), nil
}

// open takes the inlet's name.
func (in *inlet) open(ctx context.Context) (*opening, error) {
	select {
	case opened := <-in.first:
		return opened, nil
	default:
	}
	if cut, _ := in.cut(); cut.Ended {
		const text = "bridge: open inlet %q: %w: its source %s was finished; " +
			"Instance.ReopenSource or sheaf reopen-source takes that back"
		return nil, fmt.Errorf(text, in.name, sheaf.ErrClosed, cut.Source)
	}

	opened := &opening{log: in.events.newLog()}
	var err error
	if opened.source, err = in.instance.OpenInlet(ctx, in.name, opened.log); err != nil {
		return nil, fmt.Errorf("bridge: open inlet %q: %w", in.name, err)
	}

	// The cut is read again, since another member may have moved it until the name was free.
	cut, _ := in.cut()
	opened.fingerprint = cut.Fingerprint
	return opened, nil
}

// cut returns the sealed position of the inlet; false if the store does not know it.
func (in *inlet) cut() (backend.Cut, bool) { return in.instance.Newest().CutOf(layout.Inlet + in.name) }

// eventAdapter is the part of an inlet that knows the type of the app's events.
type eventAdapter interface {
	// check returns an error if a message has events of another type.
	check(m numbered) error
	// decode returns the message of a number from another node.
	decode(n uint64, events [][]byte) numbered
	newLog() messageLog
}

// typedEvents implements [eventAdapter].
type typedEvents[E any] struct {
	codec   sheaf.Codec[E]
	noCodec error // why there is none; an inlet within one system needs none
}

func (*typedEvents[E]) check(m numbered) error {
	switch m := m.(type) {
	case *withEvents[E], withoutEvents, *undecodable:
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

func (*typedEvents[E]) newLog() messageLog { return newTypedLog[E]() }

package peers_test

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/persistence"
	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// persistentActor is a [mapActor] that stores each event first.
type persistentActor struct {
	persistence.Mixin
	*mapActor
}

func (a *persistentActor) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *persistence.RequestSnapshot:
		var counts []byte
		for key, count := range a.counts {
			counts = binary.AppendVarint(binary.AppendUvarint(counts, key), count)
		}
		a.PersistSnapshot(wrapperspb.Bytes(counts))
	case pipelineEvent:
		a.PersistReceive(m)
		a.count(c, m)
	default:
		a.mapActor.Receive(c)
	}
}

func persistent(syncEach bool) func(*testing.B, *actor.ActorSystem, uint64) lastStage {
	return func(b *testing.B, system *actor.ActorSystem, lines uint64) lastStage {
		options := &pebble.Options{MemTableSize: 64 << 20, Logger: quiet{}}
		db, err := pebble.Open(b.TempDir(), options)
		mustSucceed(b, err)
		provider := &pebbleProvider{b: b, db: db, ofEvents: &pebble.WriteOptions{Sync: syncEach}}
		a := &persistentActor{mapActor: newMapActor(lines)}
		plugin := actor.WithReceiverMiddleware(persistence.Using(provider))
		stage := a.stageAt(system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return a }, plugin)))
		stage.await = func() {
			<-a.done
			mustSucceed(b, db.LogData(nil, pebble.Sync))
		}
		stage.close = func() map[uint64]int64 {
			stored := map[uint64]int64{}
			provider.GetEvents("", 0, 0, func(e any) { stored[e.(pipelineEvent).Value]++ })
			mustSucceed(b, db.Close())
			return stored
		}
		return stage
	}
}

// pebbleProvider stores the events and snapshots of one new actor. In the peer's favour, it deletes nothing.
type pebbleProvider struct {
	b        *testing.B
	db       *pebble.DB
	ofEvents *pebble.WriteOptions
	buffer   []byte
}

func pebbleKey(kind byte, index int) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 9), kind), uint64(index))
}

func (p *pebbleProvider) GetState() persistence.ProviderState { return p }
func (*pebbleProvider) Restart()                              {}
func (*pebbleProvider) GetSnapshotInterval() int              { return 250_000 }
func (*pebbleProvider) GetSnapshot(string) (any, int, bool)   { return nil, 0, false }
func (*pebbleProvider) DeleteSnapshots(string, int)           {}
func (*pebbleProvider) DeleteEvents(string, int)              {}

func (p *pebbleProvider) PersistSnapshot(_ string, index int, snapshot proto.Message) {
	p.set(pebbleKey('s', index), snapshot, pebble.Sync)
}

func (p *pebbleProvider) PersistEvent(_ string, index int, event proto.Message) {
	p.set(pebbleKey('e', index), event, p.ofEvents)
}

func (p *pebbleProvider) set(key []byte, m proto.Message, options *pebble.WriteOptions) {
	var err error
	if p.buffer, err = (proto.MarshalOptions{}).MarshalAppend(p.buffer[:0], m); err == nil {
		err = p.db.Set(key, p.buffer, options)
	}
	if err != nil {
		p.b.Error(err)
	}
}

func (p *pebbleProvider) GetEvents(_ string, from, _ int, yield func(any)) {
	bounds := pebble.IterOptions{LowerBound: pebbleKey('e', from), UpperBound: pebbleKey('e', math.MaxInt)}
	events, err := p.db.NewIter(&bounds)
	if err != nil {
		p.b.Error(err)
		return
	}
	defer events.Close()
	for events.First(); events.Valid(); events.Next() {
		event := new(wrapperspb.UInt64Value)
		if err := proto.Unmarshal(events.Value(), event); err != nil {
			p.b.Error(err)
		}
		yield(event)
	}
}

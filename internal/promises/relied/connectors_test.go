package relied

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/connect/kafka"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// auctionBehindProducer reads a table that is busy for five seconds, and then quiet. Its first row opens
// an auction of 20 s. The producer skips UpTo when the function says so. It returns when the auction closes.
func auctionBehindProducer(t *testing.T, skips func(d bridge.Demand, last, told uint64) bool) time.Duration {
	app := webhooks(0)
	app.FollowSources = true
	app.IdleAfter = 10 * time.Second
	in := open(t, inMemory(), app)
	props, err := bridge.Inlet(t.Context(), in, "table", bridge.Config{})
	must(t, err)
	quiet := actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) })
	root := actor.NewActorSystem(quiet).Root
	inlet := root.Spawn(props)

	began, told := time.Now(), uint64(0)
	producer := root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			bridge.Supply(c, inlet)
		case bridge.Demand:
			pass(30 * time.Millisecond) // the query
			last := 1 + uint64(min(time.Since(began), 5*time.Second)/(20*time.Millisecond))
			if skips(m, last, told) {
				return
			}
			told = last
			for n := range m.UpTo(last) {
				e := entity.Telling("bob", deposit{1})
				if n == 1 {
					e = entity.Telling("ann", relay{To: "vase", Status: "sold", After: 20 * time.Second})
				}
				bridge.Put(c, inlet, n, e)
			}
		}
	}))
	defer func() {
		_ = root.StopFuture(producer).Wait()
		_ = root.StopFuture(inlet).Wait()
		pass(time.Minute) // for the last timers of the actors
	}()

	took := awaitStatus(t, in, "vase", "sold")
	want(t, "the other rows", balance(t, in, "bob"), 250)
	return took
}

// The guide lets a producer skip UpTo whenever it has nothing new, if the app has IdleAfter.
func TestTimerFiresBehindAProducerThatSkipsDemands(t *testing.T) {
	for name, skips := range map[string]func(d bridge.Demand, last, told uint64) bool{
		"beyond its log": func(d bridge.Demand, last, _ uint64) bool { return d.From > last },
		"that are empty": func(d bridge.Demand, _, _ uint64) bool { return d.From > d.To },
	} {
		bubble(t, name, func(t *testing.T) {
			wantAtMost(t, "the end of the auction", auctionBehindProducer(t, skips), time.Minute)
		})
	}
}

func TestTimerFiresBehindAProducerThatSkipsDemandsWhileItsLogDoesNotGrow(t *testing.T) {
	opposed(t, "timers must wait for a producer whose log was always busy, and cannot be read")
	synctest.Test(t, func(t *testing.T) {
		skips := func(d bridge.Demand, last, told uint64) bool { return d.From > last && last == told }
		wantAtMost(t, "the end of the auction", auctionBehindProducer(t, skips), time.Minute)
	})
}

type announce struct{ First, Messages int }

func (c announce) Apply(t *entity.Turn, _ *Order) error {
	for n := c.First; n < c.First+c.Messages; n++ {
		entity.Emit(t, receipts, fmt.Sprint(n, " ", strings.Repeat("x", 1000)))
	}
	return nil
}

// The program bounds the buffer of its client at twice the MiB that a sink gets in one call.
func TestBacklogPassesAKafkaClientWithASmallBuffer(t *testing.T) {
	slowtest.Mark(t, "it sends megabytes in real time")
	const messages = 12_000
	broker := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "receipts"))
	defer broker.Close()
	seeds := kgo.SeedBrokers(broker.ListenAddrs()...)
	encode := func(text string) (*kgo.Record, error) { return kgo.StringRecord(text), nil }
	sink := kafka.NewSink("shop", "receipts", encode, seeds, kgo.MaxBufferedBytes(2<<20), kgo.MaxBufferedRecords(2000))
	defer sink.Close()
	app := newApp(entity.Applies[announce]())
	app.Outputs = append(app.Outputs, receipts.To(sink))
	in := open(t, inMemory(), app)
	defer kill(in)
	for first := 0; first < messages; first += 200 {
		must(t, entity.Tell(t.Context(), in, "17", announce{first, 200}))
	}

	consumer, err := kgo.NewClient(seeds, kgo.ConsumeTopics("receipts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(t, err)
	defer consumer.Close()
	ctx := within(t, 2*time.Minute)
	for n := 0; n < messages; {
		fetches := consumer.PollFetches(ctx)
		must(t, fetches.Err())
		for record := range fetches.RecordsAll() {
			number, _, _ := strings.Cut(string(record.Value), " ")
			if number != fmt.Sprint(n) {
				t.Fatalf("message %d has the number %s", n, number)
			}
			n++
		}
	}
}

package kafka_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestPartitionIsASource(t *testing.T) {
	check := func(b *bed) {
		b.begin("1", "2")(kgo.TryCommit)
		b.begin("3")(kgo.TryAbort)
		b.produce(0, "4", "bad", "5", "6")
		sheaftest.Source(b.T, b.source(kafka.Config{}), 5)
	}
	onKafka(t, check)
	onFake(t, check, kfake.MaxVersions(kversion.V2_8_0())) // fetches name their topics
}

func TestResumesAfterGapsAndMirrorsOffsets(t *testing.T) {
	onKafka(t, func(b *bed) {
		dir, c := b.TempDir(), kafka.Config{Group: b.topic}
		mirrored := func(want int64) bool { return b.groupOffset(c.Group) == want }
		b.begin("1", "2")(kgo.TryCommit)
		b.begin("100", "200")(kgo.TryAbort)
		b.produce(1, "4")
		a := b.run(dir, c)
		a.awaitSum(7)
		b.await("the offset after the last marker", func() bool { return mirrored(6) })
		a.stop()

		b.produce(0, "8")
		a = b.run(dir, c)
		b.await("the live sum", func() bool { sum, _, _ := a.in.Get(b.Context(), 0); return sum == 15 })
		if a.stop(); !mirrored(7) {
			b.Error("the group lacks the offset that Close has sealed")
		}
	})
}

// heard is what a reader has returned.
type heard struct {
	events   []int
	caughtUp []time.Time
	err      error
}

func (b *bed) reader(c kafka.Config) sheaf.Reader[int] {
	r, err := b.source(c).Open(b.Context(), 0)
	b.must(err)
	return r
}

func (b *bed) listen(r sheaf.Reader[int], d time.Duration) (h heard) {
	ctx, cancel := context.WithTimeout(b.Context(), d)
	defer cancel()
	for events := make([]int, 4); h.err == nil; {
		n, err := r.Read(ctx, events, make([]uint64, 4))
		h.events = append(h.events, events[:n]...)
		if p, is := errors.AsType[*sheaf.Progress](err); !is {
			h.err = err
		} else if !p.CaughtUp.IsZero() {
			h.caughtUp = append(h.caughtUp, p.CaughtUp)
		}
	}
	return h
}

func TestOpenTransactionsHoldBackTheTime(t *testing.T) {
	onKafka(t, func(b *bed) {
		first := b.begin("1")
		b.produce(0, "2")
		r := b.reader(kafka.Config{})
		if h, end := b.listen(r, 3*time.Second), r.(sheaf.Ender).End(); len(h.events)+len(h.caughtUp) > 0 || end != 2 {
			b.Fatalf("after an open transaction: got %v and the end %d, want nothing and 2", h, end)
		}
		began, second := time.Now(), b.begin("3")
		first(kgo.TryCommit)
		if h := b.listen(r, 3*time.Second); !slices.Equal(h.events, []int{1, 2}) || len(h.caughtUp) != 1 || !h.caughtUp[0].Before(began) {
			b.Fatalf("with overlapping transactions: got %v, want 1, 2 and one time before %v", h, began)
		}
		second(kgo.TryAbort)
		if h := b.listen(r, 5*time.Second); len(h.events) > 0 || len(h.caughtUp) < 4 || len(h.caughtUp) > 6 {
			b.Fatalf("in five seconds of silence: got %v, want about five times", h)
		}
	})
}

func TestMuteBrokerIsNoSilence(t *testing.T) {
	onFake(t, func(b *bed) {
		r := b.reader(kafka.Config{})
		b.fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) { b.fake.KeepControl(); return nil, nil, true })
		mute := time.Now()
		if h := b.listen(r, 15*time.Second); slices.ContainsFunc(h.caughtUp, mute.Before) || !strings.Contains(h.err.Error(), "from Kafka broker") {
			b.Errorf("got %v, want an error that names the broker, and no time after %v", h, mute)
		}
	})
}

func TestIdleOrStalledPartitionDelaysNoOther(t *testing.T) {
	for _, unread := range [][]string{nil, {"1", "2", "3"}} {
		onFake(t, func(b *bed) {
			b.must(errors.Join(b.fake.MoveTopicPartition(b.topic, 0, 0), b.fake.MoveTopicPartition(b.topic, 1, 0)))
			b.produce(0, slices.Repeat([]string{"1"}, 50)...)
			b.produce(1, unread...)
			sources := b.open(kafka.Config{Client: []kgo.Opt{kgo.FetchMaxPartitionBytes(1)}}).Sources()
			_, err := sources[b.topic+"/1"].Open(b.Context(), 0)
			b.must(err)
			r, err := sources[b.topic+"/0"].Open(b.Context(), 0)
			b.must(err)
			<-time.After(time.Millisecond) // the reader has no room, and the fetcher goes on without it
			if h := b.listen(r, 200*time.Millisecond); len(h.events) != 50 {
				b.Errorf("beside the records %v: got %d events, want 50", unread, len(h.events))
			}
		})
	}
}

func TestBrokerGoesAndComesBack(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "1")
		a := b.run("", kafka.Config{})
		a.awaitSum(1)
		b.fake.Close()
		_ = a.awaitProblem("from Kafka broker")
		<-time.After(5 * time.Second)
		_ = a.awaitProblem("from Kafka broker")
		b.start()
		b.await("the end of the problems, without events", func() bool { return len(a.in.Status().Problems) == 0 })
		b.must(b.fake.MoveTopicPartition(b.topic, 0, 1-b.fake.LeaderFor(b.topic, 0)))
		b.produce(0, "2")
		a.awaitSum(3)
	}, kfake.DataDir(t.TempDir()))
}

func TestPoisonGoesToTheDeadLetters(t *testing.T) {
	onKafka(t, func(b *bed) {
		b.produce(0, "1", "{", "panic", "", "2")
		a := b.run("", kafka.Config{})
		a.awaitSum(3)
		for i, want := range []string{"{", "panic", ""} {
			got := <-a.dead
			if bad, is := errors.AsType[*sheaf.UndecodableError](got.Err); !is || string(bad.Data) != want || bad.Position != uint64(i+2) {
				b.Errorf("got %v, want %q at %d", got, want, i+2)
			}
		}
	})
}

func TestDeletedPositionIsRefused(t *testing.T) {
	onKafka(t, func(b *bed) {
		dir := b.TempDir()
		b.produce(0, "100", "1")
		b.deleteBefore(1) // a new source begins at the oldest record
		a := b.run(dir, kafka.Config{})
		a.awaitSum(1)
		a.stop()
		b.produce(0, "200", "2")
		b.produce(1, "4")
		b.deleteBefore(3)
		a = b.run(dir, kafka.Config{})
		if got, is := errors.AsType[*sheaf.TrimmedError](a.awaitProblem("SkipDeleted")); !is || got.Position != 2 || got.First != 4 {
			b.Errorf("got %v, want a gap between the positions 2 and 4", got)
		}
		a.awaitSum(5)
		a.stop()
		b.run(dir, kafka.Config{SkipDeleted: true}).awaitSum(7)
	})
}

func TestLostEndStaysRefused(t *testing.T) {
	onKafka(t, func(b *bed) {
		s := b.source(kafka.Config{})
		for range 2 {
			if _, err := s.Open(b.Context(), 2); err == nil || !strings.Contains(err.Error(), "Kafka has lost records") {
				b.Errorf("got %v, want lost records", err)
			}
			b.produce(0, "1", "2", "3")
		}
	})
}

func TestRecreatedTopicIsRefused(t *testing.T) {
	onKafka(t, func(b *bed) {
		dir := b.TempDir()
		b.produce(0, "1")
		a := b.run(dir, kafka.Config{})
		a.awaitSum(1)
		b.deleteTopic()
		b.createTopic()
		b.produce(0, "2", "4")
		if err := a.awaitProblem("created again"); !errors.Is(err, kafka.ErrRecreated) {
			b.Errorf("got %v, want ErrRecreated", err)
		}
		a.stop()
		a = b.run(dir, kafka.Config{})
		if err := <-a.fed; !errors.Is(err, kafka.ErrRecreated) || !strings.Contains(err.Error(), b.topic) {
			b.Errorf("after a restart: got %v, want ErrRecreated with the topic", err)
		}
		b.must(errors.Join(a.in.ForgetSource(b.Context(), b.topic+"/0"), a.in.ForgetSource(b.Context(), b.topic+"/1"), a.in.Close(b.Context())))
		b.run(dir, kafka.Config{}).awaitSum(7)
	})
}

func TestFindsNewPartitions(t *testing.T) {
	onKafka(t, func(b *bed) {
		b.produce(0, "1")
		a := b.run("", kafka.Config{})
		a.awaitSum(1)
		b.addPartitions(4)
		b.await("four sources", func() bool { return len(a.in.Status().Sources) == 4 })
		b.produce(3, "2")
		a.awaitSum(3)
	})
}

func TestOpenRefusesMistakes(t *testing.T) {
	onKafka(t, func(b *bed) {
		for name, c := range map[string]struct {
			topics []string
			opt    kgo.Opt
			want   error
		}{
			"no topic":      {nil, kgo.ClientID("test"), kafka.ErrConfig},
			"unknown topic": {[]string{b.topic, b.topic + "x"}, kgo.ClientID("test"), kerr.UnknownTopicOrPartition},
			"a group":       {[]string{b.topic}, kgo.ConsumerGroup(b.topic), kafka.ErrConfig},
			"a consumer":    {[]string{b.topic}, kgo.ConsumeTopics(b.topic), kafka.ErrConfig},
		} {
			if _, err := kafka.Open(b.Context(), kafka.Config{Client: append(b.opts, c.opt), Topics: c.topics}, kafka.FromJSON[int]); !errors.Is(err, c.want) {
				b.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		}
	})
}

func TestQuotaIsNoFault(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "1")
		b.fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			return &kmsg.FetchResponse{Version: req.GetVersion(), ThrottleMillis: 500}, nil, true
		})
		b.wantCommitted(1)
	})
}

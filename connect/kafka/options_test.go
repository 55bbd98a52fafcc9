package kafka_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf/connect/kafka"
)

func TestOptionsWithoutEffectAreLogged(t *testing.T) {
	onFake(t, func(b *bed) {
		core, logged := observer.New(zap.WarnLevel)
		b.open(kafka.Config{Logger: zap.New(core), Client: []kgo.Opt{kgo.FetchMaxWait(time.Second), kgo.FetchIsolationLevel(kgo.ReadCommitted())}})
		b.open(kafka.Config{Logger: zap.New(core), Client: []kgo.Opt{
			kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.SessionTimeout(time.Minute),
			kgo.RecordRetries(3), kgo.ClientID("shop"),
		}})
		const want = "[kgo.ConsumeResetOffset kgo.FetchIsolationLevel kgo.SessionTimeout kgo.RecordRetries]"
		if all := logged.All(); len(all) != 1 || fmt.Sprint(all[0].ContextMap()["options"]) != want {
			b.Errorf("got %v, want one warning of %s", all, want)
		}

		var text bytes.Buffer
		s := kafka.NewSink(b.topic, b.topic, kafka.ToJSON[int](nil), append(b.opts,
			kgo.WithLogger(kgo.BasicLogger(&text, kgo.LogLevelWarn, nil)), kgo.TransactionalID("mine"), kgo.FetchMinBytes(9), kgo.ManualFlushing())...)
		b.resume(s, 0)
		b.must(s.Emit(b.Context(), messages(1, 1)))
		if s.Close(); !strings.Contains(text.String(), "[kgo.TransactionalID kgo.FetchMinBytes]") {
			b.Errorf("got %q, want a warning of two options", &text)
		}
	})
}

func TestSecretInAnAddressStaysOutOfErrors(t *testing.T) {
	onFake(t, func(b *bed) {
		for _, seed := range []string{"me:hunter2@broker", "sasl://me:hunter2@broker:9092", "Endpoint=sb://broker/;SharedAccessKey=hunter2"} {
			opts := append(slices.Clone(b.opts), kgo.SeedBrokers(seed))
			_, reading := kafka.Open(b.Context(), kafka.Config{Client: opts, Topics: []string{b.topic}}, kafka.FromJSON[int])
			s := kafka.NewSink("shop", b.topic, kafka.ToJSON[int](nil), opts...)
			_, writing := s.Resume(b.Context(), "out")
			s.Close()
			for _, err := range []error{reading, writing} {
				if !errors.Is(err, kafka.ErrConfig) || strings.Contains(err.Error(), "hunter2") {
					b.Errorf("got %v, want ErrConfig without the secret", err)
				}
			}
		}
	})
}

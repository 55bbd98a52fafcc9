package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrConfig says that an argument of [Open] or [NewSink] is wrong.
var ErrConfig = errors.New("wrong configuration of the Kafka connector")

const (
	lookEvery   = time.Second // between two lists of partitions, two words that a reader is caught up, and two commits to the group
	requestTime = 10 * time.Second
)

// newClient returns a client that consumes nothing by itself.
func newClient(opts []kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if len(client.GetConsumeTopics()) > 0 || option[bool](client, kgo.ConsumeRegex) || option[string](client, kgo.ConsumerGroup) != "" {
		client.Close()
		return nil, fmt.Errorf("%w: options of the Kafka client name topics to consume or a group: use kafka.Config.Topics and Group", ErrConfig)
	}
	return client, nil
}

// option returns the value of a client's option, which is named by its function.
func option[V any](client *kgo.Client, function any) V {
	v, _ := client.OptValue(function).(V)
	return v
}

// pause waits, and reports whether ctx goes on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

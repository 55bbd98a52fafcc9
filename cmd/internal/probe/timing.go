package probe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

const (
	samples    = 25      // of each latency
	objectSize = 4 << 10 // about that of a commit record with a few changes
)

// Reply names the latency of a command.
const Reply = "reply"

// Latency is the time of one kind of request, while no other runs.
type Latency struct {
	Request string  `json:"request"`
	Median  float64 `json:"median_ms"`
	Slowest float64 `json:"slowest_ms"`
}

func (s *scratch) measure(ctx context.Context) (all []Latency, err error) {
	objects := s.objects("timing")
	data := make([]byte, objectSize)
	_, _ = rand.Read(data) // it never fails
	for _, r := range []struct {
		name string
		do   func(key string) error
	}{
		{"create", func(key string) error { return objects.Create(ctx, key, data) }},
		{"get", func(key string) error {
			_, err := objects.Get(ctx, key, backend.Range{})
			return err
		}},
		{"list", func(string) error { return objects.List(ctx, "", func(string, int64) bool { return true }) }},
		{"delete", func(key string) error { return objects.Delete(ctx, key) }},
	} {
		latency, err := timeOf(r.name, r.do)
		if err != nil {
			return nil, err
		}
		all = append(all, latency)
	}
	reply, err := s.timeReplies(ctx)
	return append(all, reply), err
}

// timeReplies runs a counter, and waits for its durable replies. So the time includes all that a commit or
// the journal takes there.
func (s *scratch) timeReplies(ctx context.Context) (_ Latency, err error) {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	in, err := sheaf.Open(ctx, sheaf.Config{State: s.config("app")}, sheaf.App[string, string, int]{
		Name:   "probe",
		KeyOf:  func(key string) string { return key },
		Update: func(_ *sheaf.Turn, n *int, _ string) error { *n++; return nil },
	})
	if err != nil {
		return Latency{}, fmt.Errorf("run a small app: %w", err)
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()

	ask := func(key string) error {
		_, err := sheaf.Ask[sheaf.Ignored](ctx, in, key)
		return err
	}
	if err := ask("first"); err != nil { // it also opens the producer
		return Latency{}, fmt.Errorf("run a small app: %w", err)
	}
	return timeOf(Reply, ask)
}

// timeOf makes one request after the other, each for its own key.
func timeOf(name string, request func(key string) error) (Latency, error) {
	times := make([]float64, samples)
	for i := range times {
		began := time.Now()
		if err := request(fmt.Sprint(i)); err != nil {
			return Latency{}, fmt.Errorf("measure a %s: %w", name, err)
		}
		times[i] = float64(time.Since(began).Microseconds()) / 1000
	}
	slices.Sort(times)
	return Latency{name, times[samples/2], times[samples-1]}, nil
}

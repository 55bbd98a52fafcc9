package live

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
)

// deposit is the event of the app. An update refuses a negative amount, and answers a positive amount with the balance.
type deposit struct {
	Account string `json:"account"`
	Cents   int64  `json:"cents"`
}

type instance = sheaf.Instance[string, deposit, int64]

var (
	errNegative = errors.New("the amount is negative")
	errSinkDown = errors.New("the sink is down")
)

// withInstance calls use with an instance that has everything which a metric or a route can show: event time, sent events, tables,
// a source that knows its end, a state for the key "ann", and an output whose sink fails.
func withInstance(ctx context.Context, use func(*instance) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	cache, err := os.MkdirTemp("", "sheaf-promises-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(cache) }()
	cfg := sheaf.Config{Epoch: 20 * time.Millisecond, State: backend.Config{Memory: 64 << 20, CacheDir: cache}}
	notices := sheaf.NewOutput[int64]("notices")
	in, err := sheaf.Open(ctx, cfg, sheaf.App[string, deposit, int64]{
		Name:   "accounts",
		Sends:  true,
		KeyOf:  func(d deposit) string { return d.Account },
		TimeOf: func(deposit) time.Time { return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) },
		Update: func(t *sheaf.Turn, balance *int64, d deposit) error {
			if d.Cents < 0 {
				return errNegative
			}
			if *balance += d.Cents; d.Cents > 0 {
				notices.Emit(t, *balance)
				sheaf.Answer(t, *balance)
			}
			return nil
		},
		Outputs: []sheaf.Outlet{notices.To(sheaf.SinkFunc[int64](func(context.Context, sheaf.Messages[int64]) error { return errSinkDown }))},
	})
	if err != nil {
		return err
	}
	defer stop(in)
	if _, err := in.Attach(ctx, "deposits", &oneDeposit{}); err != nil {
		return err
	}
	for !showsEverything(in.Status()) {
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for the instance, whose status is %+v: %w", in.Status(), ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
	return use(in)
}

func showsEverything(st sheaf.Status) bool {
	return !st.Time.Sealed.IsZero() &&
		slices.ContainsFunc(st.Sources, func(s api.SourceStatus) bool { return s.Name == "deposits" && s.End > 0 }) &&
		slices.ContainsFunc(st.Problems, func(p sheaf.Problem) bool { return errors.Is(p.Err, errSinkDown) })
}

// stop ends an instance without waiting for its sink.
func stop(in *instance) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended) // it says that the context has ended
	<-in.Done()
}

// oneDeposit is a source with one event that never ends, and its reader.
type oneDeposit struct{ read bool }

func (*oneDeposit) Log() string  { return "one deposit" }
func (*oneDeposit) End() uint64  { return 1 }
func (*oneDeposit) Close() error { return nil }

func (*oneDeposit) Open(_ context.Context, position uint64) (sheaf.Reader[deposit], error) {
	return &oneDeposit{read: position > 0}, nil
}

func (o *oneDeposit) Read(ctx context.Context, into []deposit, _ []uint64) (int, error) {
	if o.read {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	o.read, into[0] = true, deposit{"ann", 100}
	return 1, nil
}

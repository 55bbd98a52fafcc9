package relied

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// All programs have the same kinds, since each set of kinds takes seconds to compile.
type (
	kinds struct {
		Account *Account
		Order   *Order
		Payout  *Payout
	}
	Account struct {
		Cents    int
		Currency string
		Readings int
	}
	Order struct {
		Status   string
		Document []byte
	}

	application = sheaf.App[string, entity.Event, entity.State[kinds]]
	instance    = entity.Instance[kinds]
)

var (
	errDeclined = errors.New("the card was declined")
	errClosed   = errors.New("it is closed")
)

type deposit struct{ Cents int }

func (c deposit) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	return nil
}

type mark struct{ Status string }

func (c mark) Apply(_ *entity.Turn, o *Order) error {
	o.Status = c.Status
	return nil
}

// charge and void are requests to a bank.
type (
	charge struct {
		entity.Returns[string]
		Cents int
	}
	void struct{ entity.Returns[string] }
)

// checkout is the command with a step of the guide.
type checkout struct{}

func (checkout) Apply(t *entity.Turn, o *Order) error {
	if _, err := entity.CallStep(t, charge{Cents: 900}).Wait(); err != nil {
		return err
	}
	o.Status = "paid"
	return nil
}

func newApp(parts ...entity.Part) application {
	return entity.NewApp[kinds]("shop", append(parts, entity.Applies[deposit](), entity.Applies[mark]())...)
}

// bank lists a function for charges.
func bank(limits entity.CallLimits, answer func(context.Context) error) entity.Part {
	try := func(ctx context.Context, _ string, _ charge) (string, error) { return "receipt", answer(ctx) }
	return entity.Calls(try, limits)
}

// opposed skips a test that today's library is known to fail. The reason names the opposite program.
func opposed(t *testing.T, reason string) {
	t.Helper()
	if os.Getenv("SHEAF_TEST_OPPOSED") == "" {
		t.Skip("it holds only with v0.7.0:", reason)
	}
}

func inMemory() sheaf.Config { return sheaf.Config{State: backend.Config{VnodeCapacity: 4}} }

func onDisk(dir string) sheaf.Config {
	state := backend.Disk(dir)
	state.VnodeCapacity = 4
	return sheaf.Config{State: state}
}

func open(t *testing.T, cfg sheaf.Config, app application) *instance {
	t.Helper()
	return openWith(t.Context(), t, cfg, app)
}

func openWith(ctx context.Context, t *testing.T, cfg sheaf.Config, app application) *instance {
	t.Helper()
	in, err := sheaf.Open(ctx, cfg, app)
	must(t, err)
	t.Cleanup(func() { kill(in) })
	return in
}

// kill ends an instance without a last commit.
func kill(in *instance) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended)
	<-in.Done()
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func pass(d time.Duration) { <-time.After(d) }

// work takes some time, as a function that passes its context on.
func work(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// bubble runs a subtest in virtual time.
func bubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[V comparable](t *testing.T, subject string, got, wanted V) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %v, want %v", subject, got, wanted)
	}
}

func wantAtMost[V int | time.Duration](t *testing.T, subject string, got, most V) {
	t.Helper()
	t.Logf("%s: %v", subject, got)
	if got > most {
		t.Errorf("%s: got %v, want at most %v", subject, got, most)
	}
}

func balance(t *testing.T, in *instance, id string) int {
	t.Helper()
	a, err := entity.Get[Account](t.Context(), in, id)
	if !errors.Is(err, entity.ErrNotFound) {
		must(t, err)
	}
	return a.Cents
}

// awaitStatus returns how long it has taken until an order has a status.
func awaitStatus(t *testing.T, in *instance, id, status string) time.Duration {
	t.Helper()
	began := time.Now()
	_, err := entity.Await(within(t, 20*time.Minute), in, id, func(o *Order) bool { return o.Status == status })
	must(t, err)
	return time.Since(began)
}

// send gives commands as a producer does, which waits for no reply.
func send(t *testing.T, in *instance, events ...entity.Event) {
	t.Helper()
	p, err := in.Producer(t.Context(), "test")
	must(t, err)
	for _, e := range events {
		_, err := p.Send(t.Context(), e)
		must(t, err)
	}
	must(t, p.Flush(t.Context()))
}

func times(n int, e entity.Event) []entity.Event { return slices.Repeat([]entity.Event{e}, n) }

// witness notes what the world outside has seen.
type witness struct {
	mu   sync.Mutex
	seen []string
}

func (w *witness) note(what string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = append(w.seen, what)
}

func (w *witness) all() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.seen)
}

// topic is a log that knows its end, as a partition of Kafka does.
type topic struct {
	mu     sync.Mutex
	events []entity.Event
}

type topicReader struct {
	of *topic
	at uint64
}

func (l *topic) add(events ...entity.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, events...)
}

func (l *topic) all() []entity.Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.events
}

func (*topic) Log() string   { return "topic" }
func (l *topic) End() uint64 { return uint64(len(l.all())) }

func (l *topic) Open(_ context.Context, at uint64) (sheaf.Reader[entity.Event], error) {
	return &topicReader{l, at}, nil
}

func (*topicReader) Close() error { return nil }

// Read looks at the log each 50 ms, and takes at most 500 events.
func (r *topicReader) Read(ctx context.Context, events []entity.Event, positions []uint64) (n int, _ error) {
	for n == 0 {
		if err := work(ctx, 50*time.Millisecond); err != nil {
			return 0, err
		}
		n = copy(events[:min(len(events), 500)], r.of.all()[r.at:])
	}
	for i := range n {
		r.at++
		positions[i] = r.at
	}
	return n, nil
}

func attach(t *testing.T, in *instance, events ...entity.Event) *topic {
	t.Helper()
	source := &topic{events: events}
	_, err := in.Attach(t.Context(), "events", source)
	must(t, err)
	return source
}

func wantIn(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

// quietLog takes the lines that a program without a log would print.
func quietLog() *zap.Logger { return sheaf.Slog(slog.New(slog.DiscardHandler)) }

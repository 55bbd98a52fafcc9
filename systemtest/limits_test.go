//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/vnode"
)

// wantQuickRefusal checks that a call returns an error of a kind, with a text, within five seconds.
func wantQuickRefusal(t *testing.T, kind error, text string, call func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if err := call(ctx); ctx.Err() != nil || !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %.400v, want %q with %q", err, kind, text)
	}
}

// Verbs of events that make something with as many bytes as they would add.
const (
	bulkyAnswer verb = 100 + iota
	bulkyMessage
	bulkyError
	bulkyEvent
)

// paddedEvents is a codec that follows the verb bulkyEvent.
type paddedEvents struct{ sheaf.Codec[event] }

func (c paddedEvents) Append(b []byte, e *event) ([]byte, error) {
	if e.Do == bulkyEvent {
		return append(b, make([]byte, e.Add)...), nil
	}
	return c.Codec.Append(b, e)
}

// withBulk lets an app follow these verbs.
func withBulk(app *tallyApp) {
	out := sheaf.NewOutput[[]byte]("bulk")
	app.Outputs = append(app.Outputs, out.To(sheaf.SinkFunc[[]byte](func(context.Context, sheaf.Messages[[]byte]) error { return nil })))
	app.EventCodec = paddedEvents{sheaf.CBOR[event]()}
	app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
		switch e.Do {
		case bulkyAnswer:
			sheaf.Answer(turn, make([]byte, e.Add))
		case bulkyMessage:
			out.Emit(turn, make([]byte, e.Add))
		case bulkyError:
			return errors.New(strings.Repeat("\xff", int(e.Add)))
		}
		return tally(turn, s, e)
	}
}

func asking(p *tallyProducer, e event) func(context.Context) error {
	return func(ctx context.Context) error { _, err := sheaf.Ask[[]byte](ctx, p, e); return err }
}

func sealing(p *tallyProducer, e event) func(context.Context) error {
	return func(ctx context.Context) error { _, err := p.Send(ctx, e); return errors.Join(err, p.Flush(ctx)) }
}

func TestWhatPassesALimitIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	for members := 1; members <= 2; members++ {
		inCluster(t, members, func(t *testing.T, c *virtualCluster) {
			in, key, long := c.all[members-1], c.keyOf(0), strings.Repeat("k", vnode.MaxKeyLen+1)
			p := producer(t, in, "p")
			if _, err := in.Resumable(t.Context(), "r"); err != nil {
				t.Fatal(err)
			}
			for _, x := range []struct {
				kind error
				text string
				call func(context.Context) error
			}{
				{sheaf.ErrTooLarge, "limit of 4096", sealing(p, event{Key: long})},
				{sheaf.ErrTooLarge, "limit of 4096", func(ctx context.Context) error { _, _, err := in.Get(ctx, long); return err }},
				{sheaf.ErrTooLarge, "limit of 4096", func(ctx context.Context) error { _, _, _, err := in.GetSealed(ctx, long); return err }},
				{sheaf.ErrTooLarge, "at most 65536", asking(p, event{key, 64 << 10, bulkyAnswer})},
				{sheaf.ErrTooLarge, "at most 1048576", asking(p, event{key, 1 << 20, bulkyMessage})},
				{sheaf.ErrTooLarge, "at most 1048576", sealing(p, event{key, 1 << 20, bulkyMessage})},
				{sheaf.ErrTooLarge, "1 to 255", func(ctx context.Context) error { _, err := in.Producer(ctx, long); return err }},
				{sheaf.ErrNames, "Config.Names", func(ctx context.Context) error { _, err := in.Producer(ctx, "q"); return err }},
				{sheaf.ErrNames, "Config.Names", func(ctx context.Context) error { _, err := in.Resumable(ctx, "q"); return err }},
				{sheaf.ErrNames, "Config.Names", func(ctx context.Context) error { _, err := in.Attach(ctx, "q", scripted(nil)); return err }},
			} {
				wantQuickRefusal(t, x.kind, x.text, x.call)
			}
			if err := asking(p, event{key, 18 << 20, bulkyError})(t.Context()); !errors.As(err, new(*sheaf.RefusedError)) {
				t.Errorf("an error that is longer than a frame: got %.200v, want the refusal", err)
			}
			send(t, p, event{Key: key, Add: 1})
			flush(t, p)
			wantTallies(t, "after the refusals", live(t, in), map[string]int64{key: 1})
		}, func(c *virtualCluster) { c.change, c.configs[0].Names = withBulk, 1 })
	}
}

// The sender's setting is the lower one, or the receiver's is.
func TestEventThatFitsNoFrameIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	for limit, size := range map[backend.Size]int64{1 << 10: 2 << 10, 32 << 20: 18 << 20} {
		inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
			quiet(time.Second)
			p, e := producer(t, c.all[0], "p"), event{c.keyOf(1), size, bulkyEvent}
			wantQuickRefusal(t, sheaf.ErrTooLarge, "cluster.limits.message", sealing(p, e))
			wantQuickRefusal(t, sheaf.ErrTooLarge, "cluster.limits.message", asking(p, e))
		}, func(c *virtualCluster) { c.change, c.configs[0].State.Cluster.Limits.Message = withBulk, limit })
	}
}

func TestExtremeSettingsWork(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	sizes := func(n backend.Size) backend.Limits { return backend.Limits{InFlight: n, History: n, Message: n} }
	for name, set := range map[string]func(*sheaf.Config){
		"least sizes":    func(c *sheaf.Config) { c.State.Cluster.Limits = sizes(1 << 10) },
		"largest sizes":  func(c *sheaf.Config) { c.State.Cluster.Limits = sizes(1 << 40) },
		"least times":    func(c *sheaf.Config) { c.Epoch, c.SealTimeout = time.Millisecond, 1 },
		"longest times":  func(c *sheaf.Config) { c.Epoch, c.SealTimeout = math.MaxInt64, math.MaxInt64 },
		"least counts":   func(c *sheaf.Config) { c.Retain, c.Names, c.Backlog, c.State.VnodeCapacity = 2, 1, 1, 1 },
		"largest counts": func(c *sheaf.Config) { c.Retain, c.Names, c.Backlog = math.MaxInt, math.MaxInt, math.MaxInt },
		"uneven weights": func(c *sheaf.Config) {
			c.State.Cluster.Weight = map[string]int{"n0": 1000, "n1": 1}[c.State.InstanceID]
		},
	} {
		t.Run(name, func(t *testing.T) {
			var results inbox
			inElastic(t, 2, func(t *testing.T, c *virtualCluster) {
				for _, store := range c.faults {
					store.Add(backendtest.Rule{Delay: 50 * time.Millisecond})
				}
				ctx, cancel := context.WithTimeout(t.Context(), realPatience)
				defer cancel()
				p, want := producer(t, c.all[1], "p"), map[string]int64{}
				for n := range 8 {
					e := event{fmt.Sprint(n, strings.Repeat("k", 900)), 60 << 10, bulkyAnswer}
					if want[e.Key] = e.Add; asking(p, e)(ctx) != nil {
						t.Fatalf("event %d had no answer: %+v", n, c.all[0].Status().Problems)
					}
				}
				if _, err := c.all[0].Attach(ctx, "s", scripted(repeated(500))); err != nil {
					t.Fatal(err)
				}
				eventually(t, "the source is sealed", func() bool {
					flush(t, c.all[0])
					cuts := c.all[1].Cuts()
					return len(cuts) > 0 && cuts[0].At == 500
				})
				for _, e := range repeated(500) {
					want[e.Key]++
				}
				wantTallies(t, "live", live(t, c.all[1]), want)
				if err := errors.Join(c.all[0].Close(ctx), c.all[1].Close(ctx)); err != nil || results.last(t).Value.Keys != len(want) {
					t.Errorf("close: got %v and result %+v, want %d keys", err, results.last(t), len(want))
				}
			}, func(c *virtualCluster) {
				c.change, c.sinks = withBulk, append(c.sinks, &results)
				for i := range c.configs {
					set(&c.configs[i])
				}
			})
		})
	}
}

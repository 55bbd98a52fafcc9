package sheaf_test

import (
	"context"
	"encoding/json"
	"errors"
	"expvar"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// clicks counts the clicks of each page.
func clicks() sheaf.App[string, string, int] {
	return sheaf.App[string, string, int]{
		Name:   "clicks",
		KeyOf:  func(page string) string { return page },
		Update: func(_ *sheaf.Turn, n *int, _ string) error { *n++; return nil },
	}
}

// A program pushes events through a producer, and reads the state of a key.
func ExampleOpen() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.InProcess()}, clicks())
	must(err)
	web, err := in.Producer(ctx, "web")
	must(err)
	for _, page := range []string{"home", "shop", "home"} {
		_, err := web.Send(ctx, page)
		must(err)
	}
	must(web.Flush(ctx)) // returns when everything sent before is sealed

	n, found, err := in.Get(ctx, "home")
	fmt.Println(n, found, err)
	must(in.Close(ctx))
	// Output: 2 true <nil>
}

// logFile is a source: its events can be read again from any offset.
type logFile struct {
	path  string
	lines []string
}

// Log returns the file's name without its folders, since these may differ on another machine.
func (f logFile) Log() string { return filepath.Base(f.path) }

func (f logFile) Open(_ context.Context, offset uint64) (sheaf.Reader[string], error) {
	return &logReader{f.lines[offset:]}, nil
}

type logReader struct{ left []string }

func (r *logReader) Read(_ context.Context, into []string, _ []uint64) (int, error) {
	if len(r.left) == 0 {
		return 0, io.EOF
	}
	n := copy(into, r.left)
	r.left = r.left[n:]
	return n, nil
}

func (r *logReader) Close() error { return nil }

// Sheaf reads a source from its sealed position, so that each event counts once even if the program crashes.
func ExampleInstance_Attach() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, clicks())
	must(err)
	file := logFile{path: "/var/log/web/access.log", lines: []string{"home", "shop", "home", "help"}}
	done, err := in.Attach(ctx, "clicks", file)
	must(err)
	<-done // closed when the end of the source is sealed
	home, _, err := in.Get(ctx, "home")
	fmt.Println(home, "clicks in", in.Cuts()[0].At, "lines", err)
	must(in.Close(ctx))
	// Output: 2 clicks in 4 lines <nil>
}

// A program passes Status to its metrics system. Here this is expvar, which serves it under /debug/vars. The fields of
// Status say which of them are counters and which are gauges.
func ExampleInstance_Status() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, clicks())
	must(err)
	expvar.Publish("clicks", expvar.Func(func() any { return in.Status() }))

	web, err := in.Producer(ctx, "web")
	must(err)
	_, err = web.Send(ctx, "home")
	must(err)
	must(web.Flush(ctx))
	must(in.Close(ctx))

	var shown sheaf.Status // Status encodes as JSON, and can be decoded from it
	_ = json.Unmarshal([]byte(expvar.Get("clicks").String()), &shown)
	fmt.Println("sealed:", shown.Epoch, "events:", shown.Counts.Applied, "segments and records written:", shown.Requests.Creates.Asked > 2)
	// Output: sealed: 1 events: 1 segments and records written: true
}

// A seat is reserved for a while. If it is not paid by then, a wake-up frees it.
func ExampleTurn_WakeAt() {
	type event struct {
		Seat string
		Paid bool
	}
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{Epoch: 10 * time.Millisecond}, sheaf.App[string, event, bool]{
		Name:  "theatre",
		KeyOf: func(e event) string { return e.Seat },
		Update: func(t *sheaf.Turn, paid *bool, e event) error {
			if *paid = e.Paid; e.Paid {
				t.WakeAt(time.Time{}) // cancels the wake-up
			} else {
				t.WakeAt(t.Now().Add(50 * time.Millisecond))
			}
			return nil
		},
		Wake: func(t *sheaf.Turn, _ string, _ *bool) error {
			t.Delete()
			return nil
		},
	})
	must(err)
	web, err := in.Producer(ctx, "web")
	must(err)
	_, err = web.SendBatch(ctx, []event{{Seat: "7A"}, {Seat: "7B"}, {Seat: "7B", Paid: true}})
	must(err)
	for taken := true; taken; <-time.After(time.Millisecond) {
		_, taken, err = in.Get(ctx, "7A")
		must(err)
	}
	_, taken, err := in.Get(ctx, "7B")
	fmt.Println("7A is free again, 7B is taken:", taken, err)
	must(in.Close(ctx))
	// Output: 7A is free again, 7B is taken: true <nil>
}

// A payment counts for its card and for its shop, and every epoch holds it for both or for neither.
func ExampleKeyOf() {
	type payment struct {
		Card, Shop string
		Cents      int
	}
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, payment, int]{
		Name:   "payments",
		KeysOf: func(keys []string, p payment) []string { return append(keys, p.Card, p.Shop) },
		Update: func(t *sheaf.Turn, balance *int, p payment) error {
			if sheaf.KeyOf[string](t) == p.Card {
				p.Cents = -p.Cents
			}
			*balance += p.Cents
			return nil
		},
	})
	must(err)
	till, err := in.Resumable(ctx, "till")
	must(err)
	must(till.SendBatch(ctx, till.Sealed()+1, []payment{{"card 7", "bakery", 300}, {"card 8", "bakery", 450}}))
	must(till.Flush(ctx))
	for _, name := range []string{"card 7", "card 8", "bakery"} {
		balance, _, err := in.Get(ctx, name)
		fmt.Println(name, balance, err)
	}
	must(in.Close(ctx))
	// Output:
	// card 7 -300 <nil>
	// card 8 -450 <nil>
	// bakery 750 <nil>
}

// An HTTP handler asks whether a payment is accepted. The answer is durable when it comes.
func ExampleAsk() {
	type payment struct {
		Card  string
		Cents int
	}
	const limit = 1000
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, payment, int]{
		Name:  "payments",
		KeyOf: func(p payment) string { return p.Card },
		Update: func(t *sheaf.Turn, spent *int, p payment) error {
			if *spent+p.Cents > limit {
				return fmt.Errorf("only %d cents are left", limit-*spent)
			}
			*spent += p.Cents
			sheaf.Answer(t, limit-*spent)
			return nil
		},
	})
	must(err)
	shop, err := in.Producer(ctx, "shop")
	must(err)
	left, err := sheaf.Ask[int](ctx, shop, payment{"ann", 700})
	fmt.Println(left, err)
	_, err = sheaf.Ask[int](ctx, shop, payment{"ann", 400})
	refused, _ := errors.AsType[*sheaf.RefusedError](err)
	fmt.Println(refused.Err)
	must(in.Close(ctx))
	// Output:
	// 300 <nil>
	// only 300 cents are left
}

// A payment is repeated until its outcome is known. Each try waits longer.
func ExampleAskOnce() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, int, int]{
		Name:  "payments",
		KeyOf: func(int) string { return "ann" },
		Update: func(t *sheaf.Turn, spent *int, cents int) error {
			*spent += cents
			sheaf.Answer(t, *spent)
			return nil
		},
	})
	must(err)
	shop, err := in.Producer(ctx, "shop")
	must(err)
	var spent int
	for _, patience := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
		try, cancel := context.WithTimeout(ctx, patience)
		spent, err = sheaf.AskOnce[int](try, shop, sheaf.Once{ID: "payment 17"}, 700)
		cancel()
		if !errors.Is(err, sheaf.ErrMayCount) {
			break // a reply, or an error that says that no attempt was applied
		}
	}
	fmt.Println(spent, err)
	must(in.Close(ctx))
	// Output: 700 <nil>
}

func ExampleOutput() {
	type payment struct {
		Card  string
		Cents int
	}
	alerts := sheaf.NewOutput[string]("alerts")
	cards := sheaf.App[string, payment, int]{
		Name:  "cards",
		KeyOf: func(p payment) string { return p.Card },
		Update: func(t *sheaf.Turn, spent *int, p payment) error {
			if *spent += p.Cents; *spent > 1000 {
				alerts.Emit(t, fmt.Sprintf("%s has spent %d", p.Card, *spent))
			}
			return nil
		},
		Outputs: []sheaf.Outlet{alerts.To(sheaf.SinkFunc[string](func(_ context.Context, m sheaf.Messages[string]) error {
			for _, message := range m.All {
				fmt.Println(message.Value)
			}
			return nil
		}))},
	}
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, cards)
	must(err)
	shop, err := in.Producer(ctx, "shop")
	must(err)
	for _, p := range []payment{{"a", 800}, {"a", 300}, {"b", 900}, {"a", 50}} {
		_, err := shop.Send(ctx, p)
		must(err)
	}
	must(in.Close(ctx))
	// Output:
	// a has spent 1100
	// a has spent 1150
}

// A sink gets the total of all accounts, once per epoch.
func ExampleResult() {
	type payment struct {
		Account string
		Cents   int64
	}
	total := sheaf.NewResult("total",
		func(sum *int64, _ string, balance *int64) { *sum += *balance }, // over the keys of a vnode
		func(sum *int64, part int64) { *sum += part })                   // over all vnodes
	accounts := sheaf.App[string, payment, int64]{
		Name:   "accounts",
		KeyOf:  func(p payment) string { return p.Account },
		Update: func(_ *sheaf.Turn, balance *int64, p payment) error { *balance += p.Cents; return nil },
		Outputs: []sheaf.Outlet{total.To(sheaf.SinkFunc[int64](func(_ context.Context, m sheaf.Messages[int64]) error {
			fmt.Println("epoch", m.Last().Epoch, "has", m.All[0].Value, "cents")
			return nil
		}))},
	}
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{Epoch: time.Hour}, accounts)
	must(err)
	shop, err := in.Producer(ctx, "shop")
	must(err)
	_, err = shop.Send(ctx, payment{"ann", 800})
	must(err)
	must(shop.Flush(ctx))
	_, err = shop.Send(ctx, payment{"bob", 300})
	must(err)
	must(in.Close(ctx))
	// Output:
	// epoch 1 has 800 cents
	// epoch 2 has 1100 cents
}

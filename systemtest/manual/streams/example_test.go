//go:build slow

package streams_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/view"
	"github.com/sheaf-go/sheaf/window"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func clicks() sheaf.App[string, string, int] {
	return sheaf.App[string, string, int]{
		Name:   "clicks",
		KeyOf:  func(page string) string { return page },
		Update: func(_ *sheaf.Turn, n *int, _ string) error { *n++; return nil },
	}
}

func Example_errorUndoesItsTurn() {
	ctx := context.Background()
	app := clicks()
	app.Update = func(_ *sheaf.Turn, n *int, _ string) error {
		*n++ // the error takes this back
		if *n > 1 {
			return errors.New("only one click is allowed")
		}
		return nil
	}
	in, err := sheaf.Open(ctx, sheaf.Config{}, app)
	must(err)
	for range 2 {
		_, err = sheaf.Ask[sheaf.Ignored](ctx, in, "home")
		fmt.Println("rejected:", err != nil)
	}
	fmt.Println(in.Get(ctx, "home"))
	must(in.Close(ctx))
	// Output:
	// rejected: false
	// rejected: true
	// 1 true <nil>
}

func Example_send() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, string, int]{
		Name:  "clicks",
		Sends: true,
		KeyOf: func(page string) string { return page },
		Update: func(t *sheaf.Turn, n *int, page string) error {
			*n++
			if *n == 1 && page != "distinct" {
				sheaf.Send(t, "distinct")
			}
			return nil
		},
	})
	must(err)
	web, err := in.Producer(ctx, "web")
	must(err)
	_, err = web.SendBatch(ctx, []string{"home", "shop", "home"})
	must(err)
	must(web.Flush(ctx))
	must(in.Settle(ctx)) // waits for the events that keys have sent
	fmt.Println(in.Get(ctx, "distinct"))
	must(in.Close(ctx))
	// Output: 2 true <nil>
}

func Example_view() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, clicks())
	must(err)
	pages, err := view.Of(ctx, in, nil)
	must(err)
	_, err = sheaf.Ask[sheaf.Ignored](ctx, in, "home")
	must(err)
	must(pages.Sync(ctx)) // waits until the view has the click
	fmt.Println(pages.Get("home"))
	fmt.Println(pages.Get("shop"))
	must(in.Close(ctx))
	// Output:
	// 1 true
	// 0 false
}

func Example_feed() {
	ctx := context.Background()
	seen := sheaf.NewOutput[string]("seen")
	pages := clicks()
	pages.Outputs = []sheaf.Outlet{seen.ToFeed()}
	pages.Update = func(t *sheaf.Turn, n *int, page string) error {
		*n++
		if *n == 1 {
			seen.Emit(t, page)
		}
		return nil
	}
	first, err := sheaf.Open(ctx, sheaf.Config{}, pages)
	must(err)

	letters := clicks()
	letters.Name = "letters"
	letters.KeyOf = func(page string) string { return page[:1] }
	second, err := sheaf.Open(ctx, sheaf.Config{}, letters)
	must(err)
	_, err = second.Follow(ctx, "pages", seen.From(first))
	must(err)

	for _, page := range []string{"home", "help", "home"} {
		_, err = sheaf.Ask[sheaf.Ignored](ctx, first, page)
		must(err)
	}
	must(second.Settle(ctx))
	fmt.Println(second.Get(ctx, "h"))
	must(second.Close(ctx))
	must(first.Close(ctx))
	// Output: 2 true <nil>
}

func Example_turnTimeout() {
	ctx := context.Background()
	stuck := make(chan struct{})
	defer close(stuck)
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, string, int]{
		Name:        "clicks",
		TurnTimeout: 100 * time.Millisecond, // choose seconds in production
		KeyOf:       func(page string) string { return page },
		Update:      func(*sheaf.Turn, *int, string) error { <-stuck; return nil },
	})
	must(err)
	_, err = sheaf.Ask[sheaf.Ignored](ctx, in, "home")
	fmt.Println("timed out:", errors.Is(err, sheaf.ErrTurnTimeout))
	must(in.Close(ctx))
	// Output: timed out: true
}

func Example_window() {
	ctx := context.Background()
	counts := sheaf.NewOutput[string]("counts")
	show := sheaf.SinkFunc[string](func(_ context.Context, m sheaf.Messages[string]) error {
		for _, message := range m.All {
			fmt.Println(message.Value)
		}
		return nil
	})
	hourly := window.Aggregate[string, int, int]{
		Windows: window.Tumbling(time.Hour),
		Add:     func(n *int, _ int) { *n++ },
		Close: func(t *sheaf.Turn, page string, hour window.Span, n int) {
			counts.Emit(t, fmt.Sprintf("%s at %d:00: %d", page, hour.Start.UTC().Hour(), n))
		},
	}
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, int, window.Open[int]]{
		Name:    "hourly",
		KeyOf:   func(int) string { return "home" },
		TimeOf:  func(minute int) time.Time { return time.Date(2025, 1, 1, 10, minute, 0, 0, time.UTC) },
		Update:  hourly.Update,
		Wake:    hourly.Wake,
		Outputs: []sheaf.Outlet{counts.To(show)},
	})
	must(err)
	web, err := in.Resumable(ctx, "web")
	must(err)
	must(web.SendBatch(ctx, 1, []int{5, 20, 70})) // 10:05, 10:20 and 11:10
	must(web.Finish(ctx))
	must(in.Close(ctx))
	// Output:
	// home at 10:00: 2
	// home at 11:00: 1
}

func Example_savepoint() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, clicks())
	must(err)
	_, err = sheaf.Ask[sheaf.Ignored](ctx, in, "home")
	must(err)
	monday, err := in.Pin(ctx, "monday")
	must(err)
	_, err = sheaf.Ask[sheaf.Ignored](ctx, in, "home") // the savepoint does not have this click
	must(err)

	then := in.At(ctx, monday)
	for page, n := range then.All() {
		fmt.Println(page, n)
	}
	must(then.Err())
	must(in.Unpin(ctx, "monday"))
	must(in.Close(ctx))
	// Output: home 1
}

func Example_index() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, clicks())
	must(err)
	for _, url := range []string{"help", "home", "shop", "home", "shop", "home"} {
		_, err = sheaf.Ask[sheaf.Ignored](ctx, in, url)
		must(err)
	}
	all, err := view.Of(ctx, in, nil)
	must(err)
	must(all.Sync(ctx))
	popular := view.NewIndex(all, func(_ string, n int) (group string, rank int, listed bool) {
		return "site", -n, true // the lowest rank comes first
	})
	first, err := popular.Page("site", "", 2)
	must(err)
	second, err := popular.Page("site", first.Next, 2)
	must(err)
	fmt.Println(first.Rows, second.Rows)
	must(in.Close(ctx))
	// Output: [{home 3} {shop 2}] [{help 1}]
}

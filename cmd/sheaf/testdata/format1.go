// This program wrote format1.zip. Built in a checkout of commit 9f817fb, it takes the directory of the store.
//
// Events are keys, which are counted; "-K" deletes K. Event n of a log is eventAt(n). The program pins the state after 300 events of the source
// as "early", reads 1,000 of them, and sends 40 by a resumable producer and "plain" by a plain one. Then it exits without closing.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

func eventAt(n int) string {
	if n%17 == 0 {
		return fmt.Sprint("-k", n%40)
	}
	return fmt.Sprint("k", n%40)
}

// log gives as many events as it is told to.
type log chan string

func (l log) Open(context.Context, uint64) (sheaf.Reader[string], error) { return l, nil }
func (l log) Close() error                                               { return nil }

func (l log) Read(ctx context.Context, into []string) (int, error) {
	select {
	case into[0] = <-l:
		return 1, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func main() {
	ctx, state, source := context.Background(), backend.Local(os.Args[1]), make(log)
	state.VnodeCapacity = 16
	in := must(sheaf.Open(ctx, sheaf.Config{State: state, Epoch: time.Hour, Retain: 2}, sheaf.App[string, string, int64, int64]{
		Name: "counter", KeyOf: func(e string) string { return strings.TrimPrefix(e, "-") },
		Update: func(t *sheaf.Turn, n *int64, e string) error {
			if *n++; e[0] == '-' {
				t.Delete()
			}
			return nil
		},
		Fold: func(sum *int64, _ string, n *int64) { *sum += *n }, Merge: func(sum *int64, part int64) { *sum += part },
	}))
	must(in.Attach(ctx, "log", source))
	for n := 1; n <= 1000; n++ {
		if source <- eventAt(n); n%25 == 0 {
			<-time.After(50 * time.Millisecond)
			must(0, in.Flush(ctx))
		}
		if n == 300 {
			must(in.Pin(ctx, "early"))
		}
	}
	pushed := must(in.Resumable(ctx, "pushed"))
	for n := 1; n <= 40; n++ {
		must(0, pushed.Send(ctx, uint64(n), eventAt(n)))
	}
	must(0, pushed.Flush(ctx))
	must(must(in.Producer(ctx, "p")).Send(ctx, "plain"))
	must(in.Pin(ctx, "last"))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

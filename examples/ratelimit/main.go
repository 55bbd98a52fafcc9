// Command ratelimit lets each client make three requests at once, and one more per second. It answers in microseconds, and in a cluster
// all members share the limits.
//
//	go run ./ratelimit
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/sheaf-go/sheaf"
)

const (
	burst = 3           // requests that a client may make at once
	every = time.Second // after this time it may make one more
)

// request carries its time, so that a replay after a crash decides as the first run did.
type request struct {
	Client string
	At     time.Time
}

// allow keeps for each client when all its requests are paid for, if each costs the time every.
func allow(t *sheaf.Turn, paid *time.Time, r request) error {
	if paid.Before(r.At) {
		*paid = r.At
	}
	allowed := paid.Sub(r.At) <= (burst-1)*every
	if allowed {
		*paid = paid.Add(every)
	}
	t.WakeAt(*paid) // then the client is as good as a new one, and can be forgotten
	sheaf.Answer(t, allowed)
	return nil
}

func main() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, request, time.Time]{
		Name:   "limits",
		KeyOf:  func(r request) string { return r.Client },
		Update: allow,
		Wake:   func(t *sheaf.Turn, _ string, _ *time.Time) error { t.Delete(); return nil },
	})
	must(err)
	entrance, err := in.Producer(ctx, "door")
	must(err)
	begin := time.Now()
	for _, second := range []int{0, 0, 0, 0, 1, 1, 9} {
		// AskNow does not wait until the answer is durable: a crash may forget the last requests.
		allowed, err := sheaf.AskNow[bool](ctx, entrance, request{"ann", begin.Add(time.Duration(second) * time.Second)})
		must(err)
		fmt.Printf("second %d: %v\n", second, allowed)
	}
	must(in.Close(ctx))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

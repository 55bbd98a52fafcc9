// Command tally is the service that TestDeploysLoseNoAnswer deploys. The last release compiles it too.
//
// POST /{key}/{n} raises the count of a key from n-1 to n, and returns the count. So a caller may repeat
// a request, and a reply below n shows that an earlier answer was lost.
package main

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"strconv"

	"github.com/sheaf-go/sheaf"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/service"
)

type (
	raise struct {
		Key string
		To  int
	}
	tally struct{ Count int }
)

func main() {
	isUnfit := flag.Bool("unfit", false, "be a release that has lost a field of the states, and so is refused")
	flag.Parse()
	if *isUnfit {
		serve(func(*struct{ Other string }, raise) int { return 0 })
		return
	}
	serve(func(t *tally, r raise) int {
		if r.To == t.Count+1 {
			t.Count = r.To
		}
		return t.Count
	})
}

func serve[S any](apply func(*S, raise) int) {
	app := sheaf.App[string, raise, S]{
		Name:  "tally",
		KeyOf: func(r raise) string { return r.Key },
		Update: func(turn *sheaf.Turn, state *S, r raise) error {
			sheaf.Answer(turn, apply(state, r))
			return nil
		},
	}
	service.Main(app, sheaf.Config{}, monitor.Options{}, routes[S])
}

func routes[S any](_ context.Context, in *sheaf.Instance[string, raise, S]) (http.Handler, error) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{key}/{n}", func(w http.ResponseWriter, r *http.Request) {
		to, err := strconv.Atoi(r.PathValue("n"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		count, err := sheaf.Ask[int](r.Context(), in, raise{Key: r.PathValue("key"), To: to})
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprint(w, count)
	})
	return mux, nil
}

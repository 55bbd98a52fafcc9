package monitor_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net/http"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/monitor"
)

func Example() {
	cfg := sheaf.Config{}
	cfg.Log = sheaf.Slog(slog.Default())
	in, err := sheaf.Open(context.Background(), cfg, sheaf.App[string, string, int64]{
		Name: "words", KeyOf: func(word string) string { return word }, Update: func(_ *sheaf.Turn, n *int64, _ string) error { *n++; return nil },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer in.Close(context.Background())

	mux := http.NewServeMux()
	mux.Handle("/sheaf/", monitor.Handler(in, monitor.Options{}))

	fmt.Print(ask(mux, http.MethodGet, "/sheaf/readyz").Body)
	// Output: ok
}

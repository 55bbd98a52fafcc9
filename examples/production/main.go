// Command production counts votes over HTTP, with all that a service needs around Sheaf:
// a configuration file, logs, probes, metrics, backups and a clean shutdown.
package main

import (
	"context"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/service"
)

func votes() sheaf.App[string, string, int] {
	return sheaf.App[string, string, int]{
		Name:  "votes",
		KeyOf: func(name string) string { return name },
		Update: func(t *sheaf.Turn, count *int, _ string) error {
			*count++
			sheaf.Answer(t, *count)
			return nil
		},
	}
}

func main() {
	readFlags()
	service.Main(votes(), sheaf.Config{PinEvery: time.Hour}, monitor.Options{}, routes)
}

func routes(ctx context.Context, in *sheaf.Instance[string, string, int]) (http.Handler, error) {
	mux := http.NewServeMux()
	mux.Handle("POST /votes", web.Questions[int](in, web.Config[string]{}))
	return mux, startBackups(ctx)
}

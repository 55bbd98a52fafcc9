// Teller is a service that moves money between accounts in transactions. Its release 2 migrates the accounts and the
// steps from euros to cents.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os/signal"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
)

var release string // set by the linker

func main() {
	file := flag.String("config", "teller.toml", "the configuration")
	listen := flag.String("listen", "127.0.0.1:8080", "the address for HTTP")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	state, err := backend.Load(*file)
	must(err)
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, newApp())
	must(err)
	go func() { must(http.ListenAndServe(*listen, routes(in))) }()
	select {
	case <-ctx.Done():
	case <-in.Done():
	}
	grace, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	must(in.Close(grace))
}

func routes(in *entity.Instance[kinds]) http.Handler {
	var defaults web.Config[entity.Event]
	mux := http.NewServeMux()
	mux.Handle("POST /tellers/{id}/transfer", web.Tell[transfer](in, defaults))
	mux.Handle("POST /tellers/{id}/audit", web.Ask[audit](in, defaults))
	mux.Handle("POST /accounts/{id}/open", web.Tell[open](in, defaults))
	mux.HandleFunc("GET /problems", func(w http.ResponseWriter, _ *http.Request) {
		for _, problem := range in.Status().Problems {
			fmt.Fprintln(w, problem)
		}
	})
	return mux
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Shop is a service that uses only Sheaf's public API. With the build tag v2 it is its next release,
// which adds fields, commands, a kind, a timer and a step of a saga.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
	"github.com/sheaf-go/sheaf/saga"
)

func main() {
	file := flag.String("config", "shop.toml", "the configuration")
	listen := flag.String("listen", "127.0.0.1:8080", "the address for HTTP")
	check := flag.Bool("check", false, "only say how this release can be deployed")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	state, err := backend.Load(*file)
	must(err)
	cfg := sheaf.Config{State: state}

	if *check {
		verdict, err := sheaf.Check(ctx, cfg, newShop())
		must(err)
		must(verdict.Refusal)
		fmt.Println(verdict)
		return
	}

	in, err := sheaf.Open(ctx, cfg, newShop())
	must(err)
	go func() { must(http.ListenAndServe(*listen, routes(in))) }()
	select {
	case <-ctx.Done():
	case <-in.Done():
	}
	grace, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := in.Close(grace); !isOnlyUnknownWork(err) {
		must(err)
	}
}

// isOnlyUnknownWork reports whether Close says nothing but that a command of the next release waits for its return.
func isOnlyUnknownWork(err error) bool {
	kept, isKept := errors.AsType[*sheaf.RejectedError](err)
	return isKept && err.Error() == kept.Error() && strings.Contains(kept.Error(), entity.ErrUnknownCommand.Error())
}

func routes(in *entity.Instance[kinds]) http.Handler {
	var defaults web.Config[entity.Event]
	mux := http.NewServeMux()
	mux.Handle("POST /customers/{id}/top-up", web.Ask[topUp](in, defaults))
	mux.Handle("POST /orders/{id}", web.Tell[saga.Start[Order]](in, defaults))
	mux.Handle("POST /orders/{id}/signal", web.Tell[saga.Signal[Order]](in, defaults))
	mux.Handle("POST /orders/{id}/cancel", web.Tell[saga.Cancel[Order]](in, defaults))
	mux.Handle("GET /customers/{id}", get[Customer](in))
	mux.Handle("GET /orders/{id}", get[Order](in))
	mux.HandleFunc("GET /problems", func(w http.ResponseWriter, _ *http.Request) {
		for _, problem := range in.Status().Problems {
			fmt.Fprintln(w, problem)
		}
	})
	addRoutes(mux, in)
	return mux
}

// get serves the state of an entity, which is zero if there is none.
func get[S any](in *entity.Instance[kinds]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		state, err := entity.Get[S](r.Context(), in, r.PathValue("id"))
		if err != nil && !errors.Is(err, entity.ErrNotFound) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(state) // it fails only if the client has left
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Payments is a service whose orders wait for the webhooks of a bank, which is at the URL in the
// variable BANK. Its release 2 migrates the commands that wait.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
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
	file := flag.String("config", "payments.toml", "the configuration")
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
	mux.Handle("POST /orders/{id}/pay", web.Ask[pay](in, defaults))
	mux.Handle("POST /orders/{id}/webhook", web.Tell[webhook](in, defaults))
	mux.HandleFunc("GET /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		s, _, err := in.Get(r.Context(), entity.Key[Order](r.PathValue("id")))
		if err != nil || s.Of.Order == nil {
			http.Error(w, fmt.Sprint("no order: ", err), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, "%s, pending: %t", s.Of.Order.Status, s.Pending.Len() > 0)
	})
	mux.HandleFunc("GET /problems", func(w http.ResponseWriter, _ *http.Request) {
		for _, problem := range in.Status().Problems {
			fmt.Fprintln(w, problem)
		}
	})
	return mux
}

func callBank(ctx context.Context, callID string, e entry) (bool, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("BANK")+"/"+e.Order+"/"+e.Text, nil)
	if err != nil {
		return false, err
	}
	r.Header.Set("Idempotency-Key", callID)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return false, errors.New(response.Status)
	}
	return true, nil
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Command http takes payments over HTTP, each once, and reports them to a webhook. It is its own client, unless it gets an address to serve.
//
//	go run ./http
//	go run ./http -listen 127.0.0.1:8080
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
)

type payment struct {
	Account string `json:"account"`
	Cents   int    `json:"cents"`
}

func main() {
	listen := flag.String("listen", "", "address to serve")
	flag.Parse()
	ctx := context.Background()
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { fmt.Println("webhook:", text(r.Body)) }))
	hook, err := web.NewWebhook(receiver.URL, web.WebhookConfig[payment]{})
	must(err)
	booked := sheaf.NewOutput[payment]("booked")
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, payment, int]{ // with a State, balances and answers survive a restart
		Name: "accounts", KeyOf: func(p payment) string { return p.Account }, Outputs: []sheaf.Outlet{booked.To(hook)},
		Update: func(t *sheaf.Turn, balance *int, p payment) error {
			if *balance+p.Cents < 0 {
				return errors.New("the balance is too low")
			}
			*balance += p.Cents
			booked.Emit(t, p)
			sheaf.Answer(t, *balance)
			return nil
		},
	})
	must(err)
	mux := http.NewServeMux()
	mux.Handle("POST /payments", web.Questions[int](in, web.Config[payment]{}))
	if *listen != "" {
		fmt.Printf("serving POST http://%s/payments\n", *listen)
		must((&http.Server{Addr: *listen, Handler: mux, ReadTimeout: time.Minute}).ListenAndServe())
	}
	url := httptest.NewServer(mux).URL + "/payments"
	pay(ctx, url, "a", `{"account": "ann", "cents": 500}`)
	pay(ctx, url, "b", `{"account": "ann", "cents": -300}`)
	pay(ctx, url, "b", `{"account": "ann", "cents": -300}`) // the client has not heard the response
	pay(ctx, url, "c", `{"account": "ann", "cents": -300}`)
	must(in.Close(ctx))
}

func pay(ctx context.Context, url, key, body string) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	must(err)
	req.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}}
	resp, err := http.DefaultClient.Do(req)
	must(err)
	defer resp.Body.Close()
	fmt.Printf("request %s: %s\n", key, text(resp.Body))
}

func text(r io.Reader) string {
	all, err := io.ReadAll(r)
	must(err)
	return strings.TrimSpace(string(all))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

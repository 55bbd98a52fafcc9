package web_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
)

func ExampleServe() {
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	ctx := context.Background()
	votes := sheaf.App[string, string, int]{
		Name:  "votes",
		KeyOf: func(name string) string { return name },
		Update: func(_ *sheaf.Turn, count *int, _ string) error {
			*count++
			return nil
		},
	}
	in, err := sheaf.Open(ctx, sheaf.Config{}, votes)
	must(err)
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	must(err)
	server := &http.Server{Handler: web.Events(in, web.Config[string]{}), ReadHeaderTimeout: 10 * time.Second}

	// A real program takes this context from signal.NotifyContext.
	running, stop := context.WithTimeout(ctx, 10*time.Millisecond)
	defer stop()
	must(web.Serve(running, server, listener, time.Second))
	must(in.Close(ctx))
	fmt.Println("closed")
	// Output: closed
}

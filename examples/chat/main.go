// Command chat serves chat rooms to browsers. Each room is an entity with a log of messages: see room.go.
//
//	go run ./chat
//
// Open the page in two tabs, kill the program while you write, and start it again. Both tabs show each
// message once, and in the same order.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
)

func main() {
	address := flag.String("listen", "127.0.0.1:8080", "address of the page")
	dir := flag.String("state", filepath.Join(os.TempDir(), "sheaf-chat"), "folder of the rooms")
	flag.Parse()
	if err := run(*address, *dir); err != nil {
		log.Fatal(err)
	}
}

func run(address, dir string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Disk(dir)}, newApp())
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	go func() {
		<-in.Done() // for example, another process has taken the store over
		stop()
	}()

	fmt.Printf("open http://%s/\n", listener.Addr())
	server := &http.Server{Handler: routes(in), ReadHeaderTimeout: time.Minute}
	err = web.Serve(ctx, server, listener, 5*time.Second)

	closing, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	return errors.Join(err, in.Close(closing))
}

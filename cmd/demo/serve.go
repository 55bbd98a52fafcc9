package main

import (
	"context"
	"net"
	"net/http"
	"time"
)

// serve answers HTTP at an address until stop is called. The function handler gets the address that was bound.
func serve(ctx context.Context, address string, handler func(bound string) http.Handler) (stop func(), err error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	server, done := &http.Server{Handler: handler(listener.Addr().String()), ReadHeaderTimeout: 10 * time.Second}, make(chan struct{})
	go func() {
		defer close(done)
		_ = server.Serve(listener) // it ends with Close
	}()
	return func() {
		_ = server.Close() // nothing was to be written
		<-done
	}, nil
}

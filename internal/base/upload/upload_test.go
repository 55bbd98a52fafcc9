package upload_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/upload"
)

// pipeListener has one connection, in virtual time.
type pipeListener struct {
	net.Listener
	conns chan net.Conn
	close func()
}

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, isOpen := <-l.conns; isOpen {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	l.close()
	return nil
}

func TestOnlyAStallOrTheServersOwnLimitEndsAnUpload(t *testing.T) {
	for name, c := range map[string]struct {
		sent        int // of ten bytes, one in each 20 s
		readTimeout time.Duration
		isUnread    bool
		want        string
	}{
		"slow":         {sent: 10, want: "200 after 3m20s"},
		"stalled":      {sent: 3, want: "400 after 1m30s"},
		"read timeout": {sent: 2, readTimeout: 50 * time.Second, want: "400 after 50s"},
		"unread":       {isUnread: true, want: "200 after 30s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				handler := func(w http.ResponseWriter, r *http.Request) {
					body := upload.Watch(w, r.Body, upload.Patience)
					defer body.Leave()
					if c.isUnread {
						return
					}
					if _, err := io.ReadAll(body); err != nil {
						w.WriteHeader(http.StatusBadRequest)
					}
				}
				server := &http.Server{Handler: http.HandlerFunc(handler), ReadTimeout: c.readTimeout}
				client, own := net.Pipe()
				conns := make(chan net.Conn, 1)
				conns <- own
				go func() { _ = server.Serve(pipeListener{conns: conns, close: sync.OnceFunc(func() { close(conns) })}) }()

				began := time.Now()
				fmt.Fprint(client, "POST / HTTP/1.1\r\nHost: shop\r\nContent-Length: 10\r\n\r\n")
				for range c.sent {
					<-time.After(20 * time.Second)
					fmt.Fprint(client, "x")
				}
				line, _ := bufio.NewReader(client).ReadString('\n')
				if got := fmt.Sprint(strings.Fields(line + " - -")[1], " after ", time.Since(began)); got != c.want {
					t.Errorf("got %s, want %s", got, c.want)
				}
				_ = client.Close()
				_ = server.Close()
				<-time.After(time.Second) // the server lingers before it closes a connection
			})
		})
	}
}

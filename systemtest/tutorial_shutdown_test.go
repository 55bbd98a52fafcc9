//go:build slow && unix

package systemtest_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// TestTutorialsServiceShutsDownUnderLoad stops the program of the page twenty times, while clients add to
// a stock, a client waits for a slow payment, and a browser watches the teas.
func TestTutorialsServiceShutsDownUnderLoad(t *testing.T) {
	slowtest.Mark(t, "builds a program, and stops it twenty times")
	t.Parallel()
	const shutdowns, writers = 20, 8
	r := newReader(t)
	for _, b := range blocks(t, "docs/start/tutorial-service.md", "go") {
		r.follow(b)
	}
	play := func(lines ...string) { r.follow(block{"console", lines}) }
	// With this grace, a stop waits only one second for the slow payment.
	start := []string{"$ SHEAF_GRACE=6s SHEAF_HTTP=127.0.0.1:8080 ./shop", "…", "open http://127.0.0.1:8080/"}
	play("# server", "$ go mod init shop", "…", "$ go work init . ../sheaf", "$ go build")
	play(start...)
	shop := &shopClient{t: t, url: "http://" + r.own.Replace("127.0.0.1:8080")}
	shop.insist("/stock/tea", "", `{"By": 100}`)
	const slowOrder = `{"Items": ["tea"], "Card": "slow"}`

	load, endLoad := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer endLoad()
	var added [writers]int
	for i := range writers {
		clients.Go(func() {
			for ; load.Err() == nil; added[i]++ {
				shop.insist(fmt.Sprint("/stock/", i), fmt.Sprint(added[i]), `{"By": 1}`)
			}
		})
	}

	for order := range shutdowns {
		// The order's request is sent first, so the server has it long before the signal.
		waited := make(chan string, 1)
		go func() { waited <- shop.try(fmt.Sprint("/orders/", order), fmt.Sprint("order-", order), slowOrder) }()
		watch := shop.open("/stock/tea/live", "", "")
		if watch == nil {
			t.Fatal("the watch has no response")
		}
		for goal := shop.answered.Load() + 200; shop.answered.Load() < goal && !t.Failed(); {
			<-time.After(5 * time.Millisecond)
		}

		server := r.terminals["server"]
		delete(r.terminals, "server")
		_ = server.cmd.Process.Signal(syscall.SIGTERM)
		printed, _ := io.ReadAll(server.screen)
		if err := server.cmd.Wait(); err != nil {
			endLoad()
			shop.gone.Store(true)
			t.Fatalf("the service has ended with %v:\n%s", err, printed)
		}
		if got := <-waited; !strings.HasPrefix(got, "503 retry after 1") {
			t.Errorf("the client that waits got %q", got)
		}
		if events, err := io.ReadAll(watch.Body); err != nil || !strings.Contains(string(events), "data: ") {
			t.Errorf("the watch has ended with %q, %v", events, err)
		}
		_ = watch.Body.Close()
		play(start...)
	}

	endLoad()
	clients.Wait()
	for i, n := range added {
		if got, want := shop.insist(fmt.Sprint("/stock/", i), "", ""), fmt.Sprintf(`200 {"Left":%d}`, n); got != want {
			t.Errorf("stock %d: got %s, want %s", i, got, want)
		}
	}
	for order := range shutdowns {
		got := shop.insist(fmt.Sprint("/orders/", order), fmt.Sprint("order-", order), slowOrder)
		if got != `200 "paid 900 cents"` {
			t.Errorf("order %d: got %s", order, got)
		}
	}
	if got, want := shop.insist("/stock/tea", "", ""), fmt.Sprintf(`200 {"Left":%d}`, 100-shutdowns); got != want {
		t.Errorf("the teas: got %s, want %s", got, want)
	}
	t.Logf("%d requests were answered, with %d retries", shop.answered.Load(), shop.retries.Load())
	play("^C")
}

// shopClient makes requests as the boss.
type shopClient struct {
	t                 *testing.T
	url               string
	answered, retries atomic.Int64
	gone              atomic.Bool // no further start follows
}

// open returns nil if there is no response. A request with a body is a POST.
func (c *shopClient) open(path, key, body string) *http.Response {
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == ""]
	request, _ := http.NewRequestWithContext(c.t.Context(), method, c.url+path, strings.NewReader(body))
	request.Header = http.Header{"Content-Type": {"application/json"}, "Cookie": {"session=p2Xw"}}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, _ := http.DefaultClient.Do(request)
	return response
}

// try returns the status and the body of a response; nothing without one.
func (c *shopClient) try(path, key, body string) string {
	response := c.open(path, key, body)
	if response == nil {
		return ""
	}
	defer response.Body.Close()
	if after := response.Header.Get("Retry-After"); after != "" {
		return fmt.Sprint(response.StatusCode, " retry after ", after)
	}
	text, _ := io.ReadAll(response.Body)
	return strings.TrimSpace(fmt.Sprint(response.StatusCode, " ", string(text)))
}

// insist repeats a request until it gets its answer, which must be a success.
func (c *shopClient) insist(path, key, body string) string {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline) && !c.gone.Load(); {
		got := c.try(path, key, body)
		if got == "" || strings.HasPrefix(got, "503 retry") {
			c.retries.Add(1)
			<-time.After(20 * time.Millisecond)
			continue
		}
		if !strings.HasPrefix(got, "20") {
			c.t.Errorf("%s: got %s", path, got)
		}
		c.answered.Add(1)
		return got
	}
	c.t.Errorf("%s has got no answer", path)
	return ""
}

//go:build cloud && slow && unix

package continuous_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// This file has what TestDeploysLoseNoAnswer deploys with: the hosts, their links, and the callers.

// stepTime is how long each step of a deploy may take.
const stepTime = 90 * time.Second

// await waits until a condition holds.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for began := time.Now(); !holds(); <-time.After(20 * time.Millisecond) {
		if t.Failed() {
			t.FailNow()
		}
		if time.Since(began) > stepTime {
			t.Fatalf("waited %v in vain until %s", stepTime, what)
		}
	}
}

// platform runs the hosts of one service.
type platform struct {
	*testing.T
	kind    storeKind
	place   string // the URL of the store or of its backup
	program string // of this release
	serving *tallyHost
	callers callers
}

// tallyMachine is where a host runs.
type tallyMachine struct {
	link   *serverLink
	config string
}

// tallyHost is a process of the program tally.
type tallyHost struct {
	*subprocess.Process
	machine *tallyMachine
	serves  atomic.Bool

	mu  sync.Mutex // guards log
	log strings.Builder
}

func (h *tallyHost) note(line string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.log.WriteString(line + "\n")
}

func (h *tallyHost) logged() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.log.String()
}

func (p *platform) start(program string, on *tallyMachine, environment ...string) *tallyHost {
	return p.launch(exec.CommandContext(p.Context(), program), on, environment...)
}

func (p *platform) startUnfit(on *tallyMachine) *tallyHost {
	return p.launch(exec.CommandContext(p.Context(), p.program, "-unfit"), on)
}

// launch starts a host. The callers use it from the moment at which it prints its address.
func (p *platform) launch(cmd *exec.Cmd, on *tallyMachine, environment ...string) *tallyHost {
	h := &tallyHost{machine: on}
	settings := []string{"SHEAF_CONFIG=" + on.config, "SHEAF_HTTP=127.0.0.1:0", "SHEAF_GRACE=60s"}
	cmd.Env = slices.Concat(os.Environ(), settings, environment)
	addresses := make(chan string, 1)
	cmd.Stdout = proctest.Lines(func(line string) {
		if address, is := strings.CutPrefix(line, "open "); is {
			addresses <- address // it prints only one
		}
	})
	h.Process = proctest.Follow(p, cmd, h.note)
	go func() {
		select {
		case address := <-addresses:
			defer p.callers.use(address)()
			h.serves.Store(true)
			<-h.Done
		case <-h.Done:
		}
	}()
	p.Cleanup(func() {
		if p.Failed() {
			p.Logf("the log of process %d:\n%s", cmd.Process.Pid, h.logged())
		}
	})
	return h
}

func (p *platform) awaitService(h *tallyHost) {
	p.Helper()
	await(p.T, "the new host serves", func() bool { return h.serves.Load() || h.HasEnded() })
	if h.HasEnded() {
		p.Fatalf("the new host has ended: %v", h.Err())
	}
}

// awaitTurnedAway waits until a new host calls for the second time, and so has heard that the old one lives.
// That must go on answering.
func (p *platform) awaitTurnedAway(h *tallyHost) {
	p.Helper()
	await(p.T, "the new host calls again", func() bool { return h.machine.link.calls.Load() > 1 || h.HasEnded() })
	p.callers.awaitReplies(p.T)
	if h.serves.Load() || h.HasEnded() {
		p.Fatal("the new host has not waited for the old one")
	}
}

// stopSomehow sends SIGTERM, and waits for the end of the host.
func (p *platform) stopSomehow(h *tallyHost) {
	p.Helper()
	h.Signal(syscall.SIGTERM)
	await(p.T, "the old host ends", h.HasEnded)
}

// stop is stopSomehow for a host whose Close must succeed, unless another has taken its bucket over.
func (p *platform) stop(h *tallyHost) {
	p.Helper()
	p.stopSomehow(h)
	isReplaced := p.kind == inBucket && h != p.serving
	if err := h.Err(); err != nil && !isReplaced {
		p.Fatalf("the old host has not closed: %v", err)
	}
}

func (p *platform) wantRefused(h *tallyHost) {
	p.Helper()
	await(p.T, "the unfit release ends", h.HasEnded)
	if h.Err() == nil || h.serves.Load() || !strings.Contains(h.logged(), "Count") {
		p.Fatalf("the release is not refused for the field that it lacks: %v", h.Err())
	}
}

// serverLink passes the requests of one machine on to the server.
type serverLink struct {
	proxy     http.Handler
	hangsTill atomic.Pointer[time.Time] // nil if it has never hung
	calls     atomic.Int32              // writes that ask whether the holder of the backup lives
	points    atomic.Int32              // that it has sent to the backup
}

// newLink returns a link, and the URL that reaches a place through it.
func newLink(t *testing.T, place string) (_ *serverLink, through string) {
	u, err := url.Parse(place)
	must(t, err)
	query := u.Query()
	server, err := url.Parse(query.Get("endpoint"))
	must(t, err)

	// The proxy keeps the header Host, which the signature of a request covers.
	proxy := httputil.NewSingleHostReverseProxy(server)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	link := &serverLink{proxy: proxy}
	listener := httptest.NewServer(link)
	t.Cleanup(listener.Close)

	query.Set("endpoint", listener.URL)
	u.RawQuery = query.Encode()
	return link, u.String()
}

func (l *serverLink) hang(lasts time.Duration) {
	end := time.Now().Add(lasts)
	l.hangsTill.Store(&end)
}

// ServeHTTP implements [http.Handler].
func (l *serverLink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if end := l.hangsTill.Load(); end != nil {
		<-time.After(time.Until(*end))
	}
	l.proxy.ServeHTTP(w, r)

	switch path := r.URL.Path; {
	case r.Method != http.MethodPut:
	case strings.Contains(path, "/lease/"), strings.HasSuffix(path, "/roll"):
		l.calls.Add(1)
	case strings.Contains(path, "/point/"):
		l.points.Add(1)
	}
}

// callers each raise the count of a key of their own, through any host that listens.
type callers struct {
	counts  [4]atomic.Int64 // the highest that each has been answered
	stop    context.CancelFunc
	calling sync.WaitGroup

	mu          sync.Mutex // guards the fields below
	addresses   []string
	longestWait time.Duration // between two replies to one caller
}

func (c *callers) noteWait(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.longestWait = max(c.longestWait, d)
}

// takeLongestWait returns the longest wait since its last call.
func (c *callers) takeLongestWait() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	longest := c.longestWait
	c.longestWait = 0
	return longest
}

// use adds the address of a host, until the result is called.
func (c *callers) use(address string) (forget func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addresses = append(c.addresses, address)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.addresses = slices.DeleteFunc(c.addresses, func(a string) bool { return a == address })
	}
}

func (c *callers) anyAddress() (_ string, isThere bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.addresses) == 0 {
		return "", false
	}
	return c.addresses[rand.N(len(c.addresses))], true
}

func (c *callers) begin(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	c.stop = stop
	t.Cleanup(func() { c.end() })
	for key := range c.counts {
		c.calling.Go(func() { c.call(ctx, t, key) })
	}
}

// end returns the number of replies.
func (c *callers) end() (replies int64) {
	c.stop()
	c.calling.Wait()
	for key := range c.counts {
		replies += c.counts[key].Load()
	}
	return replies
}

// call repeats each request until it has a reply. The count can only be lower if an earlier one was lost.
func (c *callers) call(ctx context.Context, t *testing.T, key int) {
	for last := time.Now(); backoff.Pause(ctx, 20*time.Millisecond) == nil; {
		address, isThere := c.anyAddress()
		if !isThere {
			continue
		}
		want := c.counts[key].Load() + 1
		got, err := post(ctx, fmt.Sprint(address, key, "/", want))
		if err != nil {
			continue
		}
		if got != want {
			t.Errorf("answers are lost: key %d was at %d, and %s now has %d", key, want-1, address, got)
			return
		}
		c.counts[key].Store(got)
		c.noteWait(time.Since(last))
		last = time.Now()
	}
}

// post returns the number in the reply. An error of the service has none.
func post(ctx context.Context, address string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, http.NoBody)
	if err != nil {
		return 0, err
	}
	request.Close = true // a server that closes would wait for a connection that was never used
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(text), 10, 64)
}

// awaitReplies waits until each caller has got some more.
func (c *callers) awaitReplies(t *testing.T) {
	t.Helper()
	for key := range c.counts {
		before := c.counts[key].Load()
		await(t, "replies flow", func() bool { return c.counts[key].Load() >= before+3 })
	}
}

package relied

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// newBucket returns objects in memory that count their requests.
func newBucket(t *testing.T) *backendtest.Faults {
	return backendtest.NewFaults(backendtest.Open(t, backend.InProcess()).Objects(), 1)
}

// asStore returns a context for Open, in which some objects replace those of the store.
func asStore(t *testing.T, objects backend.Objects) context.Context {
	return storehook.With(t.Context(), func(backend.Objects) backend.Objects { return objects })
}

func written(j backendtest.Journal) int {
	return bytesOf(j, backendtest.Create) + bytesOf(j, backendtest.Put)
}

func bytesOf(j backendtest.Journal, op backendtest.Op) (bytes int) {
	for _, e := range j {
		if e.Op == op {
			bytes += e.Bytes
		}
	}
	return bytes
}

const inMemoryBucket = "mem://"

// farBucket returns a URL with which Sheaf acts as on S3. Its server gets only the probe of Open, and
// a hook takes all later requests.
func farBucket(t *testing.T) string {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	server := httptest.NewServer(&probed{objects: map[string][]byte{}})
	t.Cleanup(server.Close)
	return "s3://bucket/shop?region=us-east-1&use_path_style=true&endpoint=" + server.URL
}

// probed is as much of S3 as that probe needs.
type probed struct {
	mu      sync.Mutex
	objects map[string][]byte
}

func (p *probed) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close") // an idle connection would stop the virtual time
	body, _ := io.ReadAll(r.Body)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch data, exists := p.objects[r.URL.Path]; {
	case r.Method == http.MethodPut && exists:
		http.Error(w, "<Error><Code>PreconditionFailed</Code></Error>", http.StatusPreconditionFailed)
	case r.Method == http.MethodPut:
		p.objects[r.URL.Path] = body
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	default:
		_, _ = w.Write(data)
	}
}

// members is a dynamic cluster, whose bucket and network are in memory. Unlike that of sheaftest, it takes
// settings and several versions.
type members struct {
	t       *testing.T
	url     string
	cfg     sheaf.Config
	bucket  *backendtest.Faults
	network *nettest.Network
	roster  *nettest.Roster
	started int
}

func newMembers(t *testing.T, url string) *members {
	return &members{t: t, url: url, bucket: newBucket(t), network: nettest.New(1), roster: nettest.NewRoster()}
}

func (c *members) start(app application) *instance {
	c.started++
	cfg := c.cfg
	cfg.State = backend.ObjectStore(c.url, fmt.Sprint("n", c.started))
	cfg.State.Discovery = backend.DiscoveryDynamic
	cfg.State.Cluster.Listen = fmt.Sprint("127.0.0.1:", 21500+c.started)
	cfg.State.VnodeCapacity = 8
	cfg.Membership = c.roster.Membership(time.Millisecond)
	in := openWith(storehook.WithTransport(asStore(c.t, c.bucket), c.network.Open), c.t, cfg, app)
	pass(5 * time.Second)
	return in
}

// during returns the requests that the bucket gets while a function runs.
func during(bucket *backendtest.Faults, do func()) backendtest.Journal {
	before := len(bucket.Journal())
	do()
	return bucket.Journal()[before:]
}

type reading struct{}

func (reading) Apply(_ *entity.Turn, a *Account) error {
	a.Readings++
	return nil
}

func sensors() application { return newApp(entity.Applies[reading]()) }

// keepBusy changes an account each 50 ms, as a sensor does, until the function is called.
func keepBusy(t *testing.T, in *instance, id string) (stop func()) {
	p, err := in.Producer(t.Context(), "sensor "+id)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for work(ctx, 50*time.Millisecond) == nil {
			_, _ = p.Send(ctx, entity.Telling(id, reading{}))
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func TestGetOfABusyEntityShowsEachReplyOnAnyMember(t *testing.T) {
	url := farBucket(t)
	synctest.Test(t, func(t *testing.T) {
		c := newMembers(t, url)
		c.bucket.Add(backendtest.Rule{Delay: 30 * time.Millisecond})
		all := []*instance{c.start(sensors()), c.start(sensors()), c.start(sensors())}
		defer keepBusy(t, all[0], "ann")()
		for cents := 1; cents <= 9; cents++ {
			must(t, entity.Tell(t.Context(), all[cents%3], "ann", deposit{1}))
			want(t, "the cents", balance(t, all[cents/3%3], "ann"), cents)
		}
	})
}

// A hundred browsers each poll a busy entity once a second. A get costs a twelfth of a put.
func TestPollingOfABusyEntityCostsFewRequests(t *testing.T) {
	url := farBucket(t)
	synctest.Test(t, func(t *testing.T) {
		c := newMembers(t, url)
		c.bucket.Add(backendtest.Rule{Delay: 30 * time.Millisecond})
		all := []*instance{c.start(sensors()), c.start(sensors())}
		must(t, entity.Tell(t.Context(), all[0], "ann", deposit{1}))
		defer keepBusy(t, all[0], "ann")()

		requests := during(c.bucket, func() {
			var polls sync.WaitGroup
			for i := range 1000 {
				polls.Go(func() { _, _ = entity.Get[Account](t.Context(), all[i%2], "ann") })
				pass(10 * time.Millisecond)
			}
			polls.Wait()
		})
		wantAtMost(t, "the bill, in puts", requests.Puts()+requests.Count(backendtest.Get)/12, 2*39)
	})
}

// serveLargeEpochs lets clients add 1.6 MB of rows to each epoch for 20 s, and returns the requests.
func serveLargeEpochs(t *testing.T, c *members) backendtest.Journal {
	c.bucket.Add(backendtest.Rule{Delay: 300 * time.Millisecond})
	in := c.start(newApp(entity.Applies[replace]()))
	return during(c.bucket, func() {
		var clients sync.WaitGroup
		end := time.Now().Add(20 * time.Second)
		for i := range 16 {
			clients.Go(func() {
				for time.Now().Before(end) {
					if err := entity.Tell(t.Context(), in, fmt.Sprint(i), replace{100_000}); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		clients.Wait()
	})
}

// replace gives an order so many bytes that do not compress.
type replace struct{ Bytes int }

func (c replace) Apply(_ *entity.Turn, o *Order) error {
	o.Document = make([]byte, c.Bytes)
	_, err := rand.Read(o.Document)
	return err
}

func TestLargeEpochsKeepTheBill(t *testing.T) {
	slowtest.Costly(t)
	url := farBucket(t)
	bubble(t, "without a budget", func(t *testing.T) {
		wantAtMost(t, "the puts", serveLargeEpochs(t, newMembers(t, url)).Puts(), 2*47)
	})
	bubble(t, "with a budget", func(t *testing.T) {
		c := newMembers(t, url)
		c.cfg.RecordsPerSecond = 0.5
		wantAtMost(t, "the puts", serveLargeEpochs(t, c).Puts(), 39+10)
	})
}

// An operator pays for each object that stays, and each start lists them.
func TestDeploysLeaveFewObjectsInTheBucket(t *testing.T) {
	slowtest.Costly(t)
	url := farBucket(t)
	synctest.Test(t, func(t *testing.T) {
		bucket := newBucket(t)
		for deploy := range 10 {
			cfg := sheaf.Config{State: backend.ObjectStore(url, fmt.Sprint("n", deploy)), Retain: 2}
			cfg.State.VnodeCapacity = 4
			in := openWith(asStore(t, bucket), t, cfg, newApp(entity.Applies[replace]()))
			for _, bytes := range []int{5 << 20, 10, 10} {
				must(t, entity.Tell(t.Context(), in, "17", replace{bytes}))
			}
			pass(10 * time.Second)
			must(t, in.Close(t.Context()))
		}
		objects := 0
		must(t, bucket.List(t.Context(), "", func(string, int64) bool {
			objects++
			return true
		}))
		wantAtMost(t, "the objects", objects, 2*58)
	})
}

// No further event comes that could cause an epoch.
func TestLastEventReachesItsSinkAndItsTimerFires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sink sheaftest.Sink[string]
		app := newApp(entity.Applies[act](), bank(entity.CallLimits{}, decline))
		app.Outputs = append(app.Outputs, receipts.To(&sink))
		in := open(t, onDisk(t.TempDir()), app)
		p, err := in.Producer(t.Context(), "events")
		must(t, err)
		for i := 1; i <= 10; i++ {
			for _, by := range []string{"a message", "a timer"} {
				_, err := p.Send(t.Context(), entity.Telling("ann", act{by}))
				must(t, err)
			}
			pass(3*time.Second + 100*time.Millisecond) // so the events meet each phase of an epoch
			want(t, "the messages", len(sink.All()), i)
			want(t, "the timers", balance(t, in, "bob"), i)
		}
	})
}

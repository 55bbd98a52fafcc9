//go:build slow && unix

package workers_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/logtest"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
)

const (
	realJobs  = 24
	realSlots = 2
	jobTime   = 6 * time.Second // far more than Close gives a call without PerMember

	memberConfig  = "SHEAF_TEST_WORKER"         // makes the test's program a member
	memberVersion = "SHEAF_TEST_WORKER_VERSION" // makes it one of a rollout
)

func TestMain(m *testing.M) {
	config := os.Getenv(memberConfig)
	if config == "" {
		logtest.Expect("the store is empty: restoring its backup")
		os.Exit(m.Run())
	}
	run := serve
	if os.Getenv(memberVersion) != "" {
		run = serveRollout
	}
	if err := run(config); err != nil {
		log.Fatal(err)
	}
}

// serve runs a member until SIGTERM. SIGUSR1 submits the jobs, and SIGUSR2 checks their ends.
func serve(config string) error {
	ctx, signals := context.Background(), make(chan os.Signal, 3)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2)
	log.SetFlags(0)
	state, err := backend.Parse([]byte(config))
	if err != nil {
		return err
	}
	announced := func(ctx context.Context, id string, r render) (string, error) {
		log.Print("begins ", r.Job)
		return takes(jobTime)(ctx, id, r)
	}
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, newApp(announced, withCards(realSlots)))
	if err != nil {
		return err
	}

	log.Print("open")
	for {
		switch <-signals {
		case syscall.SIGUSR1:
			log.Print("submitted: ", submitAll(ctx, in, realJobs))
		case syscall.SIGUSR2:
			log.Print("ended: ", awaitAll(ctx, in, realJobs))
		default:
			return (&node{instance: in}).closeWithin(2 * time.Minute)
		}
	}
}

// plant is a cluster of processes on a folder. The first coordinates.
type plant struct {
	t       *testing.T
	dir     string
	gossip  []string
	members []*subprocess.Process

	mu   sync.Mutex       // guards said
	said map[string][]int // the members that have printed each line, in order
}

// startPlant returns three members whose slots are all taken.
func startPlant(t *testing.T) *plant {
	slowtest.Mark(t, "its jobs take real time")
	t.Parallel()
	p := &plant{t: t, dir: t.TempDir(), said: map[string][]int{}}
	for range 3 {
		p.add()
	}
	p.members[0].Signal(syscall.SIGUSR1)
	p.await("begins ", 3*realSlots)
	return p
}

func (p *plant) add(env ...string) {
	number := len(p.members)
	p.gossip = append(p.gossip, proctest.FreeAddress(p.t))
	state := backend.ObjectStore("file://"+p.dir, fmt.Sprint("n", number))
	state.Discovery = backend.DiscoveryDynamic
	state.VnodeCapacity = 16
	state.SeedPeers = p.gossip
	state.Cluster.Listen = proctest.FreeAddress(p.t)
	state.Cluster.Gossip.Listen = p.gossip[number]
	config, err := state.Encode()
	must(p.t, err)

	cmd := exec.CommandContext(p.t.Context(), os.Args[0])
	cmd.Env = slices.Concat(os.Environ(), env, []string{memberConfig + "=" + string(config)})
	p.members = append(p.members, proctest.Follow(p.t, cmd, func(line string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.said[line] = append(p.said[line], number)
	}))
	p.await("open", len(p.members))
}

// lines returns those with a prefix, and how often they were printed in all.
func (p *plant) lines(prefix string) (by map[string][]int, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	by = map[string][]int{}
	for line, members := range p.said {
		if strings.HasPrefix(line, prefix) {
			by[line] = slices.Clone(members)
			n += len(members)
		}
	}
	return by, n
}

func (p *plant) await(prefix string, times int) {
	p.t.Helper()
	for began := time.Now(); time.Since(began) < 2*time.Minute; pass(10 * time.Millisecond) {
		if _, n := p.lines(prefix); n >= times {
			return
		}
	}
	all, _ := p.lines("")
	p.t.Fatalf("want %q %d times, got %v", prefix, times, all)
}

// finish waits until each job has ended once, and returns their attempts.
func (p *plant) finish() (byJob map[string][]int, n int) {
	p.members[len(p.members)-1].Signal(syscall.SIGUSR2)
	p.await("ended: <nil>", 1)
	byJob, n = p.lines("begins ")
	p.t.Logf("%d attempts: %v", n, byJob)
	return byJob, n
}

func TestRealDeployRepeatsNoJob(t *testing.T) {
	p := startPlant(t)
	for old := range 3 {
		must(t, proctest.Terminate(p.members[old]))
		p.add()
	}
	_, attempts := p.finish()
	want(t, "attempts", attempts, realJobs)
}

func TestRealKillRepeatsOnlyTheJobsOfItsMember(t *testing.T) {
	p := startPlant(t)
	p.members[0].Kill()
	p.add()
	byJob, attempts := p.finish()
	want(t, "attempts", attempts, realJobs+realSlots)
	for job, members := range byJob {
		want(t, job+" again", len(members) > 1, members[0] == 0)
	}
}

//go:build slow && unix

package workers_test

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

var rolloutJob = flag.Duration("rollout.job", 0, "run the rollout of real processes, with jobs of this time")

const rolloutJobTime = "SHEAF_TEST_WORKER_JOB"

// serveRollout runs a member of some version until SIGTERM. Each SIGUSR1 submits one job.
func serveRollout(config string) error {
	ctx, signals := context.Background(), make(chan os.Signal, 3)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1)
	log.SetFlags(0)
	state, err := backend.Parse([]byte(config))
	if err != nil {
		return err
	}
	length, err := time.ParseDuration(os.Getenv(rolloutJobTime))
	if err != nil {
		return err
	}
	app := newApp(func(ctx context.Context, id string, r render) (string, error) {
		log.Print("begins ", r.Job)
		defer log.Print("returns ", r.Job)
		return takes(length)(ctx, id, r)
	}, lendingCards(100))
	if app.Version, err = strconv.Atoi(os.Getenv(memberVersion)); err != nil {
		return err
	}
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, app)
	if err != nil {
		return err
	}

	log.Print("open")
	for <-signals == syscall.SIGUSR1 {
		job := fmt.Sprint(time.Now().UnixNano())
		if err := entity.TellOnce(ctx, in, sheaf.Once{ID: job, Keep: time.Hour}, job, submit{Calls: 1}); err != nil {
			return err
		}
	}
	return (&node{instance: in}).closeWithin(3 * time.Minute)
}

// Both members of version 0 have jobs when they are replaced. So the second stays in charge while it closes, and
// only the new version has slots meanwhile.
func TestRealRolloutHoldsNoJobUp(t *testing.T) {
	if *rolloutJob == 0 {
		t.Skip("runs with -rollout.job")
	}
	t.Parallel()
	p := &plant{t: t, dir: t.TempDir(), said: map[string][]int{}}
	add := func(version string) { p.add(memberVersion+"="+version, rolloutJobTime+"="+rolloutJob.String()) }
	jobs, longest := 0, time.Duration(0)
	submitTo := func(member int) {
		began := time.Now()
		p.members[member].Signal(syscall.SIGUSR1)
		jobs++
		p.await("begins ", jobs)
		longest = max(longest, time.Since(began))
	}

	// replace submits a job every second, for as long as an old member closes.
	replace := func(old, through int) {
		for range 4 {
			submitTo(through)
		}
		closed := make(chan error, 1)
		go func() { closed <- proctest.Terminate(p.members[old]) }()
		for len(closed) == 0 {
			submitTo(through)
			pass(time.Second)
		}
		must(t, <-closed)
		add("1")
	}
	add("0")
	add("0")
	replace(0, 1)
	replace(1, 2)
	submitTo(3)
	p.await("returns ", jobs)

	byJob, attempts := p.lines("begins ")
	t.Logf("%d jobs of %v, %d attempts; the longest wait for a start: %v", jobs, *rolloutJob, attempts, longest)
	want(t, "jobs that have begun", len(byJob), jobs)
	want(t, "attempts", attempts, jobs)

	// A job that was held up would wait for the rest of another.
	want(t, "each job has begun in time", longest < 5*time.Second, true)
}

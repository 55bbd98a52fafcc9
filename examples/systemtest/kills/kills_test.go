package kills_test

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

var (
	input = flag.String("input", "../../../cmd/demo/sample.csv.zst", "rows of flights")
	kills = flag.Int("kills", 4, "number of kills")
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "watch" {
		if err := watch(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// One process, or one of three members, is killed again and again. In the end the database has the alerts and sessions of a plain loop, each
// once, in the order of its airport or route, and no two questions have had the same answer.
func TestMessagesSurviveKills(t *testing.T) {
	t.Run("one process", func(t *testing.T) {
		messagesSurviveKills(t, backend.Local(filepath.Join(t.TempDir(), "state")))
	})
	t.Run("three members", func(t *testing.T) {
		var gossip []string
		for range 3 {
			gossip = append(gossip, proctest.FreeAddress(t))
		}
		var all []backend.Config
		dir := t.TempDir()
		for i := range gossip {
			c := backend.ObjectStore("file://"+dir, fmt.Sprint("n", i))
			c.Discovery, c.SeedPeers = backend.DiscoveryDynamic, gossip
			c.Cluster.Listen, c.Cluster.Gossip.Listen = "127.0.0.1:0", gossip[i]
			all = append(all, c)
		}
		messagesSurviveKills(t, all...)
	})
}

func messagesSurviveKills(t *testing.T, configs ...backend.Config) {
	c := &campaign{
		t: t, dir: t.TempDir(), configs: configs, answers: map[int]bool{},
		running: make([]*subprocess.Process, len(configs)), ended: make([]bool, len(configs)),
	}
	total := 0
	want := map[string][]string{} // messages by key
	states, routes := map[string]*airport{}, map[string]*session{}
	r, err := rows{file: *input, n: 1}.Open(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	for flights, positions := make([]flight, 4096), make([]uint64, 4096); ; {
		n, err := r.Read(t.Context(), flights, positions)
		for _, f := range flights[:n] {
			if states[f.Airport] == nil {
				states[f.Airport] = &airport{}
			}
			if s := states[f.Airport]; s.add(f) {
				want[f.Airport] = append(want[f.Airport], fmt.Sprint(alert{f.Airport, s.Flights, s.Late}))
			}
			if routes[f.Route] == nil {
				routes[f.Route] = &session{}
			}
			if before := routes[f.Route].add(f); before.Flights > 0 {
				want[f.Route] = append(want[f.Route], fmt.Sprint(before))
			}
		}
		total += n
		if err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	for route, last := range routes {
		want[route] = append(want[route], fmt.Sprint(*last))
	}
	each := 700 * time.Millisecond * time.Duration(len(configs))
	c.rate = total / max(1, int((each*time.Duration(*kills+2)).Seconds()))
	for i := range configs {
		c.start(i)
	}
	for range *kills {
		<-time.After(each/2 + rand.N(each))
		i := rand.IntN(len(configs))
		c.running[i].Kill()
		c.start(i)
	}
	c.finish()
	c.check(want)
}

// campaign runs the processes.
type campaign struct {
	t       *testing.T
	dir     string
	rate    int
	configs []backend.Config
	running []*subprocess.Process

	mu      sync.Mutex // guards the fields below
	ended   []bool     // the process has sealed all rows
	answers map[int]bool
	highest int
}

func (c *campaign) database() string { return filepath.Join(c.dir, "messages.db") }

func (c *campaign) start(i int) {
	c.mu.Lock()
	c.ended[i] = false
	c.mu.Unlock()
	cmd := exec.Command(os.Args[0], "watch", "-config", proctest.ConfigFile(c.t, c.configs[i]),
		"-database", c.database(), "-file", *input, "-rate", strconv.Itoa(c.rate))
	cmd.Stdout = proctest.Lines(func(line string) { c.said(i, line) })
	c.running[i] = proctest.Start(c.t, cmd)
}

func (c *campaign) said(i int, line string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text, is := strings.CutPrefix(line, "answer "); is {
		n, err := strconv.Atoi(text)
		if err != nil || c.answers[n] {
			c.t.Errorf("two questions have the answer %s, %v", text, err)
		}
		c.answers[n] = true
		c.highest = max(c.highest, n)
	}
	c.ended[i] = c.ended[i] || line == "ended"
}

// finish waits until all rows are sealed, and ends the processes one by one.
func (c *campaign) finish() {
	for i := range c.running {
		for over, end := false, time.Now().Add(3*time.Minute); !over; <-time.After(20 * time.Millisecond) {
			failed := c.running[i].HasEnded() || time.Now().After(end)
			c.mu.Lock()
			over = c.ended[i]
			c.mu.Unlock()
			if !over && failed {
				c.t.Fatalf("member %d has not sealed all rows", i)
			}
		}
	}
	for _, p := range c.running {
		if err := proctest.Terminate(p); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *campaign) check(want map[string][]string) {
	db, err := openDatabase(c.t.Context(), c.database())
	if err != nil {
		c.t.Fatal(err)
	}
	found, err := db.QueryContext(c.t.Context(), "SELECT key, text FROM messages ORDER BY id")
	if err != nil {
		c.t.Fatal(err)
	}
	got, n := map[string][]string{}, 0
	for ; found.Next(); n++ {
		var key, text string
		if err := found.Scan(&key, &text); err != nil {
			c.t.Fatal(err)
		}
		got[key] = append(got[key], text)
	}
	if err := errors.Join(found.Err(), found.Close(), db.Close()); err != nil {
		c.t.Fatal(err)
	}
	wrong := 0
	for key := range want {
		if !slices.Equal(got[key], want[key]) {
			wrong++
		}
	}
	if wrong > 0 || len(got) != len(want) {
		c.t.Errorf("the messages of %d airports and routes of %d are wrong", wrong, len(want))
	}
	if c.highest < len(c.answers) {
		c.t.Errorf("%d questions were answered, and the highest answer is %d", len(c.answers), c.highest)
	}
	c.t.Logf("%d kills: %d messages of %d airports and routes, %d answers", *kills, n, len(got), len(c.answers))
}

var _ sheaf.Source[flight] = rows{}

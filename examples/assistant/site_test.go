package main

import (
	"fmt"
	"io"
	"log"
	"maps"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

const asVersion = "SHEAF_TEST_ASSISTANT_VERSION"

func TestMain(m *testing.M) {
	version, err := strconv.Atoi(os.Getenv(asVersion))
	if err != nil {
		m.Run()
	} else if err := run(version); err != nil {
		log.Fatal(err)
	}
}

// site is the processes of the program behind a load balancer.
type site struct {
	t       *testing.T
	url     string
	version int
	members map[string]*member
}

type member struct {
	address string
	flags   []string
	process *subprocess.Process
}

func startSite(t *testing.T, o *outside, names []string) *site {
	others := httptest.NewServer(o)
	t.Cleanup(others.Close)
	s := &site{t: t, version: 1, members: map[string]*member{}}
	dir, gossip := t.TempDir(), proctest.FreePorts(t, 3)
	for _, name := range names {
		m := &member{address: proctest.FreeAddress(t)}
		m.flags = []string{"-listen", m.address, "-url", others.URL, "-mail", others.URL + "/mail", "-state", dir}
		if len(names) > 1 {
			m.flags = append(m.flags, "-config", configOf(t, name, dir, gossip))
		}
		s.members[name] = m
		s.start(name)
	}

	var requests atomic.Int64
	balancer := httptest.NewServer(&httputil.ReverseProxy{
		ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(r *httputil.ProxyRequest) {
			next := names[int(requests.Add(1))%len(names)]
			r.SetURL(&url.URL{Scheme: "http", Host: s.members[next].address})
			r.SetXForwarded() // a socket needs the host that the browser has asked for
		},
	})
	t.Cleanup(balancer.Close)
	s.url = balancer.URL
	return s
}

// configOf copies the example's file of a member, with another store and other ports.
func configOf(t *testing.T, name, dir string, port int) string {
	text, err := os.ReadFile("members/" + name + ".toml")
	if err != nil {
		t.Fatal(err)
	}
	changes := strings.NewReplacer("/tmp/sheaf-assistant-cluster", dir,
		"7946", fmt.Sprint(port), "7947", fmt.Sprint(port+1), "7948", fmt.Sprint(port+2))
	path := filepath.Join(t.TempDir(), "member.toml")
	if err := os.WriteFile(path, []byte(changes.Replace(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func (s *site) start(name string) {
	cmd := exec.Command(os.Args[0], s.members[name].flags...)
	cmd.Env = append(os.Environ(), fmt.Sprint(asVersion, "=", s.version), "MODEL_API_KEY="+name)
	cmd.Env = append(cmd.Env, "SHEAF_FIRST_START=true")
	listens := make(chan string, 1)
	cmd.Stdout = proctest.Lines(func(line string) { listens <- line })
	s.members[name].process = proctest.Start(s.t, cmd)
	receive(s.t, listens, "the start of "+name)
}

// kill sends SIGKILL to a member. A single process starts again at once. In a cluster the others must
// go on without it, until back is called.
func (s *site) kill(name string) (back func()) {
	s.members[name].process.Kill()
	if len(s.members) > 1 {
		return func() { s.start(name) }
	}
	s.start(name)
	return func() {}
}

// deploy replaces one member after the other with the next version.
func (s *site) deploy() {
	s.version++
	for _, name := range slices.Sorted(maps.Keys(s.members)) {
		if err := proctest.Terminate(s.members[name].process); err != nil {
			s.t.Fatalf("close %s: %v", name, err)
		}
		s.start(name)
	}
}

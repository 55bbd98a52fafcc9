package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
)

// site is three members behind nginx.
type site struct {
	t              *testing.T
	url            string
	store          string
	routes, gossip []string
	members        []*subprocess.Process
}

func startSite(t *testing.T) *site {
	if os.Getenv("SHEAF_TEST_NGINX") == "" {
		t.Skip("NOT TESTED: needs nginx; .ci/long chat runs it")
	}
	s := &site{t: t, store: t.TempDir(), members: make([]*subprocess.Process, 3)}
	for range s.members {
		s.routes = append(s.routes, proctest.FreeAddress(t))
		s.gossip = append(s.gossip, proctest.FreeAddress(t))
	}
	for i := range s.members {
		s.start(i, 1)
	}
	s.startProxy()
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) await(what string, holds func() bool) {
	s.t.Helper()
	for began := time.Now(); !holds(); <-time.After(200 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			s.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// start returns once the member serves.
func (s *site) start(i, version int) {
	state := backend.ObjectStore("file://"+s.store, fmt.Sprint("n", i))
	state.Discovery = backend.DiscoveryDynamic
	state.VnodeCapacity = 16
	state.SeedPeers = s.gossip
	state.Cluster.Listen = proctest.FreeAddress(s.t)
	state.Cluster.Gossip.Listen = s.gossip[i]

	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), fmt.Sprint(asVersion, "=", version), "SHEAF_HTTP="+s.routes[i],
		"SHEAF_CONFIG="+proctest.ConfigFile(s.t, state), fmt.Sprint("SHEAF_FIRST_START=", s.members[i] == nil))
	var serves atomic.Bool
	s.members[i] = proctest.Follow(s.t, cmd, func(line string) {
		if strings.Contains(line, "INFO serving") {
			serves.Store(true)
		}
		if strings.Contains(line, "the service has failed") || strings.Contains(line, "status 500") {
			fmt.Fprintln(os.Stderr, line)
		}
	})
	s.await("a member serves", func() bool { return serves.Load() || s.members[i].HasEnded() })
	if s.members[i].HasEnded() {
		s.t.Fatalf("member %d has ended: %v", i, s.members[i].Err())
	}
}

// proxyConfig takes the addresses of the members, that of the proxy, and the guide's location. Without a
// master process, a kill leaves no worker behind.
const proxyConfig = `
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path body;
	proxy_temp_path proxy;
	fastcgi_temp_path fastcgi;
	scgi_temp_path scgi;
	uwsgi_temp_path uwsgi;
	upstream members { %s }
	server {
		listen %s;
		%s
	}
}`

// startProxy runs nginx as the guide configures it.
func (s *site) startProxy() {
	guide, err := os.ReadFile("../../docs/guides/live.md")
	s.must(err)
	location := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(guide)[1]
	dir, address := s.t.TempDir(), proctest.FreeAddress(s.t)
	var servers []byte
	for _, member := range s.routes {
		servers = fmt.Appendf(servers, "server %s max_fails=0; ", member)
	}
	config := fmt.Appendf(nil, proxyConfig, servers, address, location)
	s.must(os.WriteFile(filepath.Join(dir, "nginx.conf"), config, 0o600))
	proctest.Start(s.t, exec.Command("nginx", "-p", dir, "-c", "nginx.conf", "-e", "error.log"))

	s.url = "http://" + address
	s.await("nginx serves", func() bool {
		response, err := http.Get(s.url)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
}

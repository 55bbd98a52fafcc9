//go:build unix

package service_test

import (
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func (p *process) awaitUnready() {
	p.t.Helper()
	p.await("it is not ready", func() bool { return strings.HasPrefix(ask(p.t, p.monitor+"/readyz", ""), "503") })
}

func (p *process) wantSuccess() {
	p.t.Helper()
	p.await("its end", p.HasEnded)
	if !p.Cmd.ProcessState.Success() {
		p.t.Errorf("it has ended with %v, and the log\n%s", p.Cmd.ProcessState, p.logged())
	}
}

func TestFurtherSignalsLetTheServiceClose(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		// Under nohup a child would ignore it too, unless this process has a handler.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	for name, signals := range map[string][]syscall.Signal{
		"SIGTERM twice":        {syscall.SIGTERM, syscall.SIGTERM},
		"SIGHUP twice":         {syscall.SIGHUP, syscall.SIGHUP},
		"a first Ctrl-C later": {syscall.SIGTERM, syscall.SIGINT},
		"Ctrl-C, then SIGTERM": {syscall.SIGINT, syscall.SIGTERM},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := start(t, t.TempDir(), "SHEAF_GRACE=24s").awaitLog("serving")
			go ask(t, p.routes+"/slow", "")
			p.awaitLog("a request waits")
			p.Signal(signals[0])
			p.awaitUnready()
			<-time.After(1500 * time.Millisecond) // so it is no echo of the first
			p.Signal(signals[1])
			p.wantSuccess()
		})
	}
}

func TestWaitingWorkDoesNotFailAStop(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, mode := range []string{"meets a bug", "serves"} {
		p := start(t, dir, asService+"="+mode).awaitLog("serving")
		p.Signal(syscall.SIGTERM)
		p.wantSuccess()
		p.awaitLog("the store keeps work that has failed")
	}
}

func TestServiceThatWasTakenOverWaitsForItsSignal(t *testing.T) {
	t.Parallel()

	// Unlike one id on a folder, a cluster is not kept out by a lock or a lease.
	bucket := "file://" + t.TempDir()
	old := start(t, t.TempDir(), configOf(t, backend.ObjectStore(bucket, "old")), "SHEAF_FIRST_START=true")
	old.awaitLog("serving").wantVotes(1)
	member := backend.ObjectStore(bucket, "new")
	member.Cluster.Listen = proctest.FreeAddress(t)
	next := start(t, t.TempDir(), configOf(t, member)).awaitLog("serving")
	next.wantVotes(2)

	ask(t, old.routes+"/votes", `"bob"`) // an idle process notices at its next commit
	old.awaitLog("another process has taken over")
	old.want(old.monitor+"/readyz", "", "503")
	old.want(old.monitor+"/healthz", "", "200")
	old.want(old.routes+"/votes", "", "Get") // the port is closed
	next.wantVotes(3)
	if old.HasEnded() {
		t.Fatal("it has not waited for its signal")
	}
	old.Signal(syscall.SIGTERM)
	old.wantSuccess()
}

func TestServiceExitsAfterItsSuccessorHasFailed(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	bucket := "file://" + t.TempDir()
	old := start(t, t.TempDir(), configOf(t, backend.ObjectStore(bucket, "old")), "SHEAF_FIRST_START=true")
	old.awaitLog("serving").wantVotes(1)
	member := backend.ObjectStore(bucket, "new")
	member.Cluster.Listen = proctest.FreeAddress(t)
	start(t, t.TempDir(), configOf(t, member), asService+"=fails").wantFailure("no broker")

	ask(t, old.routes+"/votes", `"bob"`) // an idle process notices at its next commit
	old.awaitLog("another process has taken over")
	old.wantFailure("the process that took over is gone")
}

func TestRoutesAreAtThePortOfThePlatform(t *testing.T) {
	t.Parallel()
	config := configOf(t, backend.Disk("data"))
	p := start(t, t.TempDir(), config, "SHEAF_FIRST_START=true", "SHEAF_HTTP=", "PORT=0").awaitLog("serving")
	_, address, _ := strings.Cut(p.logged(), "routes=http://")
	host, port, err := net.SplitHostPort(strings.Fields(address)[0])
	must(t, err)
	if !net.ParseIP(host).IsUnspecified() {
		t.Errorf("it listens on %s, want all interfaces", host)
	}
	p.routes = "127.0.0.1:" + port
	p.wantVotes(1)

	start(t, t.TempDir(), "SHEAF_HTTP=", "PORT=http").wantFailure("the number of a port")
	start(t, t.TempDir(), "SHEAF_HTTP=", "PORT=0").wantFailure("with this PORT others can reach")
	start(t, t.TempDir(), "PORT=http").awaitLog("serving").wantVotes(1) // SHEAF_HTTP wins
}

//go:build unix

package examples_test

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

func TestProductionServiceKeepsItsVotes(t *testing.T) {
	program, dir := build(t, "production"), t.TempDir()
	config, err := filepath.Abs("production/votes.toml")
	if err != nil {
		t.Fatal(err)
	}
	command := func(flags ...string) *exec.Cmd {
		cmd := program(dir)
		cmd.Dir = dir
		cmd.Args = append(cmd.Args, "-config", config, "-api", "127.0.0.1:0", "-ops", "127.0.0.1:0")
		cmd.Args = append(cmd.Args, flags...)
		return cmd
	}
	out, err := command().CombinedOutput()
	if err == nil || !strings.Contains(string(out), "votes.state is empty: mount its volume") {
		t.Fatalf("a start without a store gave %v and %s", err, out)
	}
	voteAndStop(t, command("-first-start"), "1", `serving`)
	voteAndStop(t, command("-backup-every", "100ms"), "2", `backed up`)

	// The disk is lost, and the continuous backup has both votes.
	state := backend.Disk(filepath.Join(dir, "votes.state"))
	if err := os.RemoveAll(state.Path); err != nil {
		t.Fatal(err)
	}
	backups := backend.Local(filepath.Join(dir, "votes.continuous"))
	if _, err := sheaf.RestoreAt(t.Context(), backups, state, time.Now()); err != nil {
		t.Fatal(err)
	}
	voteAndStop(t, command(), "3", `serving`)
}

// voteAndStop starts the service, votes, waits until the log has a text, and sends SIGTERM.
func voteAndStop(t *testing.T, cmd *exec.Cmd, want, text string) {
	t.Helper()
	pipe, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines, log := bufio.NewScanner(pipe), ""
	logged := func(pattern string) []string {
		wanted := regexp.MustCompile(pattern)
		for !wanted.MatchString(log) {
			if !lines.Scan() {
				t.Fatalf("the log lacks %q:\n%s", pattern, log)
			}
			log += lines.Text() + "\n"
		}
		return wanted.FindStringSubmatch(log)
	}
	api, ops := logged(`routes=http://(\S+)`)[1], logged(`monitor=http://(\S+)`)[1]
	if got := responseOf(t, http.MethodPost, api+"/votes", `"ann"`); got != want {
		t.Errorf("ann has %s votes, want %s", got, want)
	}
	responseOf(t, http.MethodGet, ops+"/healthz", "")
	logged(text)
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	rest, _ := io.ReadAll(pipe)
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s%s", err, log, rest)
	}
}

func responseOf(t *testing.T, method, address, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v: %s", address, resp.Status, err, text)
	}
	return strings.TrimSpace(string(text))
}

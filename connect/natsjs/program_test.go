package natsjs_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// programVariable names the environment variable with the path of a nats-server, which the tests then run as a process.
const programVariable = "SHEAF_TEST_NATS"

// process is a running nats-server.
type process struct {
	*subprocess.Process
	address string
}

// stop shuts the server down, if it still runs.
func (p process) stop() {
	p.Signal(os.Interrupt)
	<-p.Done
}

// run starts a server on a free port, with its files in a folder.
func (b *bed) run(dir string, flags ...string) process {
	program, ports := os.Getenv(programVariable), b.TempDir()
	cmd := exec.Command(program, append([]string{"-js", "-sd", dir, "-a", "127.0.0.1", "-p", "-1", "--ports_file_dir", ports}, flags...)...)
	p := process{Process: proctest.Follow(b, cmd, func(string) {})}
	b.Cleanup(p.stop)
	b.retry(func(context.Context) error {
		name := filepath.Base(program) + "_" + strconv.Itoa(p.Cmd.Process.Pid) + ".ports"
		text, _ := os.ReadFile(filepath.Join(ports, name))
		var listens struct{ Nats []string }
		err := json.Unmarshal(text, &listens)
		if err == nil {
			p.address = strings.TrimPrefix(listens.Nats[0], "nats://")
		}
		return err
	})
	return p
}

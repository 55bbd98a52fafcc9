package natsjs_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// programVariable names the environment variable with the path of a nats-server, which the tests then run as a process.
const programVariable = "SHEAF_TEST_NATS"

// process is a running nats-server.
type process struct {
	*os.Process
	address string
	stop    func()
}

// run starts a server on a free port, with its files in a folder.
func (b *bed) run(dir string, flags ...string) process {
	program, ports := os.Getenv(programVariable), b.TempDir()
	cmd := exec.Command(program, append([]string{"-js", "-sd", dir, "-a", "127.0.0.1", "-p", "-1", "--ports_file_dir", ports}, flags...)...)
	b.Must(cmd.Start())
	p := process{Process: cmd.Process, stop: sync.OnceFunc(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})}
	b.Cleanup(p.stop)
	b.retry(func(context.Context) error {
		text, _ := os.ReadFile(filepath.Join(ports, filepath.Base(program)+"_"+strconv.Itoa(p.Pid)+".ports"))
		var listens struct{ Nats []string }
		err := json.Unmarshal(text, &listens)
		if err == nil {
			p.address = strings.TrimPrefix(listens.Nats[0], "nats://")
		}
		return err
	})
	return p
}

//go:build unix

package stopsignal_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/stopsignal"
)

const asChild = "SHEAF_TEST_STOPSIGNAL"

// The child prints why it stops. Once its input has ended, it prints another line and exits.
func TestMain(m *testing.M) {
	if os.Getenv(asChild) == "" {
		os.Exit(m.Run())
	}
	ctx, _ := stopsignal.Notify(context.Background())
	fmt.Println("runs")
	<-ctx.Done()
	fmt.Println(context.Cause(ctx))
	_, _ = io.Copy(io.Discard, os.Stdin)
	fmt.Println("closed")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestProcessOutlivesHangupUnderNohupAndTheReaderOfItsLog(t *testing.T) {
	self, err := os.Executable()
	must(t, err)
	child := exec.CommandContext(t.Context(), "sh", "-c", `trap '' HUP; exec "$0"`, self)
	child.Env = append(os.Environ(), asChild+"=1")
	input, err := child.StdinPipe()
	must(t, err)
	output, err := child.StdoutPipe()
	must(t, err)
	must(t, child.Start())
	lines := bufio.NewScanner(output)
	lines.Scan()

	must(t, child.Process.Signal(syscall.SIGHUP))
	must(t, child.Process.Signal(syscall.SIGTERM))
	lines.Scan()
	if got := lines.Text(); got != "terminated signal received" {
		t.Errorf("it stops with %q, want SIGTERM", got)
	}
	must(t, output.Close())
	must(t, input.Close())
	must(t, child.Wait())
}

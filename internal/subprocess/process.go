// Package subprocess runs a program that may be killed or frozen, and follows its log. The
// demo's clusters use it, and so do the tests that kill processes.
package subprocess

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

// Process is a running program. Its log is what it writes to stderr.
type Process struct {
	Cmd  *exec.Cmd
	Done chan struct{} // closed once the process has ended and its log is read

	last []string // newest lines of the log; belongs to listen until Done is closed
	err  error    // how the process ended; valid once Done is closed
}

const (
	keptLines   = 40      // lines of the log that an error shows
	longestLine = 1 << 20 // bytes
)

// Start starts a program and passes each line of its log to hear.
func Start(cmd *exec.Cmd, hear func(line string)) (*Process, error) {
	bind(cmd)
	log, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start %q: %w", cmd.Args, err)
	}
	p := &Process{Cmd: cmd, Done: make(chan struct{})}
	go p.listen(log, hear)
	return p, nil
}

func (p *Process) listen(log io.Reader, hear func(string)) {
	lines := bufio.NewScanner(log)
	lines.Buffer(nil, longestLine)
	for lines.Scan() {
		p.last = append(p.last[max(0, len(p.last)+1-keptLines):], lines.Text())
		hear(lines.Text())
	}
	_, _ = io.Copy(io.Discard, log) // after a line that is too long; a full pipe would block the process
	p.err = p.Cmd.Wait()
	close(p.Done)
}

// HasEnded reports whether the process has ended.
func (p *Process) HasEnded() bool {
	select {
	case <-p.Done:
		return true
	default:
		return false
	}
}

// Kill ends the process as a crash would, if it still runs, and waits for its end.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill()
	<-p.Done
}

// Signal passes a signal to the process. On a system without signals it ends the process.
func (p *Process) Signal(s os.Signal) {
	if err := p.Cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		_ = p.Cmd.Process.Kill()
	}
}

// Err waits for the end of the process. If the process failed, the error shows the end of its log.
func (p *Process) Err() error {
	<-p.Done
	if p.err == nil {
		return nil
	}
	return fmt.Errorf("%w; the end of its log:\n%s", p.err, strings.Join(p.last, "\n"))
}

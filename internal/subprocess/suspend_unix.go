//go:build unix

package subprocess

import "syscall"

// Suspend freezes the process, on a system that can.
func (p *Process) Suspend() error { return p.Cmd.Process.Signal(syscall.SIGSTOP) }

// Resume lets a frozen process go on.
func (p *Process) Resume() error { return p.Cmd.Process.Signal(syscall.SIGCONT) }

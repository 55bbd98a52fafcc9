//go:build unix

package cluster

import "syscall"

func (p *Process) suspend() error { return p.Cmd.Process.Signal(syscall.SIGSTOP) }

func (p *Process) resume() error { return p.Cmd.Process.Signal(syscall.SIGCONT) }

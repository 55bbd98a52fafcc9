package subprocess

import (
	"os/exec"
	"syscall"
)

// bind makes the kernel kill the process when this one ends. The process gets a group of its own, so that the signals
// of the terminal do not reach it.
func bind(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

//go:build !unix

package subprocess

import "errors"

var errSuspend = errors.New("this system cannot stop a process and resume it")

// Suspend freezes the process, on a system that can.
func (*Process) Suspend() error { return errSuspend }

// Resume lets a frozen process go on.
func (*Process) Resume() error { return errSuspend }

//go:build !unix

package cluster

import "errors"

var errSuspend = errors.New("this system cannot stop a process and resume it")

func (*Process) suspend() error { return errSuspend }

func (*Process) resume() error { return errSuspend }

//go:build !linux

package subprocess

import "os/exec"

func bind(*exec.Cmd) {}

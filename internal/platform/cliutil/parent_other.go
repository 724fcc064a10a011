//go:build !linux

package cliutil

import "os/exec"

// DieWithParent does nothing: only Linux can do it. Ctrl-C reaches the children all the same.
func DieWithParent(*exec.Cmd) {}

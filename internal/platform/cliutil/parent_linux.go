package cliutil

import (
	"os/exec"
	"syscall"
)

// DieWithParent makes the kernel stop a child when the thread that starts it ends, however it ends. The child is in a
// process group of its own: Ctrl-C reaches dev alone, which then knows that its servers are about to stop.
func DieWithParent(c *exec.Cmd) {
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM, Setpgid: true}
}

package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"gopherwood/internal/ark/client/mount"
	"gopherwood/internal/platform/cliutil"
)

// checkMountPoint returns the resolved mount point. It must be apart from the data: servers that reached their disks
// through the mount would wait for themselves.
func checkMountPoint(dir, dataDir string) (string, error) {
	dir, err := mount.Resolve(dir)
	if err != nil {
		return "", err
	}
	if dataDir, err = mount.Resolve(dataDir); err != nil {
		return "", err
	}
	if contains(dir, dataDir) || contains(dataDir, dir) {
		return "", cliutil.Usagef("--mount %q overlaps the data directory %q; use separate directories", dir, dataDir)
	}
	return mount.Check(dir)
}

func contains(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// runClient runs a command of ark against the cluster, until it exits; stop sends it SIGTERM, and giveUp SIGINT. As a process of its
// own, it has its own memory limit.
func (e *devCluster) runClient(stop, giveUp context.Context, command string, args ...string) error {
	common := []string{"ark", command, "--servers", strings.Join(e.addrs, ","), "--log-level", e.flags.LogLevel, "--"}
	c := e.Command(command, append(common, args...))
	if err := c.Start(); err != nil {
		return err
	}
	defer context.AfterFunc(stop, func() { _ = c.Process.Signal(syscall.SIGTERM) })() // it may have exited
	defer context.AfterFunc(giveUp, func() { _ = c.Process.Signal(syscall.SIGINT) })()
	return c.Wait()
}

// runMount runs ark mount until it is unmounted or a signal has made it write back its data.
func (e *devCluster) runMount(signals *mount.Signals, dir string) error {
	if err := e.runClient(signals.Stop, signals.GiveUp, "mount", dir); err != nil {
		return fmt.Errorf("the mount on %q failed (%v)", dir, err)
	}
	if signals.Stop.Err() == nil {
		e.Printf("%s was unmounted; the servers keep running\n", cliutil.Escaped(dir))
	}
	return nil
}

// runAgent runs ark agent. The cluster is of use without it, so it fails only if it has lost data at a stop.
func (e *devCluster) runAgent(stop, giveUp context.Context) error {
	err := e.runClient(stop, giveUp, "agent")
	if stop.Err() == nil {
		e.Printf("the agent has exited; the servers keep running\n")
	} else if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return fmt.Errorf("the agent failed (%v)", err)
	}
	return nil
}

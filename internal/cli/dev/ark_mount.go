package dev

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"gopherwood/internal/ark/mount"
	"gopherwood/internal/cli/cliutil"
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

// runMount runs ark mount until it is unmounted or a signal has made it write back its data. As a process of its own,
// it has its own memory limit. The caller's thread must be locked, for cliutil.DieWithParent.
func (e *devEnsemble) runMount(signals *mount.Signals, dir, level string) error {
	c := exec.Command(e.binary, "ark", "mount", "--servers", strings.Join(e.addrs, ","), "--log-level", level, "--", dir)
	cliutil.DieWithParent(c)
	c.Stdout, c.Stderr = &lineWriter{out: e.out, name: "mount"}, &lineWriter{out: e.out, name: "mount"}
	if err := c.Start(); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	defer context.AfterFunc(signals.Stop, func() { _ = c.Process.Signal(syscall.SIGTERM) })() // it may have exited
	defer context.AfterFunc(signals.GiveUp, func() { _ = c.Process.Signal(syscall.SIGINT) })()
	if err := c.Wait(); err != nil {
		return fmt.Errorf("the mount on %q failed (%v)", dir, err)
	}
	if signals.Stop.Err() == nil {
		e.out.printf("%s was unmounted; the servers keep running\n", cliutil.Escaped(dir))
	}
	return nil
}

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// supervisor runs the script $1 with the niceness $2. It terminates its process group when descriptor 3 is closed,
// so that a stage does not outlive a runner that was killed.
const supervisor = `ulimit -S -c 0; (read -r _ <&3; kill -TERM 0) & exec nice -n "$2" sh -ec "$1" 3<&-`

// runScript runs a script in a process group of its own. If the context ends first, it returns the cause.
func runScript(ctx context.Context, script string, p pool, tmp string, log *os.File) error {
	theirs, ours, err := os.Pipe()
	if err != nil {
		return err
	}
	defer theirs.Close()
	defer ours.Close()

	niceness := "0"
	if p == background {
		niceness = "10"
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", supervisor, "sh", script, niceness)
	cmd.Env = append(environment(), "TMPDIR="+tmp, marker+tmp)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = log, log, []*os.File{theirs}
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, stopLimit
	signal := func(s syscall.Signal) error { return syscall.Kill(-cmd.Process.Pid, s) }
	cmd.Cancel = func() error {
		if errors.Is(context.Cause(ctx), errTimeout) {
			return signal(syscall.SIGQUIT) // Go programs print their goroutines
		}
		return signal(syscall.SIGTERM)
	}
	if err := cmd.Start(); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer signal(syscall.SIGKILL)
	if p == background { // only root may raise a priority, but the busiest stages need root too
		defer time.AfterFunc(yieldLimit, func() { _ = syscall.Setpriority(syscall.PRIO_PGRP, cmd.Process.Pid, 0) }).Stop()
	}
	if err = cmd.Wait(); err == nil {
		return nil
	} else if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	ours.Close()                                                                  // terminates the rest of the group
	_ = poll.Options{Timeout: stopLimit}.Wait("the stage to stop", func() error { // what remains is killed
		if signal(0) == nil {
			return errors.New("some processes remain")
		}
		return nil
	})
	return err
}

// marker starts an environment variable that all processes of an attempt inherit. Its value is their TMPDIR.
const marker = "STAGE_TMPDIR="

// tempPrefix is short, because tests put sockets into the directory.
const tempPrefix = "stage"

func newTempDir() (string, error) {
	dir, err := os.MkdirTemp("", tempPrefix)
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, os.ModeSticky|0o777) // some tests run programs as other users
}

// cleanUp removes an attempt's temporary directory. On Linux, it first kills the processes that left its process group.
func cleanUp(tmp string, log io.Writer) {
	if !strings.HasPrefix(filepath.Base(tmp), tempPrefix) {
		return
	}
	processes, _ := os.ReadDir("/proc")
	for _, process := range processes {
		env, _ := os.ReadFile(filepath.Join("/proc", process.Name(), "environ"))
		if pid, err := strconv.Atoi(process.Name()); err == nil && bytes.Contains(env, []byte(marker+tmp+"\x00")) {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
	if err := os.RemoveAll(tmp); err != nil {
		fmt.Fprintln(log, "stages:", err)
	}
}

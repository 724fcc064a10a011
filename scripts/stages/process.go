package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"gopherwood/internal/poll"
)

// supervisor runs the script $1 with the niceness $2. It terminates its process group if descriptor 3 is closed
// before a line arrives, so that a stage does not outlive a runner that was killed.
const supervisor = `ulimit -S -c 0; (read -r _ <&3 || kill -TERM 0) & exec nice -n "$2" sh -ec "$1" 3<&-`

// runScript runs a script with a process group and a temporary directory of its own, and removes both afterwards.
// If the context ends first, it returns the cause.
func runScript(ctx context.Context, script string, p pool, env []string, log *os.File) error {
	tmp, err := os.MkdirTemp("", "") // a short name, because tests put sockets there
	if err != nil {
		return err
	}
	defer func() {
		if err := os.RemoveAll(tmp); err != nil {
			fmt.Fprintln(log, "stages:", err)
		}
	}()
	if err := os.Chmod(tmp, os.ModeSticky|0o777); err != nil { // some tests run programs as other users
		return err
	}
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
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = append(env, "TMPDIR="+tmp), log, log, []*os.File{theirs}
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, stopLimit
	signal := func(s syscall.Signal) error { return syscall.Kill(-cmd.Process.Pid, s) }
	cmd.Cancel = func() error {
		if errors.Is(context.Cause(ctx), errTimeout) {
			return signal(syscall.SIGQUIT) // Go programs print their goroutines
		}
		return signal(syscall.SIGTERM)
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer signal(syscall.SIGKILL)
	if err = cmd.Wait(); err == nil || ctx.Err() == nil {
		return err
	}
	fmt.Fprintln(ours)
	_ = poll.Options{Timeout: stopLimit}.Wait("the stage to stop", func() error { // what remains is killed
		if signal(0) == nil {
			return errors.New("some processes remain")
		}
		return nil
	})
	return context.Cause(ctx)
}

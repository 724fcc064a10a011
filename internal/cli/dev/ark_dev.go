package dev

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/mount"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/concurrent"
	"gopherwood/internal/logqueue"
)

// NewArkCommand returns the command ark dev.
func NewArkCommand() *cobra.Command {
	var f devFlags
	var mountPoint string
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local three-server Ark cluster for development",
		Long: `Run a local Ark cluster for development and failure testing, with one process per server.

It prints the addresses and process IDs. A server that dies is restarted after a few seconds. Ctrl-C stops
all servers. Without --data-dir the data is in a temporary directory that is removed on exit.

With --mount, the file system is mounted when the cluster is ready, and unmounted before the servers stop.
On Linux, the mount or else an agent serves the local API for Python programs.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return f.runArk(cmd, mountPoint) },
	}
	f.flags(cmd, "port", "first port; each server uses three consecutive ports (default: 7400, or free ports if in use)")
	cmd.Flags().StringVar(&mountPoint, "mount", "", "mount the file system on this directory, which is created if it is missing (Linux)")
	return cmd
}

func (f *devFlags) runArk(cmd *cobra.Command, mountPoint string) error {
	logqueue.Protect()
	if err := f.check(); err != nil {
		return err
	}
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	first, err := f.arkPorts()
	if err != nil {
		return err
	}
	dir, remove, err := f.dir()
	if err != nil {
		return err
	}
	defer remove()
	if cmd.Flags().Changed("mount") {
		if mountPoint, err = checkMountPoint(mountPoint, dir); err != nil {
			return err
		}
	}
	// The children are told to stop when this thread ends (cliutil.DieWithParent), so it must not end before the command.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	signals := mount.WatchSignals(cmd.Context())
	defer signals.Release()
	ctx, stopServers := context.WithCancel(context.WithoutCancel(cmd.Context())) // they outlive the mount
	defer stopServers()
	e := &devEnsemble{out: &prefixer{w: logqueue.For(cmd.OutOrStdout())}, binary: binary, ctx: ctx}
	f.describeArkServers(e, dir, first)
	e.out.printf("data in %s; Ctrl-C stops all\n", dir)
	for i := range e.args {
		c, err := e.start(i)
		if err != nil {
			return err
		}
		e.out.printf("server %d is process %d, on %s, admin on http://127.0.0.1:%d\n", i+1, c.Process.Pid, e.addrs[i], first+3*i+2)
		e.wg.Go(func() { e.keep(i, c) })
	}
	waiting, giveUp := context.WithCancel(signals.Stop)
	defer giveUp()
	go func() {
		e.wg.Wait()
		giveUp()
	}()
	switch ready := e.welcomeArk(waiting); {
	case ready && mountPoint != "":
		err = e.runMount(signals, mountPoint, f.level)
	case ready && runtime.GOOS == "linux":
		err = e.runAgent(waiting, signals.GiveUp, f.level)
	case !ready && signals.Stop.Err() == nil:
		err = errors.New("all servers have exited; their messages above say why")
	}
	if err != nil {
		stopServers()
	}
	defer context.AfterFunc(signals.Stop, stopServers)()
	e.wg.Wait()
	return err
}

// describeArkServers sets the addresses and command lines of the servers.
func (f *devFlags) describeArkServers(e *devEnsemble, dir string, first int) {
	var masters []string
	for i := range f.servers {
		e.addrs = append(e.addrs, net.JoinHostPort("127.0.0.1", strconv.Itoa(first+3*i)))
		masters = append(masters, fmt.Sprintf("%d=%s", i+1, e.addrs[i]))
	}
	for i := range f.servers {
		e.args = append(e.args, []string{
			"ark", "serve", "--id", strconv.Itoa(i + 1), "--data-dir", filepath.Join(dir, "server-"+strconv.Itoa(i+1)), "--masters", strings.Join(masters, ","),
			"--admin-address", "127.0.0.1", "--admin-port", strconv.Itoa(first + 3*i + 2), "--log-level", f.level,
		})
	}
}

// arkPorts is the first of three ports for each server.
func (f *devFlags) arkPorts() (int, error) {
	free := func(first int) bool {
		for p := range 3 * f.servers {
			if !isFree(first + p) {
				return false
			}
		}
		return true
	}
	switch {
	case f.port != 0 && (f.port < 1 || f.port > 65535-3*maxDevServers):
		return 0, cliutil.Usagef("--port %d is out of range; use 1 to %d", f.port, 65535-3*maxDevServers)
	case f.port != 0 && !free(f.port):
		return 0, fmt.Errorf("not all ports from %d to %d are free; give another --port", f.port, f.port+3*f.servers-1)
	case f.port != 0:
		return f.port, nil
	}
	for first := cliutil.ArkPort; first < 65535-3*maxDevServers; first += 100 {
		if free(first) {
			return first, nil
		}
	}
	return 0, fmt.Errorf("no %d consecutive ports are free", 3*f.servers)
}

// welcomeArk says how to reach the file system, once data can be kept. It returns false if ctx ends first.
func (e *devEnsemble) welcomeArk(ctx context.Context) bool {
	for ctx.Err() == nil {
		if c, err := ark.Dial(ctx, ark.Config{Servers: e.addrs}); err == nil {
			s, err := c.Status(ctx)
			_ = c.Close()
			if err == nil && s.Waits == "" && s.Chains.All > 0 && s.Chains.Waiting == 0 {
				e.out.printf("ready:\n  export %s=%s\n", cliutil.ArkVariable, strings.Join(e.addrs, ","))
				return true
			}
		}
		concurrent.Sleep(ctx, 50*time.Millisecond)
	}
	return false
}

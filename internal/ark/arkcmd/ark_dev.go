package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/mount"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/supervisor"
)

// devCluster is the flags and the processes of ark dev.
type devCluster struct {
	*supervisor.Group
	flags      supervisor.Flags
	mountPoint string
	addrs      []string
}

func newArkDevCmd() *cobra.Command {
	e := &devCluster{}
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local three-server Ark cluster for development",
		Long: `Run a local Ark cluster for development and failure testing, with one process per server.

It prints the addresses and process IDs. A server that dies is restarted after a few seconds. Ctrl-C stops
all servers. Without --data-dir the data is in a temporary directory that is removed on exit.

With --mount, the file system is mounted when the cluster is ready, and unmounted before the servers stop.
On Linux, the mount or else an agent serves the local API for Python programs.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return e.run(cmd) },
	}
	e.flags.Declare(cmd, "port",
		"first port; each server uses three consecutive ports (default: 7400, or free ports if in use)")
	cmd.Flags().StringVar(&e.mountPoint, "mount", "",
		"mount the file system on this directory, which is created if it is missing (Linux)")
	return cmd
}

func (e *devCluster) run(cmd *cobra.Command) error {
	if err := e.flags.Check(); err != nil {
		return err
	}
	first, err := arkPorts(&e.flags)
	if err != nil {
		return err
	}
	ctx, stopServers := context.WithCancel(context.WithoutCancel(cmd.Context())) // they outlive the mount
	defer stopServers()
	if e.Group, err = e.flags.NewGroup(ctx, cmd.OutOrStdout()); err != nil {
		return err
	}
	defer e.Close()
	if cmd.Flags().Changed("mount") {
		if e.mountPoint, err = checkMountPoint(e.mountPoint, e.Dir); err != nil {
			return err
		}
	}
	signals := mount.WatchSignals(cmd.Context())
	defer signals.Release()
	e.Printf("data in %s; Ctrl-C stops all\n", e.Dir)
	if err := e.startServers(first); err != nil {
		return err
	}
	waiting, giveUp := context.WithCancel(signals.Stop)
	defer giveUp()
	go func() {
		e.Wait()
		giveUp()
	}()
	switch ready := e.welcomeArk(waiting); {
	case ready && e.mountPoint != "":
		err = e.runMount(signals, e.mountPoint)
	case ready && runtime.GOOS == "linux":
		err = e.runAgent(waiting, signals.GiveUp)
	case !ready && signals.Stop.Err() == nil:
		err = errors.New("all servers have exited; their messages above say why")
	}
	if err != nil {
		stopServers()
	}
	defer context.AfterFunc(signals.Stop, stopServers)()
	e.Wait()
	return err
}

// startServers starts the servers on the ports from first on.
func (e *devCluster) startServers(first int) error {
	var masters []string
	for i := range e.flags.Servers {
		e.addrs = append(e.addrs, net.JoinHostPort("127.0.0.1", strconv.Itoa(first+3*i)))
		masters = append(masters, fmt.Sprintf("%d=%s", i+1, e.addrs[i]))
	}
	for i, addr := range e.addrs {
		id, adminPort := strconv.Itoa(i+1), strconv.Itoa(first+3*i+2)
		pid, err := e.Start(i+1, []string{
			"ark", "serve", "--id", id, "--data-dir", filepath.Join(e.Dir, "server-"+id),
			"--masters", strings.Join(masters, ","),
			"--admin-address", "127.0.0.1", "--admin-port", adminPort, "--log-level", e.flags.LogLevel,
		})
		if err != nil {
			return err
		}
		e.Printf("server %s is process %d, on %s, admin on http://127.0.0.1:%s\n", id, pid, addr, adminPort)
	}
	return nil
}

// arkPorts is the first of three ports for each server.
func arkPorts(f *supervisor.Flags) (int, error) {
	free := func(first int) bool {
		for p := range 3 * f.Servers {
			if !supervisor.IsFree(first + p) {
				return false
			}
		}
		return true
	}
	switch {
	case f.Port != 0 && (f.Port < 1 || f.Port > 65535-3*supervisor.MaxServers):
		return 0, cliutil.Usagef("--port %d is out of range; use 1 to %d", f.Port, 65535-3*supervisor.MaxServers)
	case f.Port != 0 && !free(f.Port):
		return 0, fmt.Errorf("not all ports from %d to %d are free; give another --port", f.Port, f.Port+3*f.Servers-1)
	case f.Port != 0:
		return f.Port, nil
	}
	for first := cliutil.ArkPort; first < 65535-3*supervisor.MaxServers; first += 100 {
		if free(first) {
			return first, nil
		}
	}
	return 0, fmt.Errorf("no %d consecutive ports are free", 3*f.Servers)
}

// welcomeArk says how to reach the file system, once data can be kept. It returns false if ctx ends first.
func (e *devCluster) welcomeArk(ctx context.Context) bool {
	for ctx.Err() == nil {
		if c, err := ark.Dial(ctx, ark.Config{Servers: e.addrs}); err == nil {
			s, err := c.Status(ctx)
			_ = c.Close()
			if err == nil && s.Waits == "" && s.Chains.All > 0 && s.Chains.Waiting == 0 {
				e.Printf("ready:\n  export %s=%s\n", cliutil.ArkVariable, strings.Join(e.addrs, ","))
				return true
			}
		}
		concurrent.Sleep(ctx, 50*time.Millisecond)
	}
	return false
}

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

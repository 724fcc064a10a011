package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/ark/client/fusefs"
	"gopherwood/internal/ark/client/mount"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/governor"
	"gopherwood/internal/platform/logqueue"
)

func (m *mountFlags) run(cmd *cobra.Command, dir string) (err error) {
	logqueue.Protect()
	signals := mount.WatchSignals(cmd.Context())
	defer signals.Release()
	if m.background && !m.spawned {
		return spawnMount(signals.Stop, cmd, dir)
	}
	if m.spawned && m.replaces == "" {
		m.detach = mount.InBackground()
		if m.output, err = m.openLog(cmd); err != nil {
			return err
		}
	}
	if dir, err = m.mountPoint(dir); err != nil { // before waiting for servers
		return err
	}
	log, _ := cliutil.NewLogger(m.logLevel, "text") // check has seen the error
	log = log.With("mount", dir)
	if m.debugAddress != "" {
		stop, err := serveProfiles(m.debugAddress, log)
		if err != nil {
			return err
		}
		defer stop()
	}
	defer m.limitMemory()()
	defer governor.StartProcs()()

	cluster, err := m.newCluster(dir, log)
	if err != nil {
		return err
	}
	defer closeSession(signals.GiveUp, cluster.client)
	defer m.followKernelCache(cluster.fs)()
	stopMetrics, err := m.serveMetrics(cluster.fs, log)
	if err != nil {
		return err
	}
	defer stopMetrics()
	return m.mountAndServe(cmd, signals, cluster, dir, log)
}

// followKernelCache raises the memory limit by what the mount keeps for the kernel's cached inodes, until stop is
// called. The kernel bounds those by the host's memory.
func (m *mountFlags) followKernelCache(fs *fusefs.FS) (stop func()) {
	return concurrent.Start(func(ctx context.Context) {
		for concurrent.Sleep(ctx, time.Second) {
			debug.SetMemoryLimit(m.memory - programBytes + fs.KernelCacheBytes())
		}
	})
}

// mountPoint checks the command's argument, and returns the directory to mount on.
func (m *mountFlags) mountPoint(dir string) (string, error) {
	switch {
	case m.forContainers:
		volume, err := mount.PrepareVolume(dir)
		m.socket, m.allowOther = volume.Socket, true // the socket also excludes a second process
		return volume.MountPoint, err
	case m.replaces != "":
		return dir, nil
	}
	return mount.Check(dir)
}

// mountAndServe mounts a cluster on dir, and returns when it is unmounted.
func (m *mountFlags) mountAndServe(cmd *cobra.Command, signals *mount.Signals, cluster *mountedCluster, dir string, log *slog.Logger) (err error) {
	if m.replaces == "" && !m.forContainers { // otherwise programs are already waiting
		err = m.connectFirst(signals.Stop, cluster, log)
	}
	if signals.Stop.Err() != nil {
		return errors.New("interrupted before the mount was ready")
	} else if err != nil {
		return err
	}
	closeAPI := func() error { return nil }
	if api, err := m.serveAPI(cluster, dir, false, log); err == nil {
		closeAPI = func() error { return api.Close(signals.GiveUp) }
		defer func() { _ = closeAPI() }() // after an early failure, which is the one to report
	} else if m.socket != "" && m.replaces == "" {
		return err
	} else {
		log.Warn("mounting without the local API, which the Python package needs", "error", err)
	}
	mounted, err := mount.New(cluster.fs, mount.Config{
		Dir: dir, Source: m.servers, AllowOther: m.allowOther, Flags: m.kernelFlags, Replaces: m.replaces,
		Permanent: m.forContainers, Logger: log,
	})
	if err != nil {
		return err
	}
	stop, abort := context.WithCancel(signals.Stop)
	defer abort()
	if m.forContainers {
		if api, err := m.serveAPI(cluster, dir, true, log); err == nil {
			closeReadOnly := func() { _ = api.Close(signals.GiveUp) } // it has nothing to write back
			defer closeReadOnly()
			defer context.AfterFunc(stop, closeReadOnly)()
		} else {
			log.Warn("mounting without the read-only volume", "error", err)
		}
	}
	if err = m.announce(cmd, mounted, cluster, dir, log); err != nil {
		abort()
		return errors.Join(err, mounted.Wait(stop, signals.GiveUp))
	}
	defer context.AfterFunc(stop, func() { _ = closeAPI() })() // both write back at the same time
	err = errors.Join(cluster.serve(stop, signals.GiveUp, mounted, log), closeAPI())
	if m.spawned && err != nil { // the log is shared, so it needs the time and the mount point
		logqueue.Flush() // makes room in a full queue
		log.Error(cliutil.Explain(err))
		return cliutil.ErrReported
	} else if m.spawned {
		log.Info("unmounted")
	}
	return err
}

// restartCommand is nil if the program cannot be found.
func (c *mountedCluster) restartCommand(cmd *cobra.Command, dir string) func(replaces string) []string {
	program, err := os.Executable()
	if err != nil {
		return nil
	}
	return func(replaces string) []string {
		id := c.client.Identity()
		return append([]string{program}, spawnArgs(cmd.Flags(), dir,
			"--replaces="+replaces, fmt.Sprint("--file-system=", id.FileSystem), "--learned="+strings.Join(id.Masters, ","))...)
	}
}

// announce starts a mount's guard, and then reports that the mount is ready.
func (m *mountFlags) announce(
	cmd *cobra.Command, mounted *mount.Mount, c *mountedCluster, dir string, log *slog.Logger,
) error {
	say := func(more string) {
		fmt.Fprintf(logqueue.For(cmd.OutOrStdout()), "mounted %s on %s; %s\n",
			cliutil.Escaped(m.servers), cliutil.Escaped(dir), more)
	}
	switch {
	case !m.spawned: // a restart is up to whoever has started the mount
		mounted.Guard(nil, nil)
		say("Ctrl-C unmounts it")
	case m.replaces != "": // it has inherited the log
		mounted.Guard(c.restartCommand(cmd, dir), os.Stderr)
		log.Error("the mount's process has died, and was replaced; files that were open have to be opened again", "pid", os.Getpid())
	default:
		mounted.Guard(c.restartCommand(cmd, dir), m.output)
		say(fmt.Sprintf("process %d logs to %s", os.Getpid(), cliutil.Escaped(m.output.Name())))
		if err := logqueue.Redirect(func() error { return m.detach(m.output) }); err != nil {
			return err
		}
		log.Info("mounted", "servers", m.servers, "pid", os.Getpid())
	}
	return nil
}

// openLog does without the default log if it has to: /var may be read-only.
func (m *mountFlags) openLog(cmd *cobra.Command) (*os.File, error) {
	if m.logFile != "" {
		file, err := mount.OpenLog(m.logFile)
		if err != nil {
			return nil, cliutil.Usagef("--log-file: %w", err)
		}
		return file, nil
	}
	file, err := mount.OpenDefaultLog()
	if err != nil {
		fmt.Fprintf(logqueue.For(cmd.ErrOrStderr()), "gopherwood: the mount will have no log (%s); set --log-file\n",
			cliutil.Explain(err))
		return mount.OpenLog(os.DevNull)
	}
	return file, nil
}

// spawnMount runs the same command in the background, and ends as it does if it cannot mount.
func spawnMount(ctx context.Context, cmd *cobra.Command, dir string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	child := exec.Command(program, spawnArgs(cmd.Flags(), dir)...)
	child.Stderr = os.Stderr
	if cmd.OutOrStdout() == os.Stdout { // a mount helper is quiet
		child.Stdout = os.Stdout
	}
	err = mount.Spawn(ctx, child)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return &cliutil.CodeError{Code: exit.ExitCode()}
	}
	return err
}

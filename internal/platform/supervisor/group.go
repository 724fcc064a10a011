package supervisor

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/shutdown"
)

const (
	// restartDelay is the wait before a server that has died is started again.
	restartDelay = 3 * time.Second
	// stopGrace is how long a server may take to stop before it is killed.
	stopGrace = shutdown.HandoverTimeout + shutdown.DrainTimeout + 5*time.Second
)

// Group is the child processes of a command. They are told to stop when the thread that made the Group ends
// (cliutil.DieWithParent), so its goroutine stays on that thread until Close.
type Group struct {
	Dir string // for the servers' data

	ctx       context.Context
	out       *log.Logger // keeps the lines of the processes apart
	binary    string
	removeDir func()
	servers   sync.WaitGroup
}

// NewGroup returns a Group whose servers stop when ctx ends. The caller must close it.
func (f *Flags) NewGroup(ctx context.Context, out io.Writer) (*Group, error) {
	logqueue.Protect()
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, remove, err := f.dir()
	if err != nil {
		return nil, err
	}
	runtime.LockOSThread()
	return &Group{Dir: dir, ctx: ctx, out: log.New(logqueue.For(out), "", 0), binary: binary, removeDir: remove}, nil
}

// Close removes a temporary Dir.
func (g *Group) Close() {
	runtime.UnlockOSThread()
	g.removeDir()
}

// Printf writes a message between the lines of the processes.
func (g *Group) Printf(format string, args ...any) { g.out.Printf(format, args...) }

// Start starts a server, restarts it when it dies, and returns its first process ID.
func (g *Group) Start(id int, args []string) (int, error) {
	c, err := g.start(id, args)
	if err != nil {
		return 0, err
	}
	g.servers.Go(func() { g.supervise(id, args, c) })
	return c.Process.Pid, nil
}

// Wait returns when all servers have ended for good.
func (g *Group) Wait() { g.servers.Wait() }

// Command prepares another child, whose lines have the name in front. The caller starts it and waits for it.
func (g *Group) Command(name string, args []string) *exec.Cmd {
	c := exec.Command(g.binary, args...)
	cliutil.DieWithParent(c)
	c.Stdout, c.Stderr = &lineWriter{out: g.out, name: name}, &lineWriter{out: g.out, name: name}
	return c
}

func (g *Group) start(id int, args []string) (*exec.Cmd, error) {
	c := exec.CommandContext(g.ctx, g.binary, args...)
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = stopGrace
	cliutil.DieWithParent(c)
	lines := &lineWriter{out: g.out, name: strconv.Itoa(id), stopping: g.ctx.Done()}
	c.Stdout, c.Stderr = lines, lines
	if err := c.Start(); err != nil {
		return nil, fmt.Errorf("server %d: %w", id, err)
	}
	return c, nil
}

// supervise waits for a server, and starts it again when it dies.
func (g *Group) supervise(id int, args []string, c *exec.Cmd) {
	for {
		began := time.Now()
		err := c.Wait()
		if g.ctx.Err() != nil {
			return
		}
		how := "exited"
		if err != nil {
			how = "exited: " + err.Error()
		}
		if code := c.ProcessState.ExitCode(); code == cliutil.ExitUsage || (code > 0 && time.Since(began) < restartDelay) {
			g.Printf("server %d %s; not restarting\n", id, how)
			return
		}
		g.Printf("server %d %s; restarting in %v\n", id, how, restartDelay)
		if !concurrent.Sleep(g.ctx, restartDelay) {
			return
		}
		if c, err = g.start(id, args); err != nil {
			g.Printf("server %d could not be restarted: %v\n", id, err)
			return
		}
		g.Printf("server %d is back, process %d\n", id, c.Process.Pid)
	}
}

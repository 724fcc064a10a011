package mount

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A guard is a second process that outlives the one that serves a mount. It aborts the connection if a thread of that
// process is stuck in the kernel. If it has a restart command, it then executes that to serve the mount again.
//
// It reads its configuration from standard input, which reaches EOF when the serving process has exited. parentDied
// arrives even if that process is stuck. It inherits the connection's abort file as abortFD.

const (
	guardName  = "ark-guard"      // without the program's name, so that pkill does not end both
	parentDied = syscall.SIGWINCH // harmless by default: it comes again for each thread that ends, even after the guard's exec
	abortFD    = 3
)

// guardConfig is sent to the guard process. Each message replaces the previous one.
type guardConfig struct {
	Dir, Device string
	Restart     []string // the command that replaces the mount; nil: none
	CanAbort    bool     // abortFD is open
}

// guard is the serving process's side.
type guard struct {
	mu     sync.Mutex
	config guardConfig
	ending bool
	pipe   io.Writer // nil while there is no guard
	abort  *os.File  // nil if it cannot be opened
}

// supervise runs a guard until this process exits, and replaces one that is killed. It calls started after each
// attempt.
func (g *guard) supervise(output *os.File, log *slog.Logger, started func()) {
	runtime.LockOSThread() // Pdeathsig is sent when the thread that started the guard exits
	for ; ; time.Sleep(restartPause) {
		cmd, err := g.start(output)
		if started(); err != nil {
			log.Warn("cannot start the process that cleans up after a crash of this one", "error", err)
			return
		}
		_ = cmd.Wait() // it ends only if it is killed
	}
}

func (g *guard) start(output *os.File) (*exec.Cmd, error) {
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{guardName}, Dir: "/", SysProcAttr: &syscall.SysProcAttr{Setsid: true, Pdeathsig: parentDied}}
	cmd.ExtraFiles = []*os.File{g.abort}
	if output != nil {
		cmd.Stdout, cmd.Stderr = output, output
	}
	pipe, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pipe = pipe
	g.sendLocked()
	return cmd, cmd.Start()
}

func (g *guard) sendLocked() {
	if g.pipe != nil {
		_ = json.NewEncoder(g.pipe).Encode(g.config) // on failure, the next guard gets it
	}
}

// cancelRestart disables the restart, for an intentional unmount.
func (g *guard) cancelRestart() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.config.Restart, g.ending = nil, true
	g.sendLocked()
}

func (g *guard) setRestart(command []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.ending && !slices.Equal(command, g.config.Restart) {
		g.config.Restart = command
		g.sendLocked()
	}
}

// Guard starts the mount's guard. If restart is not nil, it returns the command that mounts again after a crash, given
// a value for Config.Replaces, and is polled for changes; output is then its log. The program must call RunGuard at the
// start of main.
func (m *Mount) Guard(restart func(replaces string) []string, output *os.File) {
	m.guard.abort, _ = openAbort(m.device) // without it, the guard uses forceAbort
	m.guard.config = guardConfig{Dir: m.dir, Device: m.device, CanAbort: m.guard.abort != nil}
	if restart != nil {
		m.guard.setRestart(restart(m.device))
		go m.updateRestart(restart)
	}
	started := make(chan struct{})
	go m.guard.supervise(output, m.log, sync.OnceFunc(func() { close(started) }))
	<-started
}

func (m *Mount) updateRestart(restart func(replaces string) []string) {
	for {
		select {
		case <-time.After(restartPause):
			m.guard.setRestart(restart(m.device))
		case <-m.ended:
			return
		}
	}
}

// RunGuard does a guard's work, and reports whether this process is one.
func RunGuard(argv []string) (is bool, err error) {
	if argv[0] != guardName {
		return false, nil
	}
	_ = os.WriteFile("/proc/self/comm", []byte(guardName), 0)                               // for ps
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP) // unlike Ignore, this is not inherited
	unix.CloseOnExec(abortFD)
	began := time.Now()
	o := awaitExit()
	if o.Restart == nil || !isOnTop(o.Dir, o.Device) {
		return true, nil
	}
	time.Sleep(restartPause - time.Since(began))
	return true, fmt.Errorf("cannot run %q to mount %q again: %w", o.Restart[0], o.Dir, syscall.Exec(o.Restart[0], o.Restart, os.Environ()))
}

// awaitExit waits for the serving process to exit, and returns its last configuration.
func awaitExit() (last guardConfig) {
	died, received := make(chan os.Signal, 1), make(chan guardConfig)
	signal.Notify(died, parentDied)
	go func() {
		defer close(received)
		for in := json.NewDecoder(os.Stdin); ; {
			var o guardConfig
			if in.Decode(&o) != nil {
				return
			}
			received <- o
		}
	}()
	var stuck <-chan time.Time
	for {
		select {
		case o, open := <-received:
			if !open {
				return last
			}
			last = o
		case <-died:
			stuck = time.After(exitWait)
		case <-stuck:
			last.abort()
		}
	}
}

// abort ends the mount's FUSE connection, if it still exists.
func (o guardConfig) abort() {
	if o.CanAbort {
		if _, err := unix.Write(abortFD, []byte("1")); err == nil {
			return
		}
	}
	if isOnTop(o.Dir, o.Device) {
		forceAbort(o.Dir)
	}
}

// openAbort opens the file that ends the FUSE connection of a mounted device. The open file stays with that connection,
// whereas the device number goes to the next mount after an unmount. Root does not need the control file system to be
// mounted.
func openAbort(device string) (*os.File, error) {
	_, connection, _ := strings.Cut(device, ":")
	if f, err := os.OpenFile("/sys/fs/fuse/connections/"+connection+"/abort", os.O_WRONLY, 0); err == nil {
		return f, nil
	}
	config, err := unix.Fsopen("fusectl", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(config)
	created := unix.FsconfigCreate(config)
	root, err := unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, 0)
	if err != nil {
		return nil, errors.Join(created, err)
	}
	defer unix.Close(root)
	return os.OpenFile(fmt.Sprintf("/proc/self/fd/%d/%s/abort", root, connection), os.O_WRONLY, 0)
}

// forceAbort is abort in a user namespace. The mount is kept busy, so that it stays in the table.
func forceAbort(dir string) {
	if fd, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0); err == nil {
		defer unix.Close(fd)
	}
	_ = unix.Unmount(dir, unix.UMOUNT_NOFOLLOW|unix.MNT_FORCE) // EBUSY
}

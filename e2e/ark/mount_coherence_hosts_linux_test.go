package ark

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// mountHost is one mount of TestMountCoherence, from its start until it is killed.
type mountHost struct {
	// Constant.

	*mount
	index int
	roots [2]string // the shared directory, by side

	// Owned by the driver.

	files, dirs []*heldFile

	// Shared with the pollers.

	polling atomic.Bool
	stopped chan struct{} // closed when the pollers are to end
	pollers sync.WaitGroup
	// closing is held for reading by a poller's close, which would release the POSIX locks of the driver.
	closing sync.RWMutex
}

// heldFile is a file or directory that stays open on both sides.
type heldFile struct {
	files  [2]*os.File // by side
	inode  uint64      // of the reference
	direct bool        // it is read-only, with O_DIRECT
	opened int64       // the state at that time
}

// isolatedHost is the index of the mount whose process has its own PID namespace.
const isolatedHost = 2

// newReference returns an empty directory on a new tmpfs, which does not reuse inode numbers.
func (c *coherence) newReference() string {
	dir := c.TempDir()
	c.must(unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"))
	c.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // otherwise it ends with the sandbox
	root := filepath.Join(dir, "shared")
	c.must(os.Mkdir(root, 0o755))
	return root
}

func (c *coherence) startHost(index int) *mountHost {
	h := &mountHost{index: index, stopped: make(chan struct{})}
	if index == isolatedHost {
		h.mount = c.mountOn(startInPIDNamespace)
	} else {
		h.mount = c.mount()
	}
	h.roots = [2]string{onReference: c.reference, onMount: h.path("shared")}
	c.must(os.MkdirAll(h.roots[onMount], 0o755))
	for range pollersEach {
		p := &poller{host: h, states: c.states, queue: c.polls}
		h.pollers.Go(func() { withoutSignals(p.run) })
	}
	c.Cleanup(func() {
		if c.Failed() { // calls may hang
			h.mayFail = true
			h.abort()
		}
		h.stopPollers()
		if err := h.closeAll(); err != nil && !h.mayFail {
			c.Errorf("%v: %v", h, err)
		}
	})
	return h
}

func (h *mountHost) String() string {
	if h.index == isolatedHost {
		return fmt.Sprintf("mount %d (own PID namespace)", h.ID)
	}
	return fmt.Sprint("mount ", h.ID)
}

// dismissPollers makes the pollers discard the results of their current calls, and end.
func (h *mountHost) dismissPollers() {
	if !h.isDismissed() {
		close(h.stopped)
	}
}

func (h *mountHost) isDismissed() bool {
	select {
	case <-h.stopped:
		return true
	default:
		return false
	}
}

func (h *mountHost) stopPollers() {
	h.dismissPollers()
	h.pollers.Wait()
}

func (h *mountHost) closeAll() (err error) {
	for _, held := range slices.Concat(h.files, h.dirs) {
		err = errors.Join(err, held.files[onReference].Close(), held.files[onMount].Close())
	}
	h.files, h.dirs = nil, nil
	return err
}

// startInPIDNamespace makes the process that start creates the first of a new PID namespace.
func startInPIDNamespace(start func() error) error {
	own, err := os.Open("/proc/self/ns/pid")
	if err != nil {
		return err
	}
	defer own.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWPID); err != nil {
		return err
	}
	err = start()
	return errors.Join(err, unix.Setns(int(own.Fd()), unix.CLONE_NEWPID))
}

// withoutSignals runs a function on a thread that gets none of the routine signals. They could interrupt a call that
// waits during a fault, and its outcome would be unknown.
func withoutSignals(run func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var routine, before unix.Sigset_t
	routine.Val[0] = 1<<(unix.SIGCHLD-1) | 1<<(unix.SIGURG-1)
	_ = unix.PthreadSigmask(unix.SIG_BLOCK, &routine, &before) // it fails only for invalid arguments
	run()
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
}

package sock

import (
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// closeBatch is how many descriptors a closer collects before it closes them.
const closeBatch = 32

// closer closes sockets without announcing a system call for each. Only os.File.Close takes a descriptor out of the
// poller, and that always announces. So the closer makes the descriptor refer to a placeholder (dup3), which closes the
// socket exactly as close does, and closes such descriptors in batches, which wake the runtime's monitor once.
type closer struct {
	// scarce is the descriptor number from which on none are held back. The kernel assigns the lowest free number, so
	// the process has half of its limit left until then.
	scarce uintptr

	mu          sync.Mutex
	placeholder int // refuses all I/O; -1 after stop
	held        []*os.File
}

func newCloser() (*closer, error) {
	fd, err := unix.Open("/", unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("open", err)
	}
	return &closer{scarce: uintptr(FileLimit() / 2), placeholder: fd}, nil
}

// opened notes a new descriptor.
func (c *closer) opened(fd uintptr) {
	if fd >= c.scarce {
		c.flush()
	}
}

// close closes f's socket, whose descriptor is fd, and wakes whoever waits for it. It is called once for each file.
func (c *closer) close(f *os.File, fd uintptr) error {
	c.mu.Lock()
	if c.placeholder < 0 || fd >= c.scarce || !c.replace(fd) {
		c.mu.Unlock()
		return f.Close()
	}
	err := f.SetDeadline(time.Unix(1, 0))
	c.held = append(c.held, f)
	full := len(c.held) >= closeBatch
	c.mu.Unlock()
	if full {
		c.flush()
	}
	return err
}

func (c *closer) replace(fd uintptr) bool {
	_, _, errno := syscall.RawSyscall(unix.SYS_DUP3, uintptr(c.placeholder), fd, unix.O_CLOEXEC)
	return errno == 0
}

// flush closes the descriptors that are held back.
func (c *closer) flush() {
	c.mu.Lock()
	held := c.held
	c.held = nil
	c.mu.Unlock()
	for _, f := range held {
		_ = f.Close() // a placeholder has nothing to report
	}
}

// stop releases all descriptors. Sockets are closed in the ordinary way from then on.
func (c *closer) stop() error {
	c.mu.Lock()
	fd := c.placeholder
	c.placeholder = -1
	c.mu.Unlock()
	c.flush()
	return os.NewSyscallError("close", unix.Close(fd))
}

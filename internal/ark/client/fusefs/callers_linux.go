package fusefs

import (
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/prometheus/procfs"

	"gopherwood/internal/ark/metadata/namespace"
)

// callers finds the processes of the threads that remove files, for the trash.
type callers struct {
	mu      sync.Mutex
	threads map[uint32]namespace.Process // without the user
	since   time.Time                    // thread IDs are reused, so they are kept only briefly
}

// remover returns wire.Command.By for a request.
func (m *mount) remover(in *fuse.InHeader) *namespace.Process {
	if !m.client.KeepsTrash() {
		return nil
	}
	p := m.callers.processOf(in.Pid)
	p.UID = in.Uid
	return &p
}

func (c *callers) processOf(thread uint32) namespace.Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.since) > callersFor {
		c.threads, c.since = make(map[uint32]namespace.Process), time.Now()
	}
	p, known := c.threads[thread]
	if !known {
		if proc, err := procfs.NewProc(int(thread)); err == nil { // it may be in another PID namespace
			status, _ := proc.NewStatus() // it may have ended
			p = namespace.Process{PID: uint32(status.TGID), Program: status.Name}
		}
		c.threads[thread] = p
	}
	return p
}

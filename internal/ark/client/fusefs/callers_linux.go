package fusefs

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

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
		status, _ := os.ReadFile("/proc/" + strconv.FormatUint(uint64(thread), 10) + "/status") // it may be in another PID namespace
		p = parseProcess(string(status))
		c.threads[thread] = p
	}
	return p
}

// parseProcess reads the file status; see proc(5).
func parseProcess(status string) (p namespace.Process) {
	for line := range strings.Lines(status) {
		switch key, value, _ := strings.Cut(line, ":"); key {
		case "Name":
			p.Program = strings.TrimSpace(value)
		case "Tgid":
			pid, _ := strconv.ParseUint(strings.TrimSpace(value), 10, 32)
			p.PID = uint32(pid)
			return p
		}
	}
	return p
}

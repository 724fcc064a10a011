package fusefs

import (
	"math"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// opNames are FUSE's operations that mount.serve executes, by their codes.
var opNames = [...]string{
	1: "lookup", 3: "getattr", 4: "setattr", 5: "readlink", 6: "symlink", 8: "mknod", 9: "mkdir", 10: "unlink", 11: "rmdir", 12: "rename", 13: "link",
	14: "open", 15: "read", 16: "write", 20: "fsync", 21: "setxattr", 22: "getxattr", 23: "listxattr", 24: "removexattr", 25: "flush",
	28: "readdir", 31: "getlk", 32: "setlk", 33: "setlkw", 35: "create", 43: "fallocate", 45: "rename", 51: "create",
}

// counters are a mount's statistics.
type counters struct {
	requests [len(opNames)]struct{ count, nanoseconds atomic.Int64 }
	errors   [math.MaxUint8 + 1]atomic.Int64 // by errno
}

func (c *counters) noteRequest(opcode uint32, began time.Time) {
	if int(opcode) < len(c.requests) {
		c.requests[opcode].count.Add(1)
		c.requests[opcode].nanoseconds.Add(int64(time.Since(began)))
	}
}

// Stats returns the mount's statistics. It does not wait for the servers.
func (fs *FS) Stats() Stats {
	m := fs.m
	s := Stats{
		Connected: m.isConnected(), Evicted: m.client.Evicted(), Requests: make(map[string]Requests), Errors: make(map[string]int64), Slow: m.stalls.len(),
		OpenFiles: m.open.len(), DirtyBytes: m.cache.Dirty(),
	}
	s.ReadBytes, s.WrittenBytes = m.client.Traffic()
	for opcode, op := range opNames {
		if r, sum := &m.counters.requests[opcode], s.Requests[op]; op != "" {
			s.Requests[op] = Requests{sum.Count + r.count.Load(), sum.Time + time.Duration(r.nanoseconds.Load())}
		}
	}
	for errno := range m.counters.errors {
		if n := m.counters.errors[errno].Load(); n > 0 {
			s.Errors[unix.ErrnoName(syscall.Errno(errno))] = n
		}
	}
	return s
}

package leader

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// History is what a metadata server remembers for its terms as the leader.
type History struct {
	started   time.Time
	handovers handovers

	mu      sync.Mutex
	foreign map[uint16]foreignServer // guarded by mu
}

// NewHistory returns the History of a server that is starting.
func NewHistory() *History {
	return &History{started: time.Now(), foreign: make(map[uint16]foreignServer)}
}

// foreignServer is a storage server whose heartbeats name another file system. Those are the only evidence left when
// the metadata servers have lost all their data, and would otherwise serve a new, empty file system.
type foreignServer struct {
	fileSystem uint64
	at         time.Time
}

// NoteForeignServer records a heartbeat that names another file system.
func (h *History) NoteForeignServer(server uint16, fileSystem uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.foreign[server] = foreignServer{fileSystem, time.Now()}
}

// foreignServers returns those that were heard within some time, and have not joined since.
func (l *Leader) foreignServers(within time.Duration) (servers []uint16) {
	own, h := l.state.Cluster().ID, l.cfg.History
	h.mu.Lock()
	heard := maps.Clone(h.foreign)
	h.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(heard)) {
		if s := heard[id]; s.fileSystem != own && time.Since(s.at) < within && !l.seen[id].up() {
			servers = append(servers, id)
		}
	}
	return servers
}

// hasLostFileSystem reports whether a new file system must not be created, because another one may be running here.
func (l *Leader) hasLostFileSystem() bool {
	servers := l.foreignServers(foreignTime / 10)
	if len(servers) == 0 {
		return l.cfg.Servers > 1 && time.Since(l.cfg.History.started) < foreignWait
	}
	reason := fmt.Sprintf("servers %v have the disks of an earlier file system, "+
		"whose metadata the metadata servers lack: "+
		"bring it back with gopherwood ark recover, or stop those servers to create an empty one", servers)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waitReason != reason {
		l.waitReason = reason
		l.log.Error("no file system is created: " + reason)
	}
	return true
}

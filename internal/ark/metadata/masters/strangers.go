package masters

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// strangers are the storage servers whose heartbeats name another file system. They are the only evidence left when
// the metadata servers have lost all their data, and would otherwise serve a new, empty file system.
type strangers struct {
	since time.Time // when this server started

	mu    sync.Mutex
	heard map[uint16]stranger
}

type stranger struct {
	fileSystem uint64
	at         time.Time
}

func (s *strangers) note(server uint16, fileSystem uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.heard == nil {
		s.heard = make(map[uint16]stranger)
	}
	s.heard[server] = stranger{fileSystem, time.Now()}
}

// strangers returns those that were heard within some time, and have not joined since.
func (l *leader) strangers(within time.Duration) (servers []uint16) {
	f, _ := l.m.state.currentCluster()
	all := &l.m.strangers
	all.mu.Lock()
	heard := maps.Clone(all.heard)
	all.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(heard)) {
		if s := heard[id]; s.fileSystem != f.ID && time.Since(s.at) < within && !l.seen[id].up() {
			servers = append(servers, id)
		}
	}
	return servers
}

// hasLostFileSystem reports whether a new file system must not be created, because another one may be running here.
func (l *leader) hasLostFileSystem() bool {
	servers := l.strangers(strangerTime / 10)
	if len(servers) == 0 {
		return l.m.cfg.Servers > 1 && time.Since(l.m.strangers.since) < strangerWait
	}
	reason := fmt.Sprintf("servers %v have the disks of an earlier file system, "+
		"whose metadata the metadata servers lack: "+
		"bring it back with gopherwood ark recover, or stop those servers to create an empty one", servers)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waitReason != reason {
		l.waitReason = reason
		l.m.cfg.Logger.Error("no file system is created: " + reason)
	}
	return true
}

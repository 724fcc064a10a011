package storage

import (
	"path/filepath"
	"sync/atomic"

	"gopherwood/internal/ark/metadata/leader"
)

// metadataSpace watches the file system that holds this server's metadata. The zero value suits a server without any.
type metadataSpace struct {
	capacity atomic.Uint64
	reserve  atomic.Uint64 // for copies of its database, beyond the fixed reserves
	missing  atomic.Uint64 // of those reserves
	tight    atomic.Bool   // too low for inline data
}

func (m *metadataSpace) watch(s *Server) {
	fsys := s.cfg.FS(filepath.Dir(s.cfg.MasterDir))
	for s.sleep(heartbeatInterval) {
		reserve := leader.MetadataCopies * s.cfg.MetadataBytes()
		capacity, _ := fsys.Capacity(s.cfg.MasterDir) // 0 is unknown
		free, err := fsys.Free(s.cfg.MasterDir)
		m.capacity.Store(capacity)
		m.reserve.Store(reserve)
		if err != nil {
			free = unknownSpace
		}
		m.missing.Store(max(free, leader.MetadataReserveBytes+reserve) - free)
		need := leader.InlineReserveBytes + 2*reserve
		if m.tight.Load() { // so that a compaction does not flip it
			need += need / 8
		}
		m.tight.Store(free < need)
	}
}

// leftOn returns a disk's free space less the metadata's reserve, if they share a file system. File systems of equal
// capacity are assumed to be the same.
func (m *metadataSpace) leftOn(capacity, free uint64) uint64 {
	if capacity != m.capacity.Load() {
		return free
	}
	return free - min(free, m.reserve.Load())
}

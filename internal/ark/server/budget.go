package server

import (
	"fmt"

	"gopherwood/internal/ark/common/database"
)

const (
	baseDescriptors = 32 // for listeners, the metadata log, and links to other servers
	diskDescriptors = 48 // for a disk's first file of each block size, their checksums, and the log of its table
	minConnections  = 32
	handleShare     = 8 // further handles of block files get this fraction of what is left
)

// descriptorBudget divides the limit of open files. The databases take up to a quarter of it, and the admin port a
// sixteenth.
type descriptorBudget struct {
	connections int
	handles     int // see chunkstore.Config.Handles
}

func budgetDescriptors(limit, disks int) (descriptorBudget, error) {
	fixed := baseDescriptors + disks*diskDescriptors
	left := limit - limit/4 - limit/16 - fixed
	b := descriptorBudget{connections: min(limit/2, left-left/handleShare), handles: left / handleShare / 2}
	if b.connections < minConnections {
		return b, fmt.Errorf("the limit of %d open files is too low for a server with %d disks: "+
			"raise it to at least %d (LimitNOFILE, ulimit -n)", limit, disks, 2*(fixed+minConnections))
	}
	return b, nil
}

// A memory limit bounds the cache to these fractions of it.
const defaultCacheShare, maxCacheShare = 8, 2

// cacheBytes returns the size of the cache. One that the memory limit can't hold is reduced, with a warning.
func cacheBytes(cfg *Config) int64 {
	fit := func(want, share int64) int64 {
		if cfg.MemoryLimit == 0 {
			return want
		}
		return min(want, max(database.MinCacheBytes, cfg.MemoryLimit/share))
	}
	if cfg.CacheBytes == 0 {
		return fit(database.DefaultCacheBytes, defaultCacheShare)
	}
	size := fit(cfg.CacheBytes, maxCacheShare)
	if size < cfg.CacheBytes {
		cfg.Logger.Warn("the metadata cache is reduced to half of the memory limit; raise the limit to use all of it",
			"cache_mib", size>>20, "limit_mib", cfg.MemoryLimit>>20)
	}
	return size
}

// OutsideHeap is how much memory the server may allocate outside Go's heap, for its databases.
func (s *Server) OutsideHeap() int64 { return s.cache.OutsideHeap() }

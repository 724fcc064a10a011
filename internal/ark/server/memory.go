package server

import "gopherwood/internal/ark/common/database"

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

package fusefs

import "time"

const (
	// DefaultMemory and MinMemory are the default and the least of Config.Memory.
	DefaultMemory = 512 << 20
	MinMemory     = 64 << 20
	// DefaultCacheTimeout is that of Config.CacheTimeout.
	DefaultCacheTimeout = time.Second
)

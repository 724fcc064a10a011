package fusefs

import "time"

const (
	// DefaultMemory and MinMemory are the default and the minimum of Config.Memory.
	DefaultMemory = 512 << 20
	MinMemory     = 64 << 20
	// DefaultCacheTimeout is the default of Config.CacheTimeout.
	DefaultCacheTimeout = time.Second
)

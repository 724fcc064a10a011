package kv

const (
	spillKeys     = 4096 // see Store.Full; a spill takes a few milliseconds
	spillBytes    = 1 << 20
	changesDegree = 8 // of Store's B-tree: the first change after a view copies its nodes

	cachedKeys     = 16_384 // in each of the two generations of a cache, at about 150 bytes each
	maxCachedBytes = 256    // of a value
)

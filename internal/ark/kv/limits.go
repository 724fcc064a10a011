package kv

const (
	spillKeys     = 4096 // see Store.Full; a spill takes a few milliseconds
	spillBytes    = 1 << 20
	changesDegree = 8 // of Store's B-tree: the first change after a view copies its nodes
)

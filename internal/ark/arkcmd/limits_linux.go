package arkcmd

const (
	programBytes = 26 << 20 // of a mount's memory that are its code, which the Go runtime does not count
	garbageShare = 8        // of it, as a divisor, that garbage may take however small the heap is
)

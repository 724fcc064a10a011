package placement

const (
	// MaxDisks bounds the disks of a table, which needs a counter for each pair.
	MaxDisks = 4096
	// MaxChains bounds the chains of a table.
	MaxChains = 1 << 18

	maxSwaps      = 12_000_000 // in one search: about a second, or several for the largest tables
	swapsPerChain = 80_000     // so that small tables finish sooner if no optimal one exists
	orderPerChain = 3000       // swaps within chains, per chain
)

package placement

const (
	// MaxDisks is how many disks a table has room for: each pair of them is counted.
	MaxDisks = 4096
	// MaxChains is how many chains it has at most.
	MaxChains = 1 << 18

	maxExchanges      = 12_000_000 // while looking for a table: a second, or some for the largest
	exchangesPerChain = 80_000     // so that small ones end sooner if there is no best table
	orderPerChain     = 3000       // exchanges of places within chains, for each of them
)

//go:build race

package cutover

// defaultSeeds is small, as the race detector makes a seed seven times as slow.
const defaultSeeds = 2

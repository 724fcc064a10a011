//go:build !race

package cutover

const defaultSeeds = 12

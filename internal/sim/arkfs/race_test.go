//go:build race

package arkfs

import "testing"

// defaultSeeds is small, as the race detector makes a seed seven times as slow.
const defaultSeeds = 1

func skipUnderRace(t *testing.T) { t.Skip("runs without the race detector") }

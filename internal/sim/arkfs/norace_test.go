//go:build !race

package arkfs

import "testing"

const defaultSeeds = 2

func skipUnderRace(*testing.T) {}

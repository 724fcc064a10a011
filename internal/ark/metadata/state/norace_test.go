//go:build !race

package state

import "testing"

const (
	commands         = 2000
	firstSeed, seeds = 3, 1 // a short one: each restart opens a database
)

func skipUnderRace(*testing.T) {}

//go:build race

package state

import "testing"

// The race detector takes ten times as long.
const (
	commands         = 300  // how many the state machine is checked with
	firstSeed, seeds = 3, 1 // of simulations; this one is short
)

// skipUnderRace skips a test that opens hundreds of databases, which takes ten times as long under the race detector.
func skipUnderRace(t *testing.T) { t.Skip("it runs without the race detector") }

//go:build race

package database

import "testing"

// skipUnderRace skips a test that opens hundreds of databases, which takes ten times as long under the race detector.
func skipUnderRace(t *testing.T) { t.Skip("it runs without the race detector") }

//go:build race

package chunkstore

import "testing"

// skipUnderRace skips a test that opens hundreds of databases or fills a large one, which takes ten times as long under the race detector.
func skipUnderRace(t *testing.T) { t.Skip("it runs without the race detector") }

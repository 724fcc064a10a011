//go:build !race

package filecache

import "testing"

// TestAppendEndsAtTheLostChunk runs a server for the length of a write lease, which is slow with the race detector.
func TestAppendEndsAtTheLostChunk(t *testing.T) { loseChunk(t, appends) }

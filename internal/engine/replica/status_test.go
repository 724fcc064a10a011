package replica

import (
	"testing"

	"gopherwood/internal/engine/node"
)

func TestLastIndexCoversWhatOtherDisksHaveCommitted(t *testing.T) {
	for stored, want := range map[uint64]uint64{3: 4, 4: 4, 5: 5} {
		if s := statusOf(node.Status{Applied: 4, Commit: 4, LastIndex: stored}); s.LastIndex != want {
			t.Errorf("with %d entries stored and 4 committed, LastIndex is %d, want %d", stored, s.LastIndex, want)
		}
	}
}

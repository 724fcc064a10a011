package fsck

import (
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/metadata/namespace"
)

// TestTruncatedChunkIsNotRecorded: a range that is about to be cut would be reported as missing from then on.
func TestTruncatedChunkIsNotRecorded(t *testing.T) {
	f := newFake(t)
	id := f.put("truncated", 100)
	f.store(id, 0, chain.Listed{Length: 100, Pending: 30}, 1, 2)
	c := namespace.Contents{Tree: f.Names}
	if err := c.Truncate(id, 30, 0, 0); err != nil {
		t.Fatal(err)
	}
	a, _ := f.Names.Stat(id)
	if err := c.FinishTruncate(id, a.Truncations); err != nil {
		t.Fatal(err)
	}
	if f.run(Options{}); len(f.commands) != 0 {
		t.Errorf("recorded: %+v", f.commands[0].Files)
	}
}

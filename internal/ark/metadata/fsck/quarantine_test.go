package fsck

import (
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/metadata/namespace"
)

// TestQuarantineOfRemovedFile: a removed file can stay open indefinitely, and its quarantined chunks block moves.
func TestQuarantineOfRemovedFile(t *testing.T) {
	f := newFake(t)
	f.store(f.file("removed", 100, 0), 0, chain.Listed{Quarantined: 1, Version: chain.Version{Seq: 9}}, 1)
	if err := f.Names.Remove(0, namespace.Root, "removed", false); err != nil {
		t.Fatal(err)
	}
	if r := f.run(Options{}); f.released != 0 || r.Summary.Quarantined != 1 {
		t.Errorf("without consent: %d released, %+v", f.released, r.Summary)
	}
	if r := f.run(Options{DeleteOrphans: true}); f.released != 1 || r.Summary.Quarantined != 0 || f.purged != nil {
		t.Errorf("%d released, %v purged, %+v", f.released, f.purged, r.Summary)
	}
}

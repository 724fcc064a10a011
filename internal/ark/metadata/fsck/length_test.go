package fsck

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// A chunk may hold a write beyond the length that was never acknowledged. A promotion may drop it.
func TestRecordsOnlyWithinTheLength(t *testing.T) {
	f := newFake(t)
	id := f.file("appended", 30, 0, 1)
	f.run(Options{})
	want := []wire.FileRange{{Inode: id, Range: namespace.Range{End: 30}}}
	if len(f.commands) != 1 || !slices.Equal(f.commands[0].Files, want) {
		t.Fatalf("recorded: %+v", f.commands)
	}
	namespace.WrittenOf(f.Names).Add(id, want[0].Range)
	if f.run(Options{}); len(f.commands) != 0 {
		t.Errorf("recorded again: %+v", f.commands[0].Files)
	}
}

// Earlier releases have recorded such ranges.
func TestRangesBeyondTheLengthAreNotMissing(t *testing.T) {
	f := newFake(t)
	for name, stored := range map[string]int64{"readable": 30, "short": 29} {
		id := f.file(name, 30)
		namespace.WrittenOf(f.Names).Add(id, namespace.Range{End: 2 * chunkBytes})
		f.store(id, 0, chain.Listed{Length: stored}, 1, 2)
	}
	f.run(Options{}, "/short missing 0")
}

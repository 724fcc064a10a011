package chunkstore

import (
	"bytes"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func openPOSIX(t testing.TB, fs vfs.FS) *Disk {
	t.Helper()
	d := mustOpen(t, fs)
	return d
}

func TestTruncateAndPieces(t *testing.T) {
	mem, data := vfstest.NewMem(1), testData(1, 100_000)
	d := openPOSIX(t, mem)
	pieces := chain.Change{Data: data[:30], Pieces: []chain.Piece{{Offset: 5, Length: 10}, {Offset: 80_000, Length: 20}}}
	scattered := func(old []byte) []byte { return overlay(overlay(old, 5, data[:10]), 80_000, data[10:30]) }
	for n, step := range []struct {
		change chain.Change
		want   []byte
	}{
		{chain.Change{Truncate: true, Offset: 9}, nil},
		{pieces, scattered(nil)},
		{chain.Change{Data: data}, data},
		{chain.Change{Truncate: true, Offset: 200_000}, data},
		{chain.Change{Truncate: true, Offset: 70_001}, data[:70_001]},
		{pieces, scattered(data[:70_001])},
		{chain.Change{Truncate: true}, nil},
		{chain.Change{Whole: true}, nil}, // as a resync copies it
		{chain.Change{Data: data[:9]}, data[:9]},
		{chain.Change{Truncate: true, Offset: 9}, data[:9]},
	} {
		commitIt(t, d, "a", uint64(2*n+1), step.change)
		mustClose(t, d)
		d = mustOpen(t, mem)
		if got := content(t, d, "a"); got == nil || !bytes.Equal(got, step.want) || len(d.List(target, "", "", 9)) != 1 {
			t.Fatalf("step %d: %d bytes, want %d", n, len(got), len(step.want))
		}
	}
	mustClose(t, d)
}

func TestTruncateCorrupt(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := openPOSIX(t, mem)
	defer mustClose(t, d)
	commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 100_000)})
	if err := mem.FlipBit("/d/blocks/128k.0", 70_000, 1); err != nil {
		t.Fatal(err)
	}
	for n, length := range []int64{80_000, 80_000, 10, 0} {
		commitIt(t, d, "a", uint64(n+2), chain.Change{Truncate: true, Offset: length})
		if got := d.Describe(target, "a"); got.Length != length || got.Corrupt != (length > 0) {
			t.Errorf("truncated to %d: %+v", length, got)
		}
	}
	commitIt(t, d, "b", 1, chain.Change{Whole: true, Lost: true}) // its length is unknown
	if commitIt(t, d, "b", 2, chain.Change{Truncate: true, Offset: 10}); !d.Describe(target, "b").Corrupt {
		t.Error("a chunk whose data nobody has is taken for an empty one")
	}
}

// TestAppendAfterTruncation: the longer version keeps its data while it is being read.
func TestAppendAfterTruncation(t *testing.T) {
	d, data := openPOSIX(t, vfstest.NewMem(1)), testData(1, 100_000)
	defer mustClose(t, d)
	commitIt(t, d, "a", 1, chain.Change{Data: data})
	old := d.Committed(target, "a")
	defer old.Release()
	commitIt(t, d, "a", 2, chain.Change{Truncate: true, Offset: 50_000})
	commitIt(t, d, "a", 3, chain.Change{Offset: 60_000, Data: testData(2, 10)})
	if got, err := old.Read(0, len(data)); err != nil || !bytes.Equal(got.Bytes, data) {
		t.Errorf("the older version has changed: %v", err)
	}
	if !bytes.Equal(content(t, d, "a"), overlay(data[:50_000], 60_000, testData(2, 10))) {
		t.Error("the newer version is wrong")
	}
}

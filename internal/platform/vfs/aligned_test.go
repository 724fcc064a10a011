package vfs

import "testing"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAlignedBuffer(t *testing.T) {
	for _, n := range []int{0, 1, 4096, 4097, 1 << 20} {
		if b := AlignedBuffer(n); len(b) != n || cap(b) != n || n > 0 && !IsAligned(b[:n&^(BlockSize-1)], 0) {
			t.Errorf("AlignedBuffer(%d): length %d, capacity %d", n, len(b), cap(b))
		}
	}
}

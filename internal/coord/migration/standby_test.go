package migration

import "testing"

// TestContinues: after ZooKeeper has had the say again the history begins anew. What came before that has a gap behind it.
func TestContinues(t *testing.T) {
	b := &standbyState{}
	b.continues(5, 1<<32)
	b.history.Reach(1<<32 + 1)
	b.continues(1<<32+9, 2<<32)
	for zxid, want := range map[int64]bool{5: false, 1 << 32: false, 1<<32 + 1: false, 1<<32 + 9: true, 2 << 32: true} {
		if b.history.Has(zxid) != want {
			t.Errorf("a ZooKeeper with transaction %x lacks nothing: %v", zxid, !want)
		}
	}
}

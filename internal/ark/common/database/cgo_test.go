//go:build cgo

package database

import "testing"

func TestCacheIsOutsideTheHeapWithCgo(t *testing.T) {
	c := NewCache(MinCacheBytes, 3)
	defer c.Close()
	if got := c.OutsideHeap(); got < MinCacheBytes+3*memTableBytes {
		t.Errorf("%d bytes lack the cache or the memtables", got)
	}
}

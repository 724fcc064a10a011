// Package buffer pools memory for data in flight between disks and connections. Buffers are aligned for direct I/O.
package buffer

import (
	"math/bits"
	"sync"
	"unsafe"

	"gopherwood/internal/platform/vfs"
)

// MaxBytes is the largest size that is kept for reuse.
const MaxBytes = 16 << 20

const smallest = 12 // log2 of the smallest size

var pools [24 - smallest + 1]sync.Pool // by size, each a power of two

// Poison makes Put overwrite the start of each page, which exposes a use after it. Tests set it before they start.
var Poison bool

// Get returns n bytes with arbitrary contents. Their capacity is at least n rounded up to whole pages, and a power of
// two up to MaxBytes.
func Get(n int) []byte {
	c := max(bits.Len(uint(max(n, 1)-1)), smallest) - smallest
	if c >= len(pools) {
		return vfs.AlignedBuffer((n + vfs.BlockSize - 1) / vfs.BlockSize * vfs.BlockSize)[:n]
	}
	if p, ok := pools[c].Get().(*byte); ok {
		return unsafe.Slice(p, 1<<(c+smallest))[:n]
	}
	return vfs.AlignedBuffer(1 << (c + smallest))[:n]
}

// Put returns a buffer from Get or Borrow. It must not be used afterward. If that is uncertain, leave it to the
// garbage collector instead.
func Put(b []byte) {
	n := cap(b)
	for at := 0; Poison && at < n; at += vfs.BlockSize {
		copy(b[at:n], "poisoned")
	}
	if huge.put(b) || n < 1<<smallest || n > MaxBytes || n&(n-1) != 0 {
		return
	}
	pools[bits.Len(uint(n))-1-smallest].Put(unsafe.SliceData(b[:n]))
}

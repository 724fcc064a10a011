package buffer

import (
	"testing"
	"unsafe"

	"gopherwood/internal/platform/vfs"
)

func TestGet(t *testing.T) {
	for _, n := range []int{0, 1, 4096, 4097, 1 << 20, MaxBytes, MaxBytes + 1} {
		for range 3 {
			b := Get(n)
			if len(b) != n || cap(b)%vfs.BlockSize != 0 || cap(b) < n || uintptr(unsafe.Pointer(unsafe.SliceData(b)))%vfs.BlockSize != 0 {
				t.Errorf("Get(%d): %d bytes of %d at %p", n, len(b), cap(b), unsafe.SliceData(b))
			}
			Put(b)
		}
	}
}

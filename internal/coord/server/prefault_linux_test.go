package server

import (
	"os"
	"slices"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestPopulate(t *testing.T) {
	page := os.Getpagesize()
	b, err := unix.Mmap(-1, 0, 6*page, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(b)
	_ = unix.Madvise(b, unix.MADV_NOHUGEPAGE) // it fails if there are none
	if err := unix.Madvise(b[:page], unix.MADV_POPULATE_WRITE); err != nil {
		t.Skip(err)
	}
	b[1] = 7
	populate([][]byte{b[1 : page+1], b[page+1 : 2*page+1], b[4*page+1 : 4*page+2]})
	mapped := make([]byte, 6)
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), uintptr(unsafe.Pointer(&mapped[0]))); errno != 0 {
		t.Skip(errno)
	}
	if want := []byte{1, 1, 1, 0, 1, 0}; !slices.Equal(mapped, want) || b[1] != 7 {
		t.Errorf("mapped pages %v, want %v; byte %d, want 7", mapped, want, b[1])
	}
}

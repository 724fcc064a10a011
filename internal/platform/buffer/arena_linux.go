package buffer

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// allocateHuge returns an arena that gets transparent huge pages, or nil if the kernel has none.
func allocateHuge() *[arenaBytes]byte {
	all := make([]byte, arenaBytes+hugePageBytes)
	aligned := (*[arenaBytes]byte)(all[-uintptr(unsafe.Pointer(&all[0]))%hugePageBytes:])
	if unix.Madvise(aligned[:], unix.MADV_HUGEPAGE) != nil {
		return nil
	}
	_ = unix.Madvise(aligned[:], unix.MADV_DONTNEED) // it may have small pages from an earlier use
	return aligned
}

// populate faults memory in. That can wait for the kernel to compact memory, and within a system call it does not hold
// up other goroutines. Before Linux 5.14 the first use faults it in instead.
func populate(b []byte) { _ = unix.Madvise(b, unix.MADV_POPULATE_WRITE) }

package buffer

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// mapHuge reserves an arena that gets transparent huge pages. It returns nil if the kernel refuses.
func mapHuge() *[arenaBytes]byte {
	const access, flags = unix.PROT_READ | unix.PROT_WRITE, unix.MAP_PRIVATE | unix.MAP_ANON
	all, err := unix.Mmap(-1, 0, arenaBytes+hugePageBytes, access, flags)
	if err != nil {
		return nil
	}
	aligned := (*[arenaBytes]byte)(all[-uintptr(unsafe.Pointer(&all[0]))%hugePageBytes:])
	if unix.Madvise(aligned[:], unix.MADV_HUGEPAGE) != nil {
		_ = unix.Munmap(all) // it has never been used
		return nil
	}
	return aligned
}

// populate faults memory in, within a system call. Before Linux 5.14 the first use does that instead.
func populate(b []byte) { _ = unix.Madvise(b, unix.MADV_POPULATE_WRITE) }

package server

import (
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// populateBytes is where a call ends. Like a page fault, it holds its CPU without the scheduler's knowledge.
const populateBytes = 512 << 10

// populate maps the pages of pieces as if they were written, with one call for each run of adjacent pieces. Their
// contents do not change. Kernels before 5.14 refuse, and map each page when it is first written.
func populate(pieces [][]byte) {
	page := uintptr(os.Getpagesize())
	address := func(i int) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(pieces[i]))) }
	for i := 0; i < len(pieces); {
		from, to := address(i)&^(page-1), address(i)
		for ; i < len(pieces) && address(i) == to && to-from < populateBytes; i++ {
			to += uintptr(len(pieces[i]))
		}
		if _, _, errno := unix.RawSyscall(unix.SYS_MADVISE, from, to-from, unix.MADV_POPULATE_WRITE); errno != 0 {
			break
		}
	}
	runtime.KeepAlive(pieces)
}

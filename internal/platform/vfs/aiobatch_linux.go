//go:build linux && (amd64 || arm64)

package vfs

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// aioBatch submits many reads with one io_submit, so the device is notified once. Unlike a single request of an aioFile,
// a batch is worth a thread that waits for it.
type aioBatch struct {
	context  uintptr // the kernel's aio_context_t
	requests [BatchReads]iocb
	list     [BatchReads]*iocb
	events   [BatchReads]ioEvent
}

// newAIOBatch returns a batch without a context if the kernel refuses one.
func newAIOBatch(refuse refusals) *aioBatch {
	b := &aioBatch{}
	if refuse.ask(callSetup) == nil && refuse.ask(callSubmit) == nil && refuse.ask(callDirectRead) == nil {
		_, _, _ = unix.Syscall(unix.SYS_IO_SETUP, BatchReads, uintptr(unsafe.Pointer(&b.context)), 0)
	}
	return b
}

// close waits for requests in flight. b may be nil.
func (b *aioBatch) close() {
	if b != nil && b.context != 0 {
		_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, b.context, 0, 0)
		b.context = 0
	}
}

// FetchAll implements Fetcher. Reads that do not succeed in full are repeated as plain ones, which also explain the error.
func (a *aioFile) FetchAll(reads []Read, progress func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.batch == nil && !a.closed {
		a.batch = newAIOBatch(a.refuse)
	}
	if a.closed || a.batch.context == 0 {
		readAll(a.directFile, reads, progress)
		return
	}
	done := a.batch.run(uint32(a.Fd()), reads, progress)
	for i := range reads {
		if r := &reads[i]; !done[i] {
			_, r.Err = a.directFile.ReadAt(r.Bytes, r.Offset)
			progress()
		}
	}
}

// run reports which reads have filled their buffers. The kernel uses none of them afterward.
func (b *aioBatch) run(fd uint32, reads []Read, progress func()) (done [BatchReads]bool) {
	var pins runtime.Pinner
	defer pins.Unpin()
	for i, r := range reads {
		pins.Pin(unsafe.SliceData(r.Bytes))
		b.requests[i] = iocb{data: uint64(i), opcode: iocbPread, fd: fd, buf: uint64(uintptr(unsafe.Pointer(unsafe.SliceData(r.Bytes)))), bytes: uint64(len(r.Bytes)), offset: r.Offset}
		b.list[i] = &b.requests[i]
	}
	pending, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, b.context, uintptr(len(reads)), uintptr(unsafe.Pointer(&b.list)))
	for errno == 0 && pending > 0 {
		var n uintptr
		timeout := unix.NsecToTimespec(int64(progressEvery))
		if n, _, errno = unix.Syscall6(unix.SYS_IO_GETEVENTS, b.context, pending, pending, uintptr(unsafe.Pointer(&b.events)), uintptr(unsafe.Pointer(&timeout)), 0); errno == unix.EINTR {
			n, errno = 0, 0
		}
		if errno == 0 && n > 0 {
			progress()
			for _, e := range b.events[:n] {
				done[e.data] = e.res == int64(len(reads[e.data].Bytes))
			}
			pending -= n
		}
	}
	if errno != 0 && errno != unix.EAGAIN { // a container may forbid either call
		b.close()
	}
	return done
}

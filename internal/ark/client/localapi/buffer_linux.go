package localapi

import (
	"context"
	"syscall"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sys/unix"
)

// sharedBuffer is the memory that a connection shares with its caller, who may change it at any time.
type sharedBuffer struct {
	quota *semaphore.Weighted
	bytes []byte
}

func serveBuffer(_ context.Context, c *conn, q *request, r *response) error {
	if q.Bytes <= 0 || q.Bytes > maxBufferBytes {
		return refuse(syscall.EINVAL, "a buffer has 1 to %d bytes, not %d", maxBufferBytes, q.Bytes)
	}
	fd, err := c.buffer.replace(q.Bytes)
	if err == nil {
		r.fd = &fd
	}
	return err
}

// replace returns the descriptor of a new buffer. After an error the old one stays.
func (b *sharedBuffer) replace(n int) (fd int, err error) {
	growth := int64(max(0, n-len(b.bytes)))
	if !b.quota.TryAcquire(growth) {
		return 0, refuse(syscall.ENOMEM, "this user's buffers would exceed the limit of %d MiB: use fewer processes, or smaller batches", userBufferBytes>>20)
	}
	fd, bytes, err := sealedMemory(n)
	if err != nil {
		b.quota.Release(growth)
		return 0, refuse(syscall.ENOMEM, "cannot create shared memory: %v", err)
	}
	b.quota.Release(int64(len(b.bytes)-n) + growth)
	b.unmap()
	b.bytes = bytes
	return fd, nil
}

func (b *sharedBuffer) release() {
	b.quota.Release(int64(len(b.bytes)))
	b.unmap()
}

func (b *sharedBuffer) unmap() {
	if b.bytes != nil {
		_ = unix.Munmap(b.bytes) // it is mapped
		b.bytes = nil
	}
}

// sealedMemory maps a file that nobody can shrink, which would make an access fault.
func sealedMemory(n int) (fd int, bytes []byte, err error) {
	if fd, err = unix.MemfdCreate("ark-buffer", unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING); err != nil {
		return 0, nil, err
	}
	if err = unix.Ftruncate(fd, int64(n)); err == nil {
		_, err = unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, unix.F_SEAL_SHRINK|unix.F_SEAL_GROW|unix.F_SEAL_SEAL)
	}
	if err == nil {
		bytes, err = unix.Mmap(fd, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	}
	if err != nil {
		_ = unix.Close(fd) // nothing was written
	}
	return fd, bytes, err
}

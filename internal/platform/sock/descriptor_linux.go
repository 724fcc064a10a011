package sock

import (
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// descriptor is a socket in Go's poller. It is a syscall.RawConn that reports net.ErrClosed once closed is set, as those
// of package net do.
type descriptor struct {
	file   *os.File
	raw    syscall.RawConn
	closed atomic.Bool
}

// open takes f, which is in non-blocking mode. It fails if the poller had no room for it, which os.NewFile conceals.
func (d *descriptor) open(f *os.File) (err error) {
	d.file = f
	if d.raw, err = f.SyscallConn(); err != nil {
		return err
	}
	if f.SetDeadline(time.Time{}) != nil {
		return os.NewSyscallError("epoll_ctl", syscall.ENOMEM)
	}
	return nil
}

// SyscallConn implements syscall.Conn.
func (d *descriptor) SyscallConn() (syscall.RawConn, error) { return d, nil }

// Read implements syscall.RawConn.
func (d *descriptor) Read(f func(fd uintptr) bool) error {
	if d.closed.Load() {
		return net.ErrClosed
	}
	err := d.raw.Read(f)
	if d.closed.Load() { // f may have met the closer's placeholder
		return net.ErrClosed
	}
	return err
}

// Write implements syscall.RawConn.
func (d *descriptor) Write(f func(fd uintptr) bool) error {
	if d.closed.Load() {
		return net.ErrClosed
	}
	err := d.raw.Write(f)
	if d.closed.Load() {
		return net.ErrClosed
	}
	return err
}

// Control implements syscall.RawConn.
func (d *descriptor) Control(f func(fd uintptr)) error {
	if d.closed.Load() {
		return net.ErrClosed
	}
	err := d.raw.Control(f)
	if err != nil && d.closed.Load() {
		return net.ErrClosed
	}
	return err
}

// control makes the system call op.
func (d *descriptor) control(op string, call func(fd uintptr) error) error {
	var failed error
	if err := d.Control(func(fd uintptr) { failed = call(fd) }); err != nil {
		return err
	}
	return os.NewSyscallError(op, failed)
}

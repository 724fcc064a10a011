//go:build unix

package vfs

import (
	"errors"
	"slices"
	"syscall"
)

// Old kernels, containers (by seccomp) and filesystems refuse some calls. Each has a way round; these are the calls, for
// Refusing.
const (
	callDirectOpen  = "open, O_DIRECT"
	callDirectRead  = "read, O_DIRECT"
	callDirectWrite = "write, O_DIRECT"
	callSetup       = "io_setup"
	callEvent       = "eventfd"
	callSubmit      = "io_submit"
	callNoWait      = "io_submit, RWF_NOWAIT"
	callDataSync    = "fdatasync"
	callDirSync     = "fsync of a directory"
	callLock        = "flock"
	callAllocate    = "fallocate"
)

// Refusable are the calls that Refusing can refuse.
func Refusable() []string {
	return []string{callDirectOpen, callDirectRead, callDirectWrite, callSetup, callEvent, callSubmit, callNoWait, callDataSync, callDirSync, callLock, callAllocate}
}

// Refusing is OS where refuse answers for the kernel: it is asked before each of the Refusable calls, and an error is
// what that call gives. It is there for tests.
func Refusing(refuse func(call string) error) FS { return osFS{refuse} }

// refusals is what Refusing is given; nil refuses nothing.
type refusals func(call string) error

func (r refusals) ask(call string) error {
	if r == nil {
		return nil
	}
	return r(call)
}

// isRefusal says whether an error means that a call can't be had here, rather than that the disk failed it.
func isRefusal(err error) bool {
	var errno syscall.Errno
	refused := []syscall.Errno{syscall.EINVAL, syscall.ENOSYS, syscall.EPERM, syscall.EACCES, syscall.EOPNOTSUPP}
	return errors.As(err, &errno) && slices.Contains(refused, errno)
}

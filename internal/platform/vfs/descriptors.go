package vfs

import (
	"errors"
	"syscall"
	"time"
)

const (
	descriptorPause = 50 * time.Millisecond
	descriptorWait  = time.Minute
)

// AwaitDescriptor repeats an operation that opens a file, for up to a minute, while the process or the system has no
// descriptor left. Such a shortage says nothing about the disk, and usually ends when connections close.
func AwaitDescriptor(open func() error) error {
	for began := time.Now(); ; time.Sleep(descriptorPause) {
		if err := open(); !IsOutOfDescriptors(err) || time.Since(began) > descriptorWait {
			return err
		}
	}
}

// IsOutOfDescriptors reports whether an error is EMFILE or ENFILE.
func IsOutOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

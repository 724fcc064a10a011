package ark

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

var (
	// ErrUnknown says that nobody has answered in time: a change may have been made, or be made yet.
	ErrUnknown = errors.New("timed out; outcome unknown")
	// ErrNoSpace says that a disk is full.
	ErrNoSpace = errors.New("the disks are full: delete files, and wait 30 seconds")
	// ErrDamaged says that all copies of some data are damaged.
	ErrDamaged = errors.New("no replica has an intact copy of this data: run gopherwood ark fsck")
	// ErrMissing says that data which were written are on no replica. It matches ErrDamaged.
	ErrMissing = fmt.Errorf("part of the file is missing: %w", ErrDamaged)
	// ErrRemoved says that a file was removed or replaced while it was read. That can go on for half a minute.
	ErrRemoved = errors.New("the file was removed or replaced more than 30 seconds ago")
	// ErrSession says that the client was cut off or asleep for more than a minute: files that it was writing are
	// closed.
	ErrSession = errors.New("this client's session expired: files that it was writing are closed, and unnamed ones are deleted")
	// ErrNoDisks says that too few servers have come for data to be kept.
	ErrNoDisks = errors.New("the file system has no disks yet: gopherwood ark status shows what it is waiting for")
	errClosed  = errors.New("the client is closed")
	errNoFile  = errors.New("the metadata service's reply names no file; try again with a new client")
)

// outcome is the error of a command's reply. Without one, a command that opens or creates files has returned at least one.
func outcome(op wire.Op, d *wire.Done) error {
	if d.Error == 0 && len(d.Files) == 0 && (op == wire.Open || op == wire.Create || op == wire.Draft) {
		return errNoFile
	}
	return is(d.Error)
}

// is gives the masters' errors the names that Go's programs know.
func is(e namespace.Error) error {
	switch e {
	case 0:
		return nil
	case namespace.NotFound:
		return fs.ErrNotExist
	case namespace.Exists:
		return fs.ErrExist
	case namespace.NotDir:
		return syscall.ENOTDIR
	case namespace.IsDir:
		return syscall.EISDIR
	case namespace.NotEmpty:
		return syscall.ENOTEMPTY
	case namespace.Loop:
		return syscall.ELOOP
	}
	return e
}

// pathError says what could not be done with what.
func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}

package client

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/errclass"
)

// The errors of package ark, which describes them.
var (
	ErrUnknown     = errclass.Unavailable.New("timed out; outcome unknown")
	ErrNoSpace     = errors.New("the disks are full: remove files, or add disks")
	ErrDamaged     = errors.New("no replica has an intact copy of this data: run gopherwood ark fsck")
	ErrMissing     = fmt.Errorf("part of the file is missing: %w", ErrDamaged)
	ErrOverwritten = errors.New("the file was changed after the restored backup of the metadata, and may be " +
		"incomplete: replace it, remove it, or accept it with gopherwood ark fsck --accept-overwritten")
	ErrRemoved       = errors.New("the file was removed or replaced, and its data have been deleted")
	ErrSession       = errors.New("this client's session expired: its locks are released, files that it was writing are closed, and unnamed ones are deleted")
	ErrNoDisks       = errclass.Unavailable.New("the file system has no disks yet: gopherwood ark status shows what it is waiting for")
	ErrUpgradeNeeded = fmt.Errorf("%w until all servers of the cluster are upgraded; gopherwood ark status lists those that remain", errors.ErrUnsupported)
	ErrQuota         = fmt.Errorf("%w: remove files, or see gopherwood ark quota", syscall.EDQUOT)
	ErrReadOnly      = fmt.Errorf("%w: %v", syscall.EROFS, namespace.ReadOnly)
	ErrEvicted       = fmt.Errorf("an operator has evicted this client: start it again, or mount again%.0w", ErrSession)

	ErrLocked      error = namespace.Locked
	ErrNoAttribute error = namespace.NoAttribute
)

var (
	// ErrStale means that an inode given by number no longer exists. It matches fs.ErrNotExist.
	ErrStale = fmt.Errorf("%w any more", fs.ErrNotExist)
	// ErrClosed means that the client is closed.
	ErrClosed = errors.New("the client is closed")
	errNoFile = errors.New("the metadata service's reply names no file; try again with a new client")
)

// fileReplyOps are the commands whose replies describe at least one file.
var fileReplyOps = []wire.Op{
	wire.OpOpen, wire.OpCreate, wire.OpCreateTemp, wire.OpCreateAt, wire.OpSync, wire.OpReserveAppend, wire.OpTruncate,
	wire.OpDiscardUnsynced, wire.OpBeginCopy, wire.OpUnshare,
}

// outcome returns the error in a command's reply.
func outcome(op wire.Op, d *wire.Result) error {
	if d.Error == 0 && len(d.Files) == 0 && slices.Contains(fileReplyOps, op) {
		return errNoFile
	}
	return mapError(d.Error)
}

// mapRefusal converts the error of a request to the metadata servers.
func mapRefusal(err error) error {
	if refusal, ok := errors.AsType[*wire.Refusal](err); ok && *refusal == *wire.ErrNoRoomToMove {
		return ErrNoSpace
	}
	return err
}

// mapError converts a namespace error to its standard Go equivalent.
func mapError(e namespace.Error) error {
	if err, ok := equivalents[e]; ok {
		return err
	}
	return e
}

var equivalents = map[namespace.Error]error{
	0: nil, namespace.NotFound: fs.ErrNotExist, namespace.Stale: ErrStale, namespace.Exists: fs.ErrExist,
	namespace.NotDir: syscall.ENOTDIR, namespace.IsDir: syscall.EISDIR, namespace.NotEmpty: syscall.ENOTEMPTY,
	namespace.Loop: syscall.ELOOP, namespace.NoSpace: ErrNoSpace, namespace.OverQuota: ErrQuota,
	namespace.ReadOnly: ErrReadOnly,
}

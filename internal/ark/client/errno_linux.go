package client

import (
	"errors"
	"io/fs"
	"syscall"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// errnos are in the order in which they are tried. Any other error is EIO.
var errnos = []struct {
	err   error
	errno syscall.Errno
}{
	{ErrUnknown, syscall.EIO},
	{ErrStale, syscall.ESTALE},
	{ErrRemoved, syscall.ESTALE},
	{ErrNoSpace, syscall.ENOSPC},
	{ErrQuota, syscall.EDQUOT},
	{ErrReadOnly, syscall.EROFS},
	{namespace.IntoCache, syscall.EXDEV},
	{wire.ErrForbidden, syscall.EACCES},
	{namespace.Outside, syscall.EACCES},
	{ErrLocked, syscall.EAGAIN},
	{namespace.MappedElsewhere, syscall.ENOLCK},
	{ErrNoAttribute, syscall.ENODATA},
	{fs.ErrNotExist, syscall.ENOENT},
	{fs.ErrExist, syscall.EEXIST},
	{fs.ErrInvalid, syscall.EINVAL},
	{namespace.Invalid, syscall.EINVAL},
	{namespace.NotRegular, syscall.EINVAL},
	{namespace.TooLong, syscall.ENAMETOOLONG},
	{namespace.TooLarge, syscall.EFBIG},
	{namespace.TooMany, syscall.ENOSPC},
}

// Errno returns the errno that programs get for an error.
func Errno(err error) syscall.Errno {
	if errno, ok := err.(syscall.Errno); ok { // a wrapped errno comes from the network
		return errno
	}
	for _, e := range errnos {
		if errors.Is(err, e.err) {
			return e.errno
		}
	}
	return syscall.EIO
}

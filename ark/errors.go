package ark

import (
	"io/fs"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
)

var (
	// ErrUnknown means that a request timed out and its outcome is unknown: it may have been applied, or may still be.
	ErrUnknown = client.ErrUnknown
	// ErrNoSpace means that a disk is full.
	ErrNoSpace = client.ErrNoSpace
	// ErrDamaged means that no replica has an intact copy of some data.
	ErrDamaged = client.ErrDamaged
	// ErrMissing means that data that was written is on no replica. It matches ErrDamaged.
	ErrMissing = client.ErrMissing
	// ErrOverwritten means that a file was changed after the backup that the metadata was restored from.
	ErrOverwritten = client.ErrOverwritten
	// ErrRemoved means that a file was removed or replaced while open for reading, and has since been
	// garbage-collected. This happens only if the client was disconnected, or not all servers are upgraded.
	ErrRemoved = client.ErrRemoved
	// ErrSession means that the session expired because the client was disconnected or suspended for more than a
	// minute. Its locks are released, and the files that it was writing are closed.
	ErrSession = client.ErrSession
	// ErrNoDisks means that too few servers have joined the cluster for it to store data.
	ErrNoDisks = client.ErrNoDisks
	// ErrUpgradeNeeded means that the cluster's feature level is too low for the operation. On a cluster from before
	// 0.5.0, every operation on files returns it, after waiting for up to 30 seconds. It matches
	// errors.ErrUnsupported.
	ErrUpgradeNeeded = client.ErrUpgradeNeeded
	// ErrQuota means that the quota of a directory would be exceeded. It matches syscall.EDQUOT.
	ErrQuota = client.ErrQuota
	// ErrReadOnly means that a snapshot would be changed or removed. It matches syscall.EROFS.
	ErrReadOnly = client.ErrReadOnly
	// ErrEvicted means that an operator has evicted the client, which can only be closed. It matches ErrSession.
	ErrEvicted = client.ErrEvicted
	// ErrForbidden is matched by the error of a request that the certificate's role does not allow, as is fs.ErrPermission.
	ErrForbidden = wire.ErrForbidden
	// ErrLocked means that another owner holds a conflicting lock.
	ErrLocked = client.ErrLocked
	// ErrNoAttribute means that the file has no such extended attribute.
	ErrNoAttribute = client.ErrNoAttribute
)

// pathError wraps err in an *fs.PathError. It returns nil if err is nil.
func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}

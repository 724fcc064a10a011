package ark

import (
	"io/fs"

	"gopherwood/internal/ark/client"
)

var (
	// ErrUnknown says that nobody has answered in time: a change may have been made, or be made yet.
	ErrUnknown = client.ErrUnknown
	// ErrNoSpace says that a disk is full.
	ErrNoSpace = client.ErrNoSpace
	// ErrDamaged says that all copies of some data are damaged.
	ErrDamaged = client.ErrDamaged
	// ErrMissing says that data which were written are on no replica. It matches ErrDamaged.
	ErrMissing = client.ErrMissing
	// ErrRemoved says that a file was removed or replaced while it was read, and has been collected since: the client was
	// cut off, or not all servers are upgraded.
	ErrRemoved = client.ErrRemoved
	// ErrSession says that the client was cut off or asleep for more than a minute: its locks are released, and files
	// that it was writing are closed.
	ErrSession = client.ErrSession
	// ErrNoDisks says that too few servers have come for data to be kept.
	ErrNoDisks = client.ErrNoDisks
	// ErrUpgradeNeeded says that the cluster's feature level is too low for an operation. It matches errors.ErrUnsupported.
	ErrUpgradeNeeded = client.ErrUpgradeNeeded
	// ErrLocked says that another owner's lock is in the way.
	ErrLocked = client.ErrLocked
	// ErrNoAttribute says that a file has no such extended attribute.
	ErrNoAttribute = client.ErrNoAttribute
)

// pathError says what could not be done with what.
func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}

package access

import (
	"fmt"
	"syscall"

	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/errclass"
)

// Error is a refusal. It matches its Errno, and so fs.ErrPermission.
type Error struct {
	Errno  syscall.Errno // EACCES or EPERM
	remedy string
}

// Error implements error.
func (e *Error) Error() string { return e.Errno.Error() + e.remedy }

// Is reports the error's class.
func (*Error) Is(target error) bool { return target == errclass.Denied }

// Unwrap returns the Errno.
func (e *Error) Unwrap() error { return e.Errno }

// refuse returns the refusal that a file or directory has caused. Root may own it only because versions before 0.5.0
// recorded no creator, so the error then names the upgrade step.
func refuse(errno syscall.Errno, by *namespace.Attr) error {
	switch {
	case by.UID != 0:
		return &Error{errno, fmt.Sprintf(": a file or directory of user %d does not allow it", by.UID)}
	case by.ID == namespace.Root:
		return &Error{errno, ": / belongs to root; to let every user create entries there, " +
			"root or an administrator can run gopherwood ark chmod 1777 /"}
	}
	return &Error{errno, ": a file or directory of root does not allow it; if that should be yours, " +
		"root or an administrator can run gopherwood ark chown -R UID:GID PATH"}
}

var errOnlyRoot = &Error{syscall.EPERM, ": only root or an administrator may do this"}

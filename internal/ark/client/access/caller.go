// Package access applies the modes and owners of files to a user, as Linux does for a mount. Package ark, and with it
// every command, asks it before each request, and so does the local API.
//
// It runs in the client, on the user and groups that the host reports. That prevents accidents, and keeps apart users
// who can reach the cluster only through root's mount or agent. It does not stop a modified client.
//
// Nothing is cached between calls. A read needs no further request, because the answer to a lookup has the modes of the
// directories on its way. A change needs one batch of lookups, unless its caller is privileged.
package access

import (
	"context"
	"fmt"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/errclass"
)

// Caller is a user for whom a client acts.
type Caller struct {
	unixmode.User
	Client *client.Client
	Exempt bool // may do what root may
}

type claimKey struct{}

// Claim returns a context with which ark.Dial acts for a user other than that of the process. It is for tests.
func Claim(ctx context.Context, user unixmode.User) context.Context {
	return context.WithValue(ctx, claimKey{}, &user)
}

// Claimed returns the user of [Claim], or nil.
func Claimed(ctx context.Context) *unixmode.User {
	user, _ := ctx.Value(claimKey{}).(*unixmode.User)
	return user
}

// Privileged reports whether no mode restricts the caller.
func (c *Caller) Privileged() bool { return c.UID == 0 || c.Exempt }

func (c *Caller) owns(uid uint32) bool { return c.Privileged() || c.UID == uid }

func (c *Caller) may(o namespace.Owner, need uint32) bool {
	return c.Privileged() || c.May(need, o.Mode, o.UID, o.GID)
}

// Check checks that a file grants the caller the permissions in need.
func (c *Caller) Check(a *namespace.Attr, need uint32) error {
	if !c.may(ownerOf(a), need) {
		return refuse(syscall.EACCES, a)
	}
	return nil
}

func ownerOf(a *namespace.Attr) namespace.Owner {
	return namespace.Owner{Mode: a.Mode, UID: a.UID, GID: a.GID}
}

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

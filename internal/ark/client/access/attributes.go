package access

import (
	"slices"
	"strings"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
)

// PermitUpdate checks a change of a file's mode, owner or times, and clears the bits that Linux would. set may be nil.
func (c *Caller) PermitUpdate(a *namespace.Attr, set *namespace.Update) error {
	if set == nil || c.Privileged() {
		return nil
	}
	after := *a
	set.Apply(&after)
	switch {
	case !c.owns(a.UID):
		return refuse(syscall.EPERM, a)
	case after.UID != a.UID, after.GID != a.GID && !c.InGroup(after.GID):
		return errOnlyRoot
	case set.Mode != nil && !c.InGroup(after.GID):
		set.Mode = new(after.Mode &^ namespace.Setgid)
	case set.Mode == nil && set.ChangesAccess() && a.Kind != namespace.Dir:
		set.Mode = new(unixmode.WithoutPrivileges(a.Mode))
	}
	return nil
}

// BeforeWrite returns the update that clears a file's setuid and setgid bits, or nil if the caller's write needs none.
func (c *Caller) BeforeWrite(a *namespace.Attr) *namespace.Update {
	mode := unixmode.WithoutPrivileges(a.Mode)
	if c.Privileged() || mode == a.Mode {
		return nil
	}
	return &namespace.Update{Mode: &mode}
}

// The prefixes of extended attributes with rules of their own. All other names have those of "user.".
const (
	trusted  = "trusted."
	security = "security."
)

// CheckGetxattr checks that the caller may read an extended attribute.
func (c *Caller) CheckGetxattr(a *namespace.Attr, name string) error {
	switch {
	case c.Privileged(), strings.HasPrefix(name, security):
		return nil
	case strings.HasPrefix(name, trusted):
		return client.ErrNoAttribute
	}
	return c.Check(a, unixmode.Read)
}

// VisibleXattrs deletes the names of extended attributes that the caller may not know.
func (c *Caller) VisibleXattrs(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool {
		return !c.Privileged() && strings.HasPrefix(name, trusted)
	})
}

// CheckSetxattr checks that the caller may set or remove an extended attribute.
func (c *Caller) CheckSetxattr(a *namespace.Attr, name string) error {
	switch {
	case c.Privileged():
		return nil
	case strings.HasPrefix(name, trusted), strings.HasPrefix(name, security), a.Kind.Special():
		return errOnlyRoot
	case a.Kind == namespace.Dir && a.Mode&syscall.S_ISVTX != 0 && !c.owns(a.UID):
		return refuse(syscall.EPERM, a)
	}
	return c.Check(a, unixmode.Write)
}

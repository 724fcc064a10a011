package localapi

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"syscall"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// target returns the entry that a write to e changes: e, or the end of its symbolic links, which may be a free name.
func (e *entry) target(ctx context.Context) (*entry, error) {
	if !e.isLink() {
		return e, nil
	}
	// This checks every directory on the way. The walk below can't see those above a mounted subdirectory.
	_, err := e.c.lookup(ctx, wire.Query{Path: e.Path, Special: true}, 0)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	dir, rest := "/", strings.Split(e.Path, "/")[1:]
	for links := 0; links <= maxLinks; {
		p := path.Join(dir, rest[0])
		next, err := findEntry(ctx, e.c, p)
		switch rest = rest[1:]; {
		case err == nil && next.isLink():
			if len(rest) == 0 && next.isProtected() {
				return nil, refuse(syscall.EACCES, "%s is another user's link in a shared directory", p)
			}
			if path.IsAbs(next.Existing.Target) {
				dir = "/"
			}
			rest = append(strings.Split(next.Existing.Target, "/"), rest...)
			links++
		case len(rest) == 0:
			return next, err
		case err == nil && next.Existing == nil:
			return nil, fs.ErrNotExist
		case err != nil && failureOf(err).Errno != syscall.EACCES:
			return nil, err
		default:
			dir = p
		}
	}
	return nil, syscall.ELOOP
}

func (e *entry) isLink() bool { return e.Existing != nil && e.Existing.Kind == namespace.Link }

// isProtected reports whether Linux would refuse to follow the link, with fs.protected_symlinks.
func (e *entry) isProtected() bool {
	const shared = syscall.S_ISVTX | syscall.S_IWOTH
	return e.Dir.Mode&shared == shared && e.Existing.UID != e.c.caller.UID && e.Existing.UID != e.Dir.UID
}

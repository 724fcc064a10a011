package transfer

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"syscall"
)

// target is the destination argument of a copy.
type target struct {
	name  string
	isDir bool // it exists, and leads to a directory
	into  bool // sources keep their names inside it
}

// argument returns the entry for a source that the caller has named.
func (c *copier) argument(ctx context.Context, from string, to target) (entry, error) {
	e, err := c.examine(ctx, from)
	if err != nil {
		return e, err
	}
	if e.mode.IsDir() && !c.options.Recursive {
		return e, usagef("%s is a directory; -r copies it", from)
	}
	switch {
	case to.into && !meansContents(from):
		e.to.root = join(to.name, path.Base(from))
		return e, c.checkResume(ctx, &e, to)
	case e.mode.IsDir() && to.isDir:
		e.to.root = join(to.name, ".")
	case e.mode.IsDir():
		e.to.root = strings.TrimRight(to.name, "/")
	default:
		e.to.root = to.name
	}
	return e, nil
}

// examine describes a named source. In a recursive copy, a dangling symbolic link is copied as a link.
func (c *copier) examine(ctx context.Context, from string) (entry, error) {
	if c.options.Follow != FollowNone || meansDirectory(from) {
		m, err := c.source.stat(ctx, from)
		dangling := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ELOOP) || errors.Is(err, syscall.ENOTDIR)
		if !dangling || !c.options.Recursive || c.options.Follow == FollowAll {
			return entry{metadata: m, from: from, followed: true}, err
		}
	}
	m, err := c.source.lstat(ctx, from)
	return entry{metadata: m, from: from}, err
}

// checkResume refuses to guess where an earlier copy went. If "put -r a /b" created /b, the same arguments now mean
// /b/a, and --resume or --delete would start a second copy inside the first.
func (c *copier) checkResume(ctx context.Context, e *entry, to target) error {
	if !c.options.Resume && !c.options.Delete || !e.mode.IsDir() || meansDirectory(to.name) {
		return nil
	}
	_, copyErr := c.copies.lstat(ctx, e.to.path())
	_, namesakeErr := c.source.lstat(ctx, join(e.from, path.Base(e.from)))
	if errors.Is(copyErr, fs.ErrNotExist) || namesakeErr == nil {
		return usagef("the destination is ambiguous: add -T if %s is the copy of %s, or write %[1]s/ to copy into it",
			to.name, e.from)
	}
	return nil
}

// meansContents reports whether a source has no name of its own, like "dir/.".
func meansContents(name string) bool {
	base := path.Base(name)
	return base == "." || base == ".." || base == "/"
}

func meansDirectory(name string) bool { return strings.HasSuffix(name, "/") || meansContents(name) }

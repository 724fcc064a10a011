package transfer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"strings"
	"syscall"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/namespace"
)

// Package ark cleans paths lexically, because servers accept only clean ones. The functions in this file restore what
// that would lose of a user's path: ".." is the parent of the directory that the path has led to, and a path that ends
// with "/", "." or ".." must lead to a directory. Only ".." costs additional requests.

var errEmptyPath = fmt.Errorf("the path is empty: %w", fs.ErrNotExist)

// Stat describes what a path leads to, as stat(2) does.
func Stat(ctx context.Context, client *ark.Client, name string) (fs.FileInfo, error) {
	resolved, err := resolve(ctx, client, name)
	if err != nil {
		return nil, err
	}
	i, err := client.Stat(ctx, resolved)
	if err == nil && meansDirectory(name) && !i.IsDir() {
		return nil, &fs.PathError{Op: "stat", Path: name, Err: syscall.ENOTDIR}
	}
	return i, err
}

// Lstat is like Stat, but follows a symbolic link only if a slash comes after it, as lstat(2) does.
func Lstat(ctx context.Context, client *ark.Client, name string) (fs.FileInfo, error) {
	if meansDirectory(name) {
		return Stat(ctx, client, name)
	}
	name, err := resolve(ctx, client, name)
	if err != nil {
		return nil, err
	}
	return client.Lstat(ctx, name)
}

// List lists the directory that a path leads to, as [ark.Client.List] does.
func List(ctx context.Context, client *ark.Client, name string, o ark.ListOptions) iter.Seq2[fs.DirEntry, error] {
	name, err := resolve(ctx, client, name)
	if err != nil {
		return func(yield func(fs.DirEntry, error) bool) { yield(nil, err) }
	}
	return client.List(ctx, name, o)
}

// resolve returns an equivalent path without "..". It keeps the last component and a trailing slash, except that a
// final ".." becomes ".".
func resolve(ctx context.Context, client *ark.Client, name string) (string, error) {
	if name == "" {
		return "", errEmptyPath
	}
	if throughLastDotDot(name) == "" {
		return name, nil
	}
	resolved, err := (&resolver{client: client}).walk(ctx, "/", name)
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	switch {
	case err != nil:
		return "", &fs.PathError{Op: "resolve", Path: name, Err: err}
	case meansContents(name):
		return join(resolved, "."), nil
	case meansDirectory(name):
		return resolved + "/", nil
	}
	return resolved, nil
}

// resolveFile is resolve for a file whose data are to be read.
func resolveFile(ctx context.Context, client *ark.Client, name string) (string, error) {
	name, err := resolve(ctx, client, name)
	if err == nil && meansDirectory(name) {
		_, err = Stat(ctx, client, name)
	}
	return name, err
}

// resolver removes ".." from one path.
type resolver struct {
	client   *ark.Client
	followed int // symbolic links, so far
}

// walk returns a clean path for name, which starts at dir unless it is absolute.
func (r *resolver) walk(ctx context.Context, dir, name string) (_ string, err error) {
	if path.IsAbs(name) {
		dir = "/"
	}
	for part := range strings.SplitSeq(name, "/") {
		if part == ".." {
			if dir, err = r.directory(ctx, dir); err != nil {
				return "", err
			}
		}
		dir = path.Join(dir, part)
	}
	return dir, nil
}

// directory follows symbolic links at the end of a clean path until its last component is a directory.
func (r *resolver) directory(ctx context.Context, name string) (string, error) {
	for {
		m, err := arkMetadata(r.client.Lstat(ctx, name))
		switch {
		case err != nil || m.mode.IsDir():
			return name, err
		case m.mode.Type() != fs.ModeSymlink:
			return "", syscall.ENOTDIR
		}
		if r.followed++; r.followed > namespace.MaxFollow {
			return "", syscall.ELOOP
		}
		if name, err = r.walk(ctx, path.Dir(name), m.target); err != nil {
			return "", err
		}
	}
}

// throughLastDotDot returns a path up to and including its last ".." component, or "" if it has none.
func throughLastDotDot(name string) string {
	if i := strings.LastIndex("/"+name+"/", "/../"); i >= 0 {
		return name[:i+len("..")]
	}
	return ""
}

// LeadsNowhere reports whether err is that of a missing file, a dangling link or a loop of links.
func LeadsNowhere(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ELOOP)
}

// missingDirectory is the error for a file whose destination is written as a directory that does not exist.
func missingDirectory(name string) error {
	return fmt.Errorf("%s: %w; create the directory first, or end the path with a file name", name, fs.ErrNotExist)
}

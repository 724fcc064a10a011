package ark

import (
	"context"
	"io"
	"io/fs"
	"path"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// FS returns a read-only fs.FS rooted at dir. It also implements fs.ReadDirFS, fs.ReadFileFS, fs.ReadLinkFS, fs.StatFS
// and fs.SubFS. As with os.DirFS, symbolic links may lead out of the directory.
func (c *Client) FS(dir string) fs.FS { return dirFS{c, clean(dir)} }

type dirFS struct {
	c   *Client
	dir string
}

func (d dirFS) at(op, name string) (string, error) {
	if !fs.ValidPath(name) {
		return "", pathError(op, name, fs.ErrInvalid)
	}
	return path.Join(d.dir, name), nil
}

// Open implements fs.FS.
func (d dirFS) Open(name string) (fs.File, error) {
	p, err := d.at("open", name)
	if err != nil {
		return nil, err
	}
	found, err := d.c.user().Ask(d.c.ctx, &wire.Query{Path: p, Special: true}, unixmode.Read)
	if err != nil {
		return nil, pathError("open", name, err)
	}
	i := info{path.Base(p), found.Attr}
	if i.IsDir() {
		return &openDir{name: name, info: i, pages: pager{c: d.c, dir: p}}, nil
	}
	if !i.Mode().IsRegular() {
		return nil, pathError("open", name, namespace.NotRegular)
	}
	return d.c.file(name, d.c.core.Reader(i.attr), unixmode.Read), nil
}

// ReadDir implements fs.ReadDirFS.
func (d dirFS) ReadDir(name string) ([]fs.DirEntry, error) {
	return forward(d, "readdir", name, d.c.ReadDir)
}

// ReadFile implements fs.ReadFileFS.
func (d dirFS) ReadFile(name string) ([]byte, error) {
	return forward(d, "open", name, d.c.ReadFile)
}

// Stat implements fs.StatFS.
func (d dirFS) Stat(name string) (fs.FileInfo, error) {
	return forward(d, "stat", name, d.c.Stat)
}

// Lstat implements fs.ReadLinkFS.
func (d dirFS) Lstat(name string) (fs.FileInfo, error) {
	if name == "." { // the directory may have been named by a link
		return d.Stat(name)
	}
	return forward(d, "lstat", name, d.c.Lstat)
}

// ReadLink implements fs.ReadLinkFS.
func (d dirFS) ReadLink(name string) (string, error) {
	return forward(d, "readlink", name, d.c.Readlink)
}

// Sub implements fs.SubFS.
func (d dirFS) Sub(name string) (fs.FS, error) {
	p, err := d.at("sub", name)
	if err != nil {
		return nil, err
	}
	return dirFS{d.c, p}, nil
}

// openDir is a directory that is being read.
type openDir struct {
	name  string
	info  fs.FileInfo
	pages pager
	list  []fs.DirEntry // fetched, but not yet returned
}

func (o *openDir) Stat() (fs.FileInfo, error) { return o.info, nil }
func (o *openDir) Close() error               { return nil }

func (o *openDir) Read([]byte) (int, error) {
	return 0, pathError("read", o.name, fs.ErrInvalid)
}

// ReadDir implements fs.ReadDirFile.
func (o *openDir) ReadDir(n int) ([]fs.DirEntry, error) {
	for !o.pages.done && (n <= 0 || len(o.list) < n) {
		page, err := o.pages.next(o.pages.c.ctx)
		if err != nil {
			return nil, renamed(err, o.name)
		}
		o.list = append(o.list, page...)
	}
	if n <= 0 {
		n = len(o.list)
	} else if len(o.list) == 0 {
		return nil, io.EOF
	}
	n = min(n, len(o.list))
	some := o.list[:n]
	o.list = o.list[n:]
	return some, nil
}

// forward calls a method of the client with the path of a name, and puts that name into its error.
func forward[T any](d dirFS, op, name string, method func(context.Context, string) (T, error)) (result T, err error) {
	p, err := d.at(op, name)
	if err == nil {
		result, err = method(d.c.ctx, p)
	}
	return result, renamed(err, name)
}

// renamed replaces the path in err with the name that the caller gave.
func renamed(err error, name string) error {
	if e, ok := err.(*fs.PathError); ok { //nolint:errorlint // it is never wrapped here
		return pathError(e.Op, name, e.Err)
	}
	return err
}

package ark

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"path"
	"time"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Inode holds a file's Unix metadata. The Sys method of this package's fs.FileInfo values returns an *Inode.
type Inode struct {
	Number       uint64 // the same for all hard links to a file
	Links        uint32 // the number of hard links
	UID, GID     uint32 // of the owner
	Target       string // of a symbolic link
	Major, Minor uint32 // of a device
	Xattrs       uint32 // the number of extended attributes
}

// fileTypes has the type bits of each kind of inode.
var fileTypes = [...]fs.FileMode{
	namespace.File:        0,
	namespace.Dir:         fs.ModeDir,
	namespace.Link:        fs.ModeSymlink,
	namespace.FIFO:        fs.ModeNamedPipe,
	namespace.Socket:      fs.ModeSocket,
	namespace.CharDevice:  fs.ModeDevice | fs.ModeCharDevice,
	namespace.BlockDevice: fs.ModeDevice,
}

func fileType(k namespace.Kind) fs.FileMode {
	if int(k) >= len(fileTypes) {
		return fs.ModeIrregular
	}
	return fileTypes[k]
}

// info is an fs.FileInfo and an fs.DirEntry.
type info struct {
	name string
	attr namespace.Attr
}

func (i info) Name() string               { return i.name }
func (i info) IsDir() bool                { return i.attr.Kind == namespace.Dir }
func (i info) Type() fs.FileMode          { return fileType(i.attr.Kind) }
func (i info) Mode() fs.FileMode          { return i.Type() | unixmode.FromBits(i.attr.Mode) }
func (i info) Info() (fs.FileInfo, error) { return i, nil }

func (i info) Size() int64 {
	if i.attr.Kind == namespace.Link {
		return int64(len(i.attr.Target))
	}
	return i.attr.Length
}

func (i info) ModTime() time.Time {
	return time.UnixMilli(i.attr.Modified).Add(time.Duration(i.attr.ModifiedNs))
}

func (i info) Sys() any {
	a := i.attr
	return &Inode{
		Number: uint64(a.ID), Links: a.Nlink, UID: a.UID, GID: a.GID, Target: a.Target, Major: a.Major, Minor: a.Minor,
		Xattrs: a.Xattrs,
	}
}

// ReadDir returns the entries of a directory, sorted by name. For a large directory, use [Client.List].
func (c *Client) ReadDir(ctx context.Context, name string) (all []fs.DirEntry, err error) {
	for e, err := range c.List(ctx, name, ListOptions{}) {
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

// ListOptions configures [Client.List].
type ListOptions struct {
	// NamesOnly fetches only names and types, which is faster. An entry's Info method may then send a request.
	NamesOnly bool
	// Dir, if not nil, is what Stat or a listing has returned for the directory. Its path is then not resolved again,
	// which is faster in a deep tree, and it is listed even if it has been renamed since.
	Dir fs.FileInfo
}

// List iterates over the entries of a directory, sorted by name, with one page of them in memory. An error ends the
// iteration. Entries that are added or removed meanwhile may or may not appear; all others appear once.
func (c *Client) List(ctx context.Context, name string, o ListOptions) iter.Seq2[fs.DirEntry, error] {
	return func(yield func(fs.DirEntry, error) bool) {
		for p := (pager{c: c, dir: name, options: o}); !p.done; {
			page, err := p.next(ctx)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, e := range page {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

// pager reads a directory page by page.
type pager struct {
	c       *Client
	dir     string
	options ListOptions
	after   string // the last name so far
	done    bool
}

func (p *pager) next(ctx context.Context) ([]fs.DirEntry, error) {
	q := &wire.Query{Path: clean(p.dir), List: true, After: p.after, Count: listNames, NamesOnly: p.options.NamesOnly}
	if dir, ok := p.options.Dir.(info); ok && dir.IsDir() {
		q.Inode = dir.attr.ID
	}
	a, err := p.c.user().Ask(ctx, q, access.ToList)
	if err != nil {
		return nil, pathError("readdir", p.dir, err)
	}
	page := make([]fs.DirEntry, len(a.Names))
	for i, name := range a.Names {
		if p.after = name; len(a.Attrs) > 0 {
			page[i] = info{name, a.Attrs[i]}
		} else {
			page[i] = nameEntry{p.c, q.Path, name, a.Kinds[i]}
		}
	}
	p.done = len(page) < listNames
	return page, nil
}

// walk calls visit for all that is below a directory, whatever its permissions. fs.SkipDir leaves out the entries of
// one.
func (c *Client) walk(
	ctx context.Context, name string, dir namespace.Inode, visit func(string, *namespace.Attr) error,
) error {
	for after := ""; ; {
		page, err := c.core.Ask(ctx, &wire.Query{Inode: dir, List: true, After: after, Count: listNames})
		if isGone(err) {
			return nil
		} else if err != nil {
			return pathError("readdir", name, err)
		}
		for i := range page.Attrs {
			after = page.Names[i]
			a, below := &page.Attrs[i], path.Join(name, after)
			if err = visit(below, a); err == nil && a.Kind == namespace.Dir {
				err = c.walk(ctx, below, a.ID, visit)
			}
			if err != nil && err != fs.SkipDir {
				return err
			}
		}
		if len(page.Names) < listNames {
			return nil
		}
	}
}

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// nameEntry is an fs.DirEntry that was listed without attributes.
type nameEntry struct {
	c         *Client
	dir, name string
	kind      namespace.Kind
}

func (e nameEntry) Name() string               { return e.name }
func (e nameEntry) IsDir() bool                { return e.kind == namespace.Dir }
func (e nameEntry) Type() fs.FileMode          { return fileType(e.kind) }
func (e nameEntry) Info() (fs.FileInfo, error) { return e.c.Lstat(e.c.ctx, path.Join(e.dir, e.name)) }

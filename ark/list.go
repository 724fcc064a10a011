package ark

import (
	"context"
	"io/fs"
	"iter"
	"path"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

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

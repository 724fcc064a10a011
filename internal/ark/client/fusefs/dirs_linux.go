package fusefs

import (
	"cmp"
	"context"
	"errors"
	"sort"
	"sync"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// dirs serves the requests that list directories.
type dirs struct{ m *mount }

// listing is an open directory. It holds one page of entries, and a cursor for each page before it. An offset is a
// position in the listing: "." and ".." are 0 and 1, and the names follow in order.
type listing struct {
	dir namespace.Inode // its record is pinned, so that it keeps its attributes if it is removed

	mu     sync.Mutex
	start  uint64            // position of the page
	page   *wire.QueryResult // nil if there is none
	starts []pageStart
}

// pageStart is where a page began, so that seekdir(3) can return there.
type pageStart struct {
	position uint64
	after    string
}

const dots = 2

// OpenDir asks nothing: the lookups of its path were current, and reading fetches the entries.
func (d dirs) OpenDir(_ <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	l := &listing{dir: d.m.inode(node(&in.InHeader))}
	d.m.inodes.pin(l.dir)
	out.Fh = d.m.listing.add(l)
	return fuse.OK
}

func (d dirs) ReleaseDir(in *fuse.ReleaseIn) {
	if l := d.m.listing.remove(in.Fh); l != nil {
		d.m.inodes.unpin(l.dir)
	}
}

// FsyncDir has nothing to do: a change of a name is durable when it returns.
func (d dirs) FsyncDir(<-chan struct{}, *fuse.FsyncIn) fuse.Status { return fuse.OK }

// ReadDir adds entries from the request's offset on, until the reply is full or a page ends.
func (d dirs) ReadDir(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	l := d.m.listing.get(in.Fh)
	if l == nil {
		return fuse.EBADF
	}
	return d.m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if in.Offset == 0 {
			l.page, l.starts = nil, nil
		}
		err := d.seek(ctx, l, node(&in.InHeader), max(in.Offset, dots))
		if errors.Is(err, client.ErrStale) { // another host has removed it, so it has no more entries
			return nil
		} else if err != nil {
			return err
		}
		for at, more := in.Offset, true; more && at < l.end(); at++ {
			more = out.AddDirEntry(l.entry(at))
		}
		return nil
	})
}

// seek fetches the page that contains position, or the last page.
func (d dirs) seek(ctx context.Context, l *listing, dir namespace.Inode, position uint64) error {
	if len(l.starts) == 0 {
		l.starts = []pageStart{{dots, ""}}
	}
	for l.page == nil || position < l.start || position >= l.end() && len(l.page.Names) == listNames {
		i := sort.Search(len(l.starts), func(i int) bool { return l.starts[i].position > position }) - 1
		a, err := d.fetch(ctx, entryName{dir, l.starts[i].after})
		if err != nil {
			return err
		}
		l.start, l.page = l.starts[i].position, a
		if l.starts = l.starts[:i+1]; len(a.Names) == listNames {
			l.starts = append(l.starts, pageStart{l.end(), a.Names[listNames-1]})
		}
	}
	return nil
}

// fetch returns a page. The first one comes with attributes if those can save lookups; see aheadCredit for the others.
func (d dirs) fetch(ctx context.Context, after entryName) (r *wire.QueryResult, err error) {
	m := d.m
	if after.name == "" && m.cfg.CacheTimeout > 0 && m.client.Names().Covers(after.dir) {
		r, err = m.listAttrs(ctx, after, listNames)
	} else {
		q := &wire.Query{Inode: after.dir, List: true, After: after.name, Count: listNames, NamesOnly: true}
		r, err = m.client.Ask(ctx, q)
	}
	if err == nil {
		m.inodes.with(after.dir, func(dir *inode) { dir.ahead.add(max(0, firstAhead-dir.ahead.available())) })
	}
	return r, err
}

// end returns the position after the page.
func (l *listing) end() uint64 { return l.start + uint64(len(l.page.Names)) }

// entry returns ".", ".." or an entry of the page.
func (l *listing) entry(position uint64) fuse.DirEntry {
	if dir := &l.page.Attr; position < dots {
		id := [dots]namespace.Inode{dir.ID, cmp.Or(dir.Parent, dir.ID)}[position]
		return fuse.DirEntry{Mode: fuse.S_IFDIR, Name: ".."[:position+1], Ino: uint64(id), Off: position + 1}
	}
	i := int(position - l.start)
	e := fuse.DirEntry{Name: l.page.Names[i], Off: position + 1}
	if attrs := l.page.Attrs; len(attrs) > 0 {
		e.Mode, e.Ino = attrs[i].Kind.TypeBits(), uint64(attrs[i].ID)
	} else {
		e.Mode, e.Ino = l.page.Kinds[i].TypeBits(), uint64(l.page.Inodes[i])
	}
	return e
}

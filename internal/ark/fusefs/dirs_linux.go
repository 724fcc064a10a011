package fusefs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// dirs serves the requests that list directories. With READDIRPLUS_AUTO, the kernel sends READDIRPLUS at offset 0 and
// after a lookup in the directory, and READDIR otherwise. One listing may therefore alternate between them.
type dirs struct{ m *mount }

// listing is an open directory. It holds one page of entries, and a cursor for each page before it. An offset is a
// position in the listing: "." and ".." are 0 and 1, and the names follow in order.
type listing struct {
	dir namespace.Attr // when it was opened; zero for the root

	mu        sync.Mutex
	start     uint64            // position of the page
	page      *wire.QueryResult // nil if there is none
	attrs     []namespace.Attr  // empty, or one for each name of the page; zero for a name that has changed since
	requested time.Time         // of attrs
	starts    []pageStart
}

// pageStart is where a page began, so that seekdir(3) can return there.
type pageStart struct {
	position uint64
	after    string
}

const dots = 2

// detail is what a request needs to know about each entry.
type detail bool

const (
	namesOnly detail = false
	withAttrs detail = true
)

func (d dirs) OpenDir(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	status, l := fuse.OK, &listing{}
	if node(&in.InHeader) != namespace.Root { // the root has no path to check, and df and unmounting open it during an outage
		status = d.m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
			v, _, err := d.m.verify(ctx, &in.InHeader, nil, false)
			if err == nil {
				l.dir = v.attr
			}
			return err
		})
	}
	if status.Ok() {
		out.Fh = d.m.listing.add(l)
	}
	return status
}

// removed returns the attributes of a directory that no longer exists, if it is still open here.
func (d dirs) removed(id namespace.Inode) (a namespace.Attr, open bool) {
	l, open := d.m.listing.find(func(l *listing) bool { return l.dir.ID == id })
	if open {
		a = l.dir
		a.Nlink = 0
	}
	return a, open
}

func (d dirs) ReleaseDir(in *fuse.ReleaseIn) { d.m.listing.remove(in.Fh) }

// FsyncDir waits for the deferred changes.
func (d dirs) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return d.m.serve(cancel, &in.InHeader, func(ctx context.Context) error { return d.m.client.Dirs().Sync(ctx, node(&in.InHeader)) })
}

func (d dirs) ReadDir(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return d.list(cancel, in, namesOnly, func(e fuse.DirEntry, _ *namespace.Attr, _ time.Time) bool { return out.AddDirEntry(e) })
}

func (d dirs) ReadDirPlus(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	changed := d.m.inodes.get(d.m.inode(node(&in.InHeader))).changed
	return d.list(cancel, in, withAttrs, func(e fuse.DirEntry, a *namespace.Attr, requested time.Time) bool {
		entry := out.AddDirLookupEntry(e)
		if entry != nil && a != nil && requested.After(changed) && d.m.remainingTTL(requested) > 0 { // or it might bring back a name that was removed
			d.m.fillEntry(entryName{node(&in.InHeader), e.Name}, *a, requested, entry)
		}
		return entry != nil
	})
}

// list calls add with entries from the request's offset on, until it returns false or a page ends. An entry's attributes
// may be nil.
func (d dirs) list(cancel <-chan struct{}, in *fuse.ReadIn, need detail, add func(fuse.DirEntry, *namespace.Attr, time.Time) bool) fuse.Status {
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
		err := d.seek(ctx, l, node(&in.InHeader), max(in.Offset, dots), need)
		if err == nil && need == withAttrs && len(l.attrs) == 0 && in.Offset < l.end() {
			err = d.fetchAttrs(ctx, l)
		}
		if errors.Is(err, client.ErrStale) { // another host has removed it, so it has no more entries
			return nil
		} else if err != nil {
			return err
		}
		for at, more := in.Offset, true; more && at < l.end(); at++ {
			e, a := l.entry(at)
			more = add(e, a, l.requested)
		}
		return nil
	})
}

// seek fetches the page that contains position, or the last page.
func (d dirs) seek(ctx context.Context, l *listing, dir namespace.Inode, position uint64, need detail) error {
	if len(l.starts) == 0 {
		l.starts = []pageStart{{dots, ""}}
	}
	for l.page == nil || position < l.start || position >= l.end() && len(l.page.Names) == listNames {
		i := sort.Search(len(l.starts), func(i int) bool { return l.starts[i].position > position }) - 1
		requested := time.Now()
		a, err := d.m.client.Ask(ctx, &wire.Query{Inode: dir, List: true, After: l.starts[i].after, Count: listNames, NamesOnly: need == namesOnly})
		if err != nil {
			return err
		}
		l.start, l.page, l.attrs, l.requested = l.starts[i].position, a, a.Attrs, requested
		if l.starts = l.starts[:i+1]; len(a.Names) == listNames {
			l.starts = append(l.starts, pageStart{l.end(), a.Names[listNames-1]})
		}
	}
	return nil
}

// fetchAttrs adds attributes to a page that was fetched without them. It does not replace the page: if the directory has
// changed, positions would shift, and the caller would miss names or get them twice.
func (d dirs) fetchAttrs(ctx context.Context, l *listing) error {
	requested, after := time.Now(), l.starts[(l.start-dots)/listNames].after
	now, err := d.m.client.Ask(ctx, &wire.Query{Inode: l.page.Attr.ID, List: true, After: after, Count: listNames})
	if err != nil {
		return err
	}
	l.attrs, l.requested = make([]namespace.Attr, len(l.page.Names)), requested
	for i, name := range l.page.Names {
		id, _ := l.page.Listed(i)
		if at, found := slices.BinarySearch(now.Names, name); found && now.Attrs[at].ID == id {
			l.attrs[i] = now.Attrs[at]
		}
	}
	return nil
}

// end returns the position after the page.
func (l *listing) end() uint64 { return l.start + uint64(len(l.page.Names)) }

// entry returns ".", ".." or an entry of the page, and its attributes if they are known.
func (l *listing) entry(position uint64) (fuse.DirEntry, *namespace.Attr) {
	if dir := &l.page.Attr; position < dots {
		id := [dots]namespace.Inode{dir.ID, cmp.Or(dir.Parent, dir.ID)}[position]
		return fuse.DirEntry{Mode: fuse.S_IFDIR, Name: ".."[:position+1], Ino: uint64(id), Off: position + 1}, nil
	}
	i := int(position - l.start)
	id, kind := l.page.Listed(i)
	e := fuse.DirEntry{Mode: kind.TypeBits(), Name: l.page.Names[i], Ino: uint64(id), Off: position + 1}
	if len(l.attrs) == 0 || l.attrs[i].ID == 0 {
		return e, nil
	}
	return e, &l.attrs[i]
}

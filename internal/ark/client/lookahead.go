package client

import (
	"context"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// lookAhead has the attributes of files that are probably removed next. The kernel looks up each name before it unlinks it, which
// would cost a round trip for a removal that needs none. It is guarded by Dirs.mu.
type lookAhead struct {
	removing bool // the directory's last deferred change was a removal
	spent    int  // entries that were listed, less what lookups have earned
	files    map[string]listedFile
}

type listedFile struct {
	attr      namespace.Attr
	requested time.Time
}

// Recent returns the attributes of a regular file, and when they were requested, if it can save a lookup. The name is current, and
// the attributes are at most maxAge old.
func (ds *Dirs) Recent(ctx context.Context, dir namespace.Inode, name string, maxAge time.Duration) (a namespace.Attr, requested time.Time, ok bool) {
	f, d, count := ds.takeListed(dir, name, maxAge)
	if count > 0 {
		ds.listAhead(ctx, d, name, count)
		f, _, _ = ds.takeListed(dir, name, maxAge)
	}
	return f.attr, f.requested, f.attr.ID != 0
}

// takeListed returns a listed file, or else how many entries are worth listing.
func (ds *Dirs) takeListed(dir namespace.Inode, name string, maxAge time.Duration) (_ listedFile, d *delegation, count int) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if d = ds.held[dir]; !d.valid() || !d.ahead.removing || maxAge <= 0 || namespace.CheckName(name) != nil {
		return listedFile{}, nil, 0
	}
	f, listed := d.ahead.files[name]
	delete(d.ahead.files, name)
	n, known := d.find(name)
	switch {
	case known && (n.id == 0 || n.isDir):
		return listedFile{}, nil, 0
	case known && listed && n.id == f.attr.ID && time.Since(f.requested) < maxAge:
		d.ahead.spent = max(d.ahead.spent-aheadPerHit, firstAhead-maxAhead)
		return f, nil, 0
	}
	if d.ahead.spent -= aheadPerMiss; firstAhead-d.ahead.spent < minAhead {
		return listedFile{}, nil, 0
	}
	count = min(firstAhead-d.ahead.spent, maxAhead)
	d.ahead.spent += count
	return listedFile{}, d, count
}

// listAhead lists a directory from about a name on. It leaves errors to the lookup that follows.
func (ds *Dirs) listAhead(ctx context.Context, d *delegation, name string, count int) {
	ds.mu.Lock()
	dir, changes, quiet := d.attr.ID, d.changes, d.changing == 0
	ds.mu.Unlock()
	requested, before := time.Now(), name[:len(name)-1]+string([]byte{name[len(name)-1] - 1})
	r, err := ds.c.Ask(ctx, &wire.Query{Inode: dir, List: true, After: before, Count: count})
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if err != nil || d.released || !quiet || d.changes != changes || len(r.Attrs) != len(r.Names) {
		return
	}
	if d.ahead.spent -= count - len(r.Names); d.ahead.files == nil || len(d.ahead.files) > maxAhead {
		d.ahead.files = make(map[string]listedFile, len(r.Names))
	}
	for i, a := range r.Attrs {
		if ds.learnLocked(d, r.Names[i], knownName{a.ID, a.Kind == namespace.Dir}); a.Kind == namespace.File {
			d.ahead.files[r.Names[i]] = listedFile{a, requested}
		}
	}
}

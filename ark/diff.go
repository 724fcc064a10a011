package ark

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"path"

	"gopherwood/internal/ark/metadata/namespace"
)

// Difference is an entry in which two trees differ.
type Difference struct {
	Path string `json:"path"` // from the top of the trees
	// Change is "added", "removed", "modified" or "attributes". A file is modified if it has been written or replaced,
	// even with the same bytes. Attributes are the mode, the owner, extended attributes, and a file's
	// modification time.
	Change string `json:"change"`
	IsDir  bool   `json:"is_dir,omitempty"`
}

// Diff calls report for each difference from one tree to another, depth first and by name. Each is a snapshot, a clone
// or the live directory. It reads no chunks. Everything below a directory that was added or removed is reported too.
func (s Snapshots) Diff(ctx context.Context, from, to string, report func(Difference) error) error {
	d := differ{s.c, [2]string{from, to}, report}
	var tops [2]*info
	for i, name := range d.tops {
		a, err := s.c.resolveDir(ctx, name)
		if err != nil {
			return pathError("compare", name, err)
		}
		tops[i] = &info{name, *a}
	}
	return d.compareEntries(ctx, "", tops)
}

// differ compares pairs of files, of which one may be nil.
type differ struct {
	c      *Client
	tops   [2]string
	report func(Difference) error
}

// compareEntries merges the listings of those of a pair that are directories.
func (d differ) compareEntries(ctx context.Context, dir string, pair [2]*info) (err error) {
	var heads [2]*info
	var advance [2]func()
	for i, one := range pair {
		if one == nil || !one.IsDir() {
			continue
		}
		next, stop := iter.Pull2(d.c.List(ctx, path.Join(d.tops[i], dir), ListOptions{Dir: *one}))
		defer stop()
		advance[i] = func() {
			heads[i] = nil
			for e, failure, more := next(); more; e, failure, more = next() {
				err = errors.Join(err, failure)
				if entry, ok := e.(info); ok && entry.attr.ReadOnly == one.attr.ReadOnly { // as in Snapshots.Create
					heads[i] = &entry
					return
				}
			}
		}
		advance[i]()
	}
	for err == nil && heads != [2]*info{} {
		first := heads
		for i, other := range [2]*info{heads[1], heads[0]} {
			if first[i] != nil && other != nil && other.name < first[i].name {
				first[i] = nil
			}
		}
		err = d.compare(ctx, dir, first)
		for i := range first {
			if first[i] != nil {
				advance[i]()
			}
		}
	}
	return err
}

func (d differ) compare(ctx context.Context, dir string, pair [2]*info) (err error) {
	latest, change := pair[1], "added"
	if latest == nil {
		latest, change = pair[0], "removed"
	}
	name := path.Join(dir, latest.name)
	if pair[0] != nil && pair[1] != nil {
		change, err = d.changeOf(ctx, name, &pair[0].attr, &pair[1].attr)
	}
	if err == nil && change != "" {
		err = d.report(Difference{name, change, latest.IsDir()})
	}
	if err != nil {
		return err
	}
	return d.compareEntries(ctx, name, pair)
}

func (d differ) changeOf(ctx context.Context, name string, a, b *namespace.Attr) (string, error) {
	sameTime := a.Modified == b.Modified && a.ModifiedNs == b.ModifiedNs
	switch {
	case a.Kind != b.Kind, a.Length != b.Length, a.Target != b.Target, a.Major != b.Major, a.Minor != b.Minor,
		a.Length > 0 && a.DataID() != b.DataID() && !(sameTime && (a.Inline || b.Inline) && d.hasSameData(ctx, name)):
		return "modified", nil
	case a.Mode != b.Mode, a.UID != b.UID, a.GID != b.GID, a.Xattrs != b.Xattrs, a.Kind != namespace.Dir && !sameTime:
		return "attributes", nil
	case a.Xattrs == 0 || a.Kind == namespace.Link:
		return "", nil
	}
	before, err := d.xattrs(ctx, path.Join(d.tops[0], name))
	after, other := d.xattrs(ctx, path.Join(d.tops[1], name))
	if err = errors.Join(err, other); err != nil || maps.Equal(before, after) {
		return "", err
	}
	return "attributes", nil
}

// hasSameData compares small files. A snapshot has a copy of one that was open for writing.
func (d differ) hasSameData(ctx context.Context, name string) bool {
	before, err := d.c.ReadFile(ctx, path.Join(d.tops[0], name))
	after, other := d.c.ReadFile(ctx, path.Join(d.tops[1], name))
	return err == nil && other == nil && bytes.Equal(before, after)
}

// xattrs returns the extended attributes that the caller may read.
func (d differ) xattrs(ctx context.Context, name string) (map[string]string, error) {
	names, err := d.c.Listxattr(ctx, name)
	all := make(map[string]string)
	for _, attr := range names {
		value, err := d.c.Getxattr(ctx, name, attr)
		if err != nil && !errors.Is(err, fs.ErrPermission) {
			return nil, err
		}
		all[attr] = string(value)
	}
	return all, err
}

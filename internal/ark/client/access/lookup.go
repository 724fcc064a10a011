package access

import (
	"context"
	"path"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// ToList is what listing a directory needs.
const ToList = unixmode.Read | unixmode.Search

// Ask sends a query by path. The caller must be allowed to reach the result, and have the permissions in need for it.
func (c *Caller) Ask(ctx context.Context, q *wire.Query, need uint32) (*wire.QueryResult, error) {
	var l client.Lookup
	q.Guards = !c.Privileged()
	l.Result, l.Err = c.Client.Ask(ctx, q)
	if err := c.checkLookup(&l, need); err != nil {
		return nil, err
	}
	return l.Result, nil
}

// LookupAll is Ask for a batch.
func (c *Caller) LookupAll(ctx context.Context, all []client.Lookup, need uint32) {
	for i := range all {
		all[i].Query.Guards = !c.Privileged()
	}
	c.Client.LookupAll(ctx, all)
	for i := range all {
		all[i].Err = c.checkLookup(&all[i], need)
	}
}

// lookupDistinct sends q once for each distinct path. index has the position of each path's lookup.
func (c *Caller) lookupDistinct(
	ctx context.Context, paths []string, q wire.Query, need uint32,
) (lookups []client.Lookup, index map[string]int) {
	index = make(map[string]int)
	for _, q.Path = range paths {
		if _, known := index[q.Path]; !known {
			index[q.Path], lookups = len(lookups), append(lookups, client.Lookup{Query: q})
		}
	}
	c.LookupAll(ctx, lookups, need)
	return lookups, index
}

// Opened is a file of a batch, or why it could not be opened.
type Opened struct {
	File *client.File
	Err  error
}

// Readers opens the regular files at some clean paths for reading, with one batch of lookups. Equal paths share a File.
// The caller must call release.
func (c *Caller) Readers(ctx context.Context, paths []string) (files []Opened, release func()) {
	lookups, index := c.lookupDistinct(ctx, paths, wire.Query{Data: true}, unixmode.Read)
	distinct := make([]Opened, len(lookups))
	for i := range lookups {
		switch l := &lookups[i]; {
		case l.Err != nil:
			distinct[i].Err = l.Err
		case l.Result.Attr.Kind == namespace.Dir:
			distinct[i].Err = syscall.EISDIR
		default:
			distinct[i].File = c.Client.ReaderOf(l.Result)
		}
	}
	files = make([]Opened, len(paths))
	for i, p := range paths {
		files[i] = distinct[index[p]]
	}
	return files, func() {
		for _, o := range distinct {
			if o.File != nil {
				o.File.Unpin()
			}
		}
	}
}

// checkLookup returns the error of a lookup with guards, or EACCES if the caller may not know it or lacks a permission
// for the result.
func (c *Caller) checkLookup(l *client.Lookup, need uint32) error {
	if l.Result == nil {
		return l.Err
	}
	for _, g := range l.Result.Guards {
		if !c.may(namespace.Owner{Mode: g.Mode, UID: g.UID, GID: g.GID}, unixmode.Search) {
			return refuse(syscall.EACCES, &namespace.Attr{UID: g.UID})
		}
	}
	if l.Err != nil {
		return l.Err
	}
	return c.Check(&l.Result.Attr, need)
}

// Redact ends the absolute path of each item with "..." at the first directory that the caller may not list.
func (c *Caller) Redact[T any](ctx context.Context, items []T, pathOf func(*T) *string) {
	if c.Privileged() {
		return
	}
	var above []string
	for i := range items {
		above = append(above, namespace.Above(*pathOf(&items[i]))...)
	}
	dirs, index := c.lookupDistinct(ctx, above, wire.Query{Special: true}, ToList)
	for i := range items {
		p := pathOf(&items[i])
		for _, dir := range namespace.Above(*p) {
			if dirs[index[dir]].Err != nil {
				*p = path.Join(dir, "...")
			}
		}
	}
}

func lookupOf(p string) client.Lookup {
	return client.Lookup{Query: wire.Query{Path: p, Special: true}}
}

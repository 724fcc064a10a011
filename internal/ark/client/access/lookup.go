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

// Readers is [client.Client.Readers] for the files that the caller may read.
func (c *Caller) Readers(ctx context.Context, paths []string) (files []client.Opened, release func()) {
	if c.Privileged() {
		return c.Client.Readers(ctx, paths, nil)
	}
	return c.Client.Readers(ctx, paths, func(l *client.Lookup) error { return c.checkLookup(l, unixmode.Read) })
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
	var dirs []client.Lookup
	index := make(map[string]int)
	for i := range items {
		for _, dir := range namespace.Above(*pathOf(&items[i])) {
			if _, known := index[dir]; !known {
				index[dir] = len(dirs)
				dirs = append(dirs, lookupOf(dir))
			}
		}
	}
	c.LookupAll(ctx, dirs, ToList)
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

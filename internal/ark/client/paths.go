package client

import (
	"context"
	"syscall"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Opened is a file of a batch, or why it could not be opened.
type Opened struct {
	File *File
	Err  error
}

// Readers opens the regular files at some clean paths for reading, with one batch of lookups. Equal paths share a File.
// The caller must call release.
//
// If permit is not nil, it gets each result with its Guards, and may refuse it.
func (c *Client) Readers(ctx context.Context, paths []string, permit func(*Lookup) error) (files []Opened, release func()) {
	var lookups []Lookup
	index := make(map[string]int)
	for _, p := range paths {
		if _, ok := index[p]; !ok {
			index[p], lookups = len(lookups), append(lookups, Lookup{Query: wire.Query{Path: p, Guards: permit != nil, Data: true}})
		}
	}
	c.LookupAll(ctx, lookups)
	distinct := make([]Opened, len(lookups))
	for i := range lookups {
		l := &lookups[i]
		if permit != nil {
			l.Err = permit(l)
		}
		switch {
		case l.Err != nil:
			distinct[i].Err = l.Err
		case l.Result.Attr.Kind == namespace.Dir:
			distinct[i].Err = syscall.EISDIR
		default:
			distinct[i].File = c.ReaderOf(l.Result)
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

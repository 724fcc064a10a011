package transfer

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"syscall"

	"gopherwood/ark"
)

// Removal is what a Remove would take away.
type Removal struct {
	Path         string
	Files, Bytes int64 // every name counts as a file
}

// RemovalPreview predicts a series of calls to Remove, and changes nothing.
type RemovalPreview struct {
	Client    *ark.Client
	Recursive bool

	removed map[string]bool // by the earlier calls
}

// Remove counts what Remove would take away after the earlier removals.
func (p *RemovalPreview) Remove(ctx context.Context, name string) (r Removal, err error) {
	if r.Path, err = resolveEntry(ctx, p.Client, "remove", name); err != nil {
		return r, err
	}
	r.Path = path.Clean("/" + r.Path)
	for above := r.Path; above != "/"; above = path.Dir(above) {
		if p.removed[above] {
			return r, &fs.PathError{Op: "remove", Path: name, Err: fs.ErrNotExist}
		}
	}
	top := entry{from: r.Path}
	top.metadata, err = arkMetadata(p.Client.Lstat(ctx, r.Path))
	if err == nil {
		err = p.count(ctx, &r, &top)
	}
	if err != nil {
		return r, err
	}
	if p.removed == nil {
		p.removed = map[string]bool{}
	}
	p.removed[r.Path] = true
	return r, nil
}

func (p *RemovalPreview) count(ctx context.Context, r *Removal, top *entry) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	visit := func(e *entry) bool {
		if p.removed[e.from] {
			return false
		}
		if e != top && !p.Recursive {
			stop(&fs.PathError{Op: "remove", Path: top.from, Err: syscall.ENOTEMPTY})
		}
		r.Files, r.Bytes = r.Files+1, r.Bytes+e.size
		return true
	}
	fail := func(name string, err error) {
		if name == top.from || !errors.Is(err, fs.ErrNotExist) { // others may be removing files too
			stop(err)
		}
	}
	walker{source: arkSource{p.Client}, visit: visit, fail: fail}.walk(ctx, top, nil)
	return context.Cause(ctx)
}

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
	info, err := p.Client.Lstat(ctx, r.Path)
	if err == nil {
		err = p.count(ctx, &r, r.Path, info)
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

func (p *RemovalPreview) count(ctx context.Context, r *Removal, name string, info fs.FileInfo) error {
	if r.Files++; info.Mode().IsRegular() {
		r.Bytes += info.Size()
	}
	if !info.IsDir() {
		return nil
	}
	for entry, err := range p.Client.List(ctx, name, ark.ListOptions{}) {
		if err != nil {
			return err
		}
		child := path.Join(name, entry.Name())
		if p.removed[child] {
			continue
		}
		if !p.Recursive {
			return &fs.PathError{Op: "remove", Path: name, Err: syscall.ENOTEMPTY}
		}
		if info, err = entry.Info(); err == nil {
			err = p.count(ctx, r, child, info)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // others may be removing files too
			return err
		}
	}
	return nil
}

package transfer

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"slices"
)

// source is the file system that is read. Its methods are called concurrently.
type source interface {
	// stat follows symbolic links, and lstat does not.
	stat(ctx context.Context, name string) (metadata, error)
	lstat(ctx context.Context, name string) (metadata, error)
	// list yields a directory's entries by name. An error ends the listing.
	list(ctx context.Context, dir *entry) iter.Seq2[child, error]
	// open opens a regular file.
	open(ctx context.Context, e *entry) (*sourceFile, error)
	xattrs(ctx context.Context, e *entry) xattrStore
}

// child is an entry of a directory: its metadata as of lstat, or an error.
type child struct {
	metadata
	name string
	err  error
}

var errCycle = errors.New("skipped: it leads to a directory that contains it")

// walker visits the entries of a source, each directory before its contents.
type walker struct {
	source source
	follow Follow
	visit  func(*entry) (descend bool)
	fail   func(name string, err error)
}

func (w walker) walk(ctx context.Context, e *entry, ancestors []fileID) {
	if e.followed && slices.Contains(ancestors, e.id) {
		w.fail(e.from, errCycle)
		return
	}
	if !w.visit(e) || !e.mode.IsDir() {
		return
	}
	ancestors = append(ancestors, e.id)
	for c, err := range w.source.list(ctx, e) {
		if err != nil {
			w.fail(e.from, err)
			return
		}
		if ctx.Err() != nil {
			return
		}
		next := &entry{metadata: c.metadata, from: join(e.from, c.name), to: e.to.child(c.name)}
		if c.mode.Type() == fs.ModeSymlink && w.follow == FollowAll {
			next.followed = true
			next.metadata, c.err = w.source.stat(ctx, next.from)
		}
		if c.err != nil {
			w.fail(next.from, c.err)
			continue
		}
		w.walk(ctx, next, ancestors)
	}
}

// measure sets the totals of p. Failures are left for the copy to report.
func measure(ctx context.Context, s source, follow Follow, roots []entry, p *Progress) {
	var files, bytes int64
	w := walker{source: s, follow: follow, fail: func(string, error) {}, visit: func(e *entry) bool {
		if !e.mode.IsDir() {
			files, bytes = files+1, bytes+e.size
		}
		return true
	}}
	for _, root := range roots {
		w.walk(ctx, &root, nil)
	}
	if ctx.Err() == nil {
		p.TotalBytes.Store(bytes)
		p.TotalFiles.Store(files)
	}
}

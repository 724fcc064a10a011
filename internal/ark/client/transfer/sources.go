package transfer

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
)

var errTypeChanged = errors.New("skipped: it is no longer a regular file")

// sourceFile is an open regular file. Its name may have been replaced since it was listed, so it has its own metadata.
type sourceFile struct {
	io.ReadSeekCloser
	metadata
	sparse *ark.Sparse // nil if it has no holes
	xattrs xattrStore
}

// data returns the file without its holes, which count as progress at once.
func (f *sourceFile) data(m meter) io.Reader {
	if f.sparse == nil {
		return io.TeeReader(f, m)
	}
	holes := f.sparse.Size
	for _, x := range f.sparse.Extents {
		holes -= x.End - x.Start
	}
	m.progress.Bytes.Add(holes)
	return io.TeeReader(&extentReader{file: f, extents: f.sparse.Extents}, m)
}

// localSource reads the local file system.
type localSource struct{}

func (localSource) stat(_ context.Context, name string) (metadata, error) {
	return xattrFile{path: name, follow: true}.describe(localMetadata(os.Stat(name)))
}

func (localSource) lstat(_ context.Context, name string) (metadata, error) {
	m, err := xattrFile{path: name}.describe(localMetadata(os.Lstat(name)))
	if m.mode.Type() == fs.ModeSymlink {
		m.target, err = os.Readlink(name)
	}
	return m, err
}

// list holds all names, because it has to sort them.
func (s localSource) list(ctx context.Context, dir *entry) iter.Seq2[child, error] {
	return func(yield func(child, error) bool) {
		entries, err := os.ReadDir(dir.from)
		for _, d := range entries {
			c := child{name: d.Name()}
			if c.metadata, c.err = s.lstat(ctx, join(dir.from, c.name)); !yield(c, nil) {
				return
			}
		}
		if err != nil {
			yield(child{}, err)
		}
	}
}

func (localSource) open(_ context.Context, e *entry) (*sourceFile, error) {
	flags := os.O_RDONLY | syscall.O_NONBLOCK // opening a FIFO would block
	if !e.followed {
		flags |= syscall.O_NOFOLLOW
	}
	f, err := os.OpenFile(e.from, flags, 0)
	if err != nil {
		return nil, err
	}
	s := &sourceFile{ReadSeekCloser: f, xattrs: xattrFile{open: f}}
	if s.metadata, err = (xattrFile{open: f}).describe(localMetadata(f.Stat())); err == nil && !s.mode.IsRegular() {
		err = errTypeChanged
	}
	if err == nil {
		s.sparse, err = findHoles(f, s.size)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return s, nil
}

func (localSource) xattrs(_ context.Context, e *entry) xattrStore {
	return xattrFile{path: e.from, follow: e.followed}
}

func localMetadata(i fs.FileInfo, err error) (metadata, error) {
	if err != nil {
		return metadata{}, err
	}
	m, s := basicMetadata(i), i.Sys().(*syscall.Stat_t)
	m.id, m.links, m.uid, m.gid = fileID{uint64(s.Dev), s.Ino}, uint64(s.Nlink), s.Uid, s.Gid
	if m.mode&fs.ModeDevice != 0 {
		m.major, m.minor = unix.Major(uint64(s.Rdev)), unix.Minor(uint64(s.Rdev))
	}
	return m, nil
}

// arkSource reads Ark.
type arkSource struct{ client *ark.Client }

func (s arkSource) stat(ctx context.Context, name string) (metadata, error) {
	return arkMetadata(Stat(ctx, s.client, name))
}

func (s arkSource) lstat(ctx context.Context, name string) (metadata, error) {
	return arkMetadata(Lstat(ctx, s.client, name))
}

func (s arkSource) list(ctx context.Context, dir *entry) iter.Seq2[child, error] {
	return func(yield func(child, error) bool) {
		for d, err := range s.client.List(ctx, dir.from, ark.ListOptions{Dir: dir.info}) {
			if err != nil {
				yield(child{}, err)
				return
			}
			if !yield(arkChild(d), nil) {
				return
			}
		}
	}
}

func (s arkSource) open(ctx context.Context, e *entry) (*sourceFile, error) {
	f, err := s.client.Open(ctx, e.from)
	if err != nil {
		return nil, err
	}
	f.SetContext(ctx)
	file := &sourceFile{ReadSeekCloser: f, xattrs: s.xattrs(ctx, e)}
	if file.metadata, err = arkMetadata(f.Stat()); err == nil {
		file.sparse, err = f.Sparse(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return file, nil
}

func (s arkSource) xattrs(ctx context.Context, e *entry) xattrStore {
	return arkXattrs{ctx, s.client, e.from}
}

func arkChild(d fs.DirEntry) child {
	c := child{name: d.Name()}
	// Servers refuse such names, but staying inside the destination must not depend on them.
	if meansContents(c.name) || strings.Contains(c.name, "/") {
		c.err = fs.ErrInvalid
		return c
	}
	c.metadata, c.err = arkMetadata(d.Info())
	return c
}

func arkMetadata(i fs.FileInfo, err error) (metadata, error) {
	if err != nil {
		return metadata{}, err
	}
	m, n := basicMetadata(i), i.Sys().(*ark.Inode)
	m.id, m.links, m.uid, m.gid = fileID{inode: n.Number}, uint64(n.Links), n.UID, n.GID
	m.target, m.major, m.minor, m.hasXattrs = n.Target, n.Major, n.Minor, n.Xattrs > 0
	m.info = i
	return m, nil
}

func basicMetadata(i fs.FileInfo) metadata {
	m := metadata{mode: i.Mode(), modified: i.ModTime()}
	if m.mode.IsRegular() {
		m.size = i.Size()
	}
	return m
}

package transfer

import (
	"context"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
)

// localSource reads the local file system.
type localSource struct{}

func (localSource) stat(_ context.Context, name string) (metadata, error) {
	return localMetadata(os.Stat(name))
}

func (localSource) lstat(_ context.Context, name string) (metadata, error) {
	m, err := localMetadata(os.Lstat(name))
	if m.mode.Type() == fs.ModeSymlink {
		m.target, err = os.Readlink(name)
	}
	return m, err
}

func (s localSource) list(ctx context.Context, dir string) ([]child, error) {
	entries, err := os.ReadDir(dir)
	children := make([]child, len(entries))
	for i, d := range entries {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		children[i].name = d.Name()
		children[i].metadata, children[i].err = s.lstat(ctx, join(dir, d.Name()))
	}
	return children, err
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

func (s arkSource) list(ctx context.Context, dir string) ([]child, error) {
	entries, err := s.client.ReadDir(ctx, dir)
	children := make([]child, len(entries))
	for i, d := range entries {
		c := &children[i]
		// Servers refuse such names, but staying inside the destination must not depend on them.
		if c.name = d.Name(); meansContents(c.name) || strings.Contains(c.name, "/") {
			c.err = fs.ErrInvalid
			continue
		}
		c.metadata, c.err = arkMetadata(d.Info())
	}
	return children, err
}

func arkMetadata(i fs.FileInfo, err error) (metadata, error) {
	if err != nil {
		return metadata{}, err
	}
	m, n := basicMetadata(i), i.Sys().(*ark.Inode)
	m.id, m.links, m.uid, m.gid = fileID{inode: n.Number}, uint64(n.Links), n.UID, n.GID
	m.target, m.major, m.minor = n.Target, n.Major, n.Minor
	return m, nil
}

func basicMetadata(i fs.FileInfo) metadata {
	m := metadata{mode: i.Mode(), modified: i.ModTime()}
	if m.mode.IsRegular() {
		m.size = i.Size()
	}
	return m
}

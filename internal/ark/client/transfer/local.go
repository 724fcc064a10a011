package transfer

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// localName is a name relative to an open directory. Working from descriptors keeps writes inside the destination
// even if one of its directories is replaced by a symbolic link during the copy. os.Root would do that too, but it
// cannot create special files or set the times of links.
type localName struct {
	dir  int // a descriptor, or unix.AT_FDCWD for the root of a copy
	name string
	path string // for errors; of a temporary file, the path that it will get
}

// withName calls do with the name of l, reached through no symbolic link from l.root on.
func withName(l location, op string, do func(localName) error) error {
	n := localName{unix.AT_FDCWD, l.root, l.path()}
	defer func() { n.closeDir() }()
	for rest := l.rel; rest != ""; {
		fd, err := n.openat(unix.O_RDONLY | unix.O_DIRECTORY)
		if err != nil {
			return &fs.PathError{Op: op, Path: n.path, Err: err}
		}
		n.closeDir()
		n.dir, rest = descend(fd, rest)
		n.name, rest, _ = strings.Cut(rest, "/")
	}
	err := do(n)
	if _, bare := err.(unix.Errno); bare { //nolint:errorlint // a wrapped one has its path
		return &fs.PathError{Op: op, Path: n.path, Err: err}
	}
	return err
}

// publish calls create with a temporary name, and renames the result to l. The temporary name is removed as soon as ctx
// ends, because the process may exit while create is blocked on a slow disk.
func publish(ctx context.Context, l location, op string, create func(temp localName) error) error {
	return withName(l, op, func(n localName) error {
		if mode, err := n.mode(); err == nil && mode&unix.S_IFMT == unix.S_IFDIR {
			return unix.EISDIR
		}
		parent, _ := path.Split(n.name)
		temp := localName{n.dir, parent + tempName(), n.path}
		removed := make(chan struct{})
		stop := context.AfterFunc(ctx, func() {
			defer close(removed)
			temp.remove()
		})
		defer temp.remove() // also after a rename, which does nothing if both names are links to one file
		err := create(temp)
		if !stop() {
			<-removed
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		return unix.Renameat(temp.dir, temp.name, n.dir, n.name)
	})
}

func (n localName) closeDir() {
	if n.dir != unix.AT_FDCWD {
		_ = unix.Close(n.dir) // nothing was written to it
	}
}

func (n localName) remove() { _ = unix.Unlinkat(n.dir, n.name, 0) } // it may not exist

// removeAll removes a file or a tree, and follows no symbolic link.
func (n localName) removeAll() error {
	mode, err := n.mode()
	if err != nil || mode&unix.S_IFMT != unix.S_IFDIR {
		return unix.Unlinkat(n.dir, n.name, 0)
	}
	if mode&0o700 != 0o700 {
		_ = n.chmod(mode&^unix.S_IFMT | 0o700) // if that is needed, what follows fails too
	}
	dir, err := n.open(unix.O_RDONLY | unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	for _, name := range names {
		if err == nil {
			err = localName{int(dir.Fd()), name, join(n.path, name)}.removeAll()
		}
	}
	if err != nil {
		return err
	}
	return unix.Unlinkat(n.dir, n.name, unix.AT_REMOVEDIR)
}

func (n localName) openat(flags int) (int, error) {
	for {
		fd, err := unix.Openat(n.dir, n.name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
		if !errors.Is(err, unix.EINTR) {
			return fd, err
		}
	}
}

func (n localName) open(flags int) (*os.File, error) {
	fd, err := n.openat(flags)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: n.path, Err: err}
	}
	return os.NewFile(uintptr(fd), n.path), nil
}

// mode returns st_mode, as of lstat.
func (n localName) mode() (uint32, error) {
	var s unix.Stat_t
	err := unix.Fstatat(n.dir, n.name, &s, unix.AT_SYMLINK_NOFOLLOW)
	return uint32(s.Mode), err
}

// makeNode creates a symbolic link or a special file.
func (n localName) makeNode(m metadata) error {
	device := int(unix.Mkdev(m.major, m.minor))
	switch m.mode.Type() {
	case fs.ModeSymlink:
		return unix.Symlinkat(m.target, n.dir, n.name)
	case fs.ModeNamedPipe:
		return n.mknod(unix.S_IFIFO, 0)
	case fs.ModeSocket:
		return n.mknod(unix.S_IFSOCK, 0)
	case fs.ModeDevice | fs.ModeCharDevice:
		return n.mknod(unix.S_IFCHR, device)
	case fs.ModeDevice:
		return n.mknod(unix.S_IFBLK, device)
	}
	return unix.ENOTSUP
}

func (n localName) chown(uid, gid int) error {
	return unix.Fchownat(n.dir, n.name, uid, gid, unix.AT_SYMLINK_NOFOLLOW)
}

func (n localName) setTime(m metadata) error {
	modified, err := unix.TimeToTimespec(m.modified)
	if err != nil {
		return err
	}
	accessed := unix.NsecToTimespec(time.Now().UnixNano())
	return unix.UtimesNanoAt(n.dir, n.name, []unix.Timespec{accessed, modified}, unix.AT_SYMLINK_NOFOLLOW)
}

// openFile sets the owner and the mode through a descriptor, so that they cannot reach another file of that name.
type openFile struct {
	localName
	file *os.File
}

func (f openFile) chown(uid, gid int) error { return f.file.Chown(uid, gid) }
func (f openFile) chmod(bits uint32) error  { return unix.Fchmod(int(f.file.Fd()), bits) }
func (f openFile) xattrs() xattrFile        { return xattrFile{open: f.file} }

// syncFile is f.Sync for files that may not support it: pipes, terminals, and directories on some file systems.
func syncFile(f *os.File) error {
	err := f.Sync()
	for _, unsupported := range []error{unix.EINVAL, unix.ENOTTY, unix.ENODEV, unix.EBADF, errors.ErrUnsupported} {
		if errors.Is(err, unsupported) {
			return nil
		}
	}
	return err
}

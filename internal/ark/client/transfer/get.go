package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/platform/concurrent"
)

// Get copies a file or a tree from Ark. The destination is the name of the copy, a directory for it, or a pipe or a
// device to write its data to. The error is an [*IncompleteError] if single files failed.
func Get(ctx context.Context, client *ark.Client, from, to string, stdout io.Writer, o Options) error {
	switch {
	case to == Stdio && !o.DryRun:
		return Cat(ctx, client, from, stdout)
	case to == "":
		return usagef("the destination is empty; write . for the current directory")
	}
	from, err := resolve(ctx, client, from)
	if err != nil {
		return err
	}
	// Creating the missing directory of "missing/../old" would turn a new destination into an existing one.
	if dir := throughLastDotDot(to); dir != "" {
		if _, err := os.Stat(dir); err != nil {
			return usagef("%w", err)
		}
	}
	ctx, c := newCopier(ctx, client, arkSource{client}, localSource{}, o)
	defer c.report.stop()
	d := &localDestination{client: client, report: c.report}
	c.destination = d
	i, err := os.Stat(to)
	isDir := err == nil && i.IsDir()
	e, err := c.argument(ctx, from, target{name: to, isDir: isDir, into: isDir && !o.Exact})
	if err != nil {
		return err
	}
	if to == Stdio || !isDir && receivesData(to, e.mode) {
		if o.DryRun {
			c.report.plan("copy", from)
			return nil
		}
		d.report.progress.TotalBytes.Store(e.size)
		return concurrent.Call(ctx, func() error { return d.getStream(ctx, from, to) })
	}
	d.keepRoot = isDir && path.Clean("/"+from) == "/"
	if err := c.prepare(ctx, []entry{e}); err != nil {
		return err
	}
	parent, _ := path.Split(e.to.root)
	if e.mode.IsDir() && parent != "" && !o.DryRun {
		if err := os.MkdirAll(parent, 0o755); err != nil {
			return err
		}
	}
	c.run(ctx, []entry{e})
	if dir, err := os.OpenFile(cmp.Or(parent, "."), os.O_RDONLY|unix.O_DIRECTORY, 0); err == nil { // it may be write-only
		defer dir.Close()
		if ctx.Err() == nil {
			c.report.fail(ctx, from, syncFile(dir))
		}
	}
	return c.report.result(ctx)
}

// receivesData reports whether a destination that the caller has named is written to, and not replaced. Of symbolic
// links, only the system's are followed, such as /dev/stdout: any other may stem from an earlier copy.
func receivesData(name string, source fs.FileMode) bool {
	i, err := os.Lstat(name)
	if err != nil {
		return false
	}
	abs, _ := filepath.Abs(name) // empty on failure
	if strings.HasPrefix(abs, "/proc/") || strings.HasPrefix(abs, "/dev/") && !strings.HasPrefix(abs, "/dev/shm/") {
		return !i.Mode().IsRegular() || strings.HasPrefix(abs, "/dev/fd/")
	}
	return isStream(i.Mode()) && source.IsRegular()
}

// localDestination writes files from Ark to the local file system.
type localDestination struct {
	client   *ark.Client
	report   *report
	keepRoot bool // Ark's root is copied into an existing directory, which keeps its own attributes
}

func (d *localDestination) getStream(ctx context.Context, from, to string) error {
	flags := os.O_WRONLY
	if i, err := os.Stat(to); err == nil && i.Mode().IsRegular() {
		flags |= os.O_APPEND // a redirected descriptor: the shell has truncated the file if that was wanted
	}
	f, err := os.OpenFile(to, flags, 0)
	if err != nil {
		return err
	}
	if _, err = d.client.Get(ctx, from, io.MultiWriter(meter{ctx, d.report.progress}, f)); err == nil {
		err = syncFile(f)
	}
	return errors.Join(err, f.Close())
}

// makeDir keeps a new directory private until it gets its attributes. An existing one loses at once what it will lose.
func (d *localDestination) makeDir(_ context.Context, e *entry) error {
	return withName(e.to, "mkdir", func(n localName) error {
		if err := unix.Mkdirat(n.dir, n.name, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		mode, err := n.mode()
		excess := mode & 0o077 &^ uint32(e.mode.Perm())
		if d.keepRoot && e.to.rel == "" {
			excess = 0
		}
		switch {
		case err != nil:
			return err
		case mode&unix.S_IFMT != unix.S_IFDIR:
			return notDirectory(e.to)
		case mode&0o700 != 0o700:
			return n.chmod(mode&^unix.S_IFMT&^excess | 0o700)
		case excess != 0:
			_ = n.chmod(mode &^ unix.S_IFMT &^ excess) // if it fails, setAttributes does too
		}
		return nil
	})
}

func (d *localDestination) create(ctx context.Context, e *entry) error {
	if e.mode&fs.ModeDevice != 0 && !d.report.options.Privileged {
		return fmt.Errorf("%s: a device is created only with --privileged", e.to.path())
	}
	var attrErr error // does not keep the data from being published
	err := publish(ctx, e.to, "create "+unixmode.TypeName(e.mode), func(temp localName) error {
		if !e.mode.IsRegular() {
			err := temp.makeNode(e.metadata)
			if err == nil {
				attrErr = d.applyAll(ctx, temp, e, false)
			}
			return err
		}
		from, err := arkSource{d.client}.open(ctx, e)
		if err != nil {
			return err
		}
		defer from.Close()
		f, err := temp.open(unix.O_WRONLY | unix.O_CREAT | unix.O_EXCL)
		if err != nil {
			return usagef("%w", err)
		}
		if err = (&sparseWriter{file: f}).fill(from, meter{ctx, d.report.progress}); err == nil {
			attrErr = d.applyAll(ctx, openFile{temp, f}, e.with(from.metadata), false)
			err = syncFile(f)
		}
		return cmp.Or(err, f.Close())
	})
	if err == nil && attrErr != nil {
		return fmt.Errorf("copied, but without all its attributes: %w", attrErr)
	}
	return err
}

func (*localDestination) remove(_ context.Context, e *entry, successor location) error {
	return withName(e.to, "remove", func(n localName) error {
		if err := n.removeAll(); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if successor == (location{}) {
			return nil
		}
		return unix.Renameat(n.dir, path.Base(successor.rel), n.dir, n.name)
	})
}

func (*localDestination) link(ctx context.Context, first, e *entry) error {
	return withName(first.to, "link", func(old localName) error {
		return publish(ctx, e.to, "link", func(temp localName) error {
			return unix.Linkat(old.dir, old.name, temp.dir, temp.name, 0)
		})
	})
}

// setAttributes also makes a directory's entries durable.
func (d *localDestination) setAttributes(ctx context.Context, e *entry) error {
	if d.keepRoot && e.to.rel == "" {
		return nil
	}
	return withName(e.to, "set attributes of", func(n localName) error {
		if !e.mode.IsDir() {
			return d.applyAll(ctx, n, e, true)
		}
		f, err := n.open(unix.O_RDONLY | unix.O_DIRECTORY)
		if err != nil {
			return err
		}
		return cmp.Or(d.applyAll(ctx, openFile{n, f}, e, d.report.options.Delete), syncFile(f), f.Close())
	})
}

// attributeSetter is a local file whose attributes can be changed. Its methods follow no symbolic link.
type attributeSetter interface {
	chown(uid, gid int) error
	chmod(bits uint32) error
	setTime(m metadata) error
	xattrs() xattrFile
}

// applyAll first removes the ACL that a file may have inherited, whose entries its new group bits would enable. If that
// fails, it leaves the mode as it is. For exact, see copyXattrs.
func (d *localDestination) applyAll(ctx context.Context, f attributeSetter, e *entry, exact bool) error {
	if e.mode.Type() == fs.ModeSymlink {
		return d.apply(f, e.metadata, e.to)
	}
	if err := f.xattrs().removeACL(); err != nil {
		return err
	}
	if exact && e.hasXattrs && e.mode.IsRegular() && e.mode&0o200 == 0 {
		_ = f.chmod(unixmode.Bits(e.mode.Perm()&0o700 | 0o200)) // attributes need it; if it fails, apply does too
	}
	err := d.report.copyXattrs(ctx, e, arkXattrs{ctx, d.client, e.from}, f.xattrs(), exact)
	return cmp.Or(d.apply(f, e.metadata, e.to), err)
}

// apply sets the mode last, because chown clears bits. As with cp, a file that cannot be given its owner or group
// loses its setuid or setgid bit, or it would run as the user who copied it.
func (d *localDestination) apply(f attributeSetter, m metadata, l location) error {
	timeErr := f.setTime(m)
	groupErr, ownerErr := f.chown(-1, int(m.gid)), f.chown(int(m.uid), -1)
	err := cmp.Or(timeErr, unlessForbidden(groupErr), unlessForbidden(ownerErr))
	if m.mode.Type() == fs.ModeSymlink {
		return err
	}
	mode := m.mode
	if bits := mode & (fs.ModeSetuid | fs.ModeSetgid); bits != 0 && !mode.IsDir() && !d.report.options.Privileged {
		mode &^= bits
		d.report.warn(fmt.Errorf("%s: setuid or setgid bit cleared; --privileged keeps it", l.path()))
	}
	wanted := mode
	if ownerErr != nil && !mode.IsDir() {
		mode &^= fs.ModeSetuid
	}
	if groupErr != nil && !mode.IsDir() {
		mode &^= fs.ModeSetgid
	}
	if mode != wanted {
		d.report.warn(fmt.Errorf("%s: setuid or setgid bit cleared, because the owner cannot be set to %d:%d", l.path(), m.uid, m.gid))
	}
	if groupErr != nil {
		mode = d.report.loseGroup(mode, m.gid, l)
	}
	return cmp.Or(err, f.chmod(unixmode.Bits(mode)))
}

// unlessForbidden drops the errors of a chown that this user, user namespace or file system does not allow.
func unlessForbidden(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

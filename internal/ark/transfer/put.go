package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"gopherwood/ark"
	"gopherwood/internal/ark/unixmode"
)

// Stdio is the name of standard input as a source of Put, and of standard output as the destination of Get.
const Stdio = "-"

var (
	errNoAttributes = errors.New("modification times, owners, and setuid, setgid and sticky bits are not preserved " +
		"until all servers of the cluster are upgraded")
	errTypeChanged = errors.New("skipped: it is no longer a regular file")
)

// Put copies local files to Ark. The destination is the name of the copy, or a directory for all sources; missing
// directories above it are created. The error is an [*IncompleteError] if single files failed.
func Put(ctx context.Context, client *ark.Client, sources []string, to string, stdin io.Reader, o Options) error {
	supported, err := client.SupportsAttributes(ctx)
	if err != nil {
		return err
	}
	d := &arkDestination{client: client, stdin: stdin, dataOnly: !supported, user: unixmode.Process()}
	return d.put(ctx, sources, to, o)
}

// arkDestination writes local files to Ark.
type arkDestination struct {
	client   *ark.Client
	stdin    io.Reader
	user     unixmode.User
	dataOnly bool // the cluster stores only directories, regular files and their permissions
	report   *report
	progress *Progress
}

func (d *arkDestination) put(ctx context.Context, sources []string, to string, o Options) error {
	to, err := resolve(ctx, d.client, to)
	if err != nil {
		return err
	}
	t, err := d.target(ctx, to, len(sources), o)
	if err != nil {
		return err
	}
	ctx, d.report = newReport(ctx, d.client, o)
	defer d.report.stop()
	c := newCopier(localSource{}, o, d.report)
	c.destination, d.progress = d, c.progress
	var roots []entry
	for _, from := range sources {
		if from == Stdio {
			if t.isDir || meansDirectory(t.name) {
				d.report.fail(ctx, from, fmt.Errorf("%s is a directory; standard input needs a file name", to))
				continue
			}
			roots = append(roots, entry{from: from, to: location{root: to}, stream: true})
			continue
		}
		e, err := c.argument(ctx, from, t)
		if err != nil {
			d.report.fail(ctx, from, err)
			continue
		}
		if !e.mode.IsDir() && !t.isDir && meansDirectory(e.to.root) {
			d.report.fail(ctx, from, missingDirectory(to))
			continue
		}
		e.stream = e.followed && isStream(e.mode)
		roots = append(roots, e)
	}
	if len(roots) > 0 && !t.isDir {
		if err := makeParents(ctx, d.client, roots[0].to.root); err != nil {
			return err
		}
	}
	if d.dataOnly && slices.ContainsFunc(roots, func(e entry) bool { return !e.stream }) {
		d.report.warn(errNoAttributes)
	}
	c.run(ctx, roots)
	return d.report.result(ctx)
}

func (d *arkDestination) target(ctx context.Context, to string, sources int, o Options) (target, error) {
	t := target{name: to}
	if sources > 1 {
		if o.Exact {
			return t, usagef("-T takes one source, not %d", sources)
		}
		t.name = strings.TrimSuffix(to, "/") + "/"
	}
	switch i, err := d.client.Stat(ctx, to); {
	case timedOut(err):
		return t, err
	case err != nil:
		t.into = strings.HasSuffix(t.name, "/") && !o.Exact
	case i.IsDir():
		t.isDir, t.into = true, !o.Exact
	case sources > 1:
		return t, usagef("%s is not a directory: several files need one", to)
	case meansDirectory(to):
		return t, &fs.PathError{Op: "stat", Path: to, Err: syscall.ENOTDIR}
	}
	return t, nil
}

func makeParents(ctx context.Context, client *ark.Client, name string) error {
	dir := path.Dir(path.Clean("/" + name))
	_, err := client.Stat(ctx, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return client.MkdirAll(ctx, dir, dirMode())
	}
	return err
}

func (d *arkDestination) lstat(ctx context.Context, l location) (metadata, error) {
	if meansContents(l.path()) {
		return arkMetadata(d.client.Stat(ctx, l.path()))
	}
	return arkMetadata(d.client.Lstat(ctx, l.path()))
}

func (d *arkDestination) makeDir(ctx context.Context, e *entry) error {
	mode := e.mode
	if !d.dataOnly {
		mode = mode&^0o077 | 0o700 // until setAttributes: its owner can fill it, and it does not have its group yet
	}
	err := d.client.Mkdir(ctx, e.to.path(), mode)
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	old, err := d.lstat(ctx, e.to)
	if err == nil && !old.mode.IsDir() {
		return notDirectory(e.to)
	}
	if excess := old.mode & 0o077 &^ e.mode; excess != 0 && !d.dataOnly { // it must not show the files meanwhile
		old.mode &^= excess
		_ = d.client.Chmod(ctx, e.to.path(), old.mode) // if it fails, setAttributes does too
	}
	if err == nil && !d.dataOnly && old.uid == d.user.UID && old.mode&0o700 != 0o700 {
		return d.client.Chmod(ctx, e.to.path(), old.mode|0o700)
	}
	return err
}

func (d *arkDestination) create(ctx context.Context, e *entry) error {
	switch {
	case e.stream:
		return d.putStream(ctx, e)
	case e.mode.IsRegular() && e.followed:
		return d.putFile(ctx, e, 0)
	case e.mode.IsRegular():
		return d.putFile(ctx, e, syscall.O_NOFOLLOW)
	case !d.dataOnly:
		err := d.client.Mknod(ctx, e.to.path(), ark.Node{
			Type: e.mode.Type(), Target: e.target, Major: e.major, Minor: e.minor,
			Attributes: d.attributes(e.metadata, e.to), Replace: true,
		})
		if err != nil {
			return err
		}
		return d.putXattrs(ctx, e, xattrFile{path: e.from}, e.metadata)
	}
	if i, err := os.Stat(e.from); err != nil || !i.Mode().IsRegular() {
		return fmt.Errorf("%s skipped: %w", unixmode.TypeName(e.mode), ark.ErrUpgradeNeeded)
	}
	d.report.warn(fmt.Errorf("%s: copying the target's data, not the symlink: %w", e.from, ark.ErrUpgradeNeeded))
	return d.putFile(ctx, e, 0)
}

// putFile takes the attributes from the open file, because its name may have been replaced since it was listed.
func (d *arkDestination) putFile(ctx context.Context, e *entry, openFlags int) error {
	f, err := os.OpenFile(e.from, os.O_RDONLY|syscall.O_NONBLOCK|openFlags, 0) // opening a FIFO would block
	if err != nil {
		return err
	}
	defer f.Close()
	source := xattrFile{open: f}
	m, err := source.describe(localMetadata(f.Stat()))
	if err != nil {
		return err
	}
	if !m.mode.IsRegular() {
		return errTypeChanged
	}
	_, err = d.client.PutWith(ctx, e.to.path(), io.TeeReader(f, meter{ctx, d.progress}), d.attributes(m, e.to))
	if err != nil {
		return err
	}
	return d.putXattrs(ctx, e, source, m)
}

func (d *arkDestination) putStream(ctx context.Context, e *entry) error {
	r, stop := readStream(ctx, func() (io.ReadCloser, error) {
		if e.from == Stdio {
			return io.NopCloser(d.stdin), nil
		}
		return os.Open(e.from)
	})
	defer stop()
	_, err := d.client.Put(ctx, e.to.path(), io.TeeReader(r, meter{ctx, d.progress}))
	return err
}

func (d *arkDestination) link(ctx context.Context, first, e *entry) error {
	if d.dataOnly {
		return ark.ErrUpgradeNeeded
	}
	return d.client.ReplaceWithLink(ctx, first.to.path(), e.to.path())
}

func (d *arkDestination) setAttributes(ctx context.Context, e *entry) error {
	if d.dataOnly {
		return nil
	}
	if err := d.client.SetAttributes(ctx, e.to.path(), d.attributes(e.metadata, e.to)); err != nil {
		return err
	}
	return d.putXattrs(ctx, e, xattrFile{path: e.from, follow: true}, e.metadata)
}

func (d *arkDestination) attributes(m metadata, l location) ark.Attributes {
	if d.dataOnly {
		return ark.Attributes{Mode: new(m.mode.Perm())}
	}
	a := ark.Attributes{Mode: &m.mode, UID: &m.uid, GID: &m.gid, ModTime: m.modified}
	if d.user.UID == 0 {
		return a
	}
	if m.uid != d.user.UID { // like cp -a, which may not give files away
		a.UID, m.mode = &d.user.UID, m.mode&^fs.ModeSetuid
	}
	if !d.user.InGroup(m.gid) {
		a.GID, m.mode = nil, d.report.loseGroup(m.mode&^fs.ModeSetgid, m.gid, l)
	}
	return a
}

func notDirectory(l location) error {
	return fmt.Errorf("%s exists and is %w; remove it first", l.path(), syscall.ENOTDIR)
}

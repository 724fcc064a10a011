package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/unixmode"
)

// Stdio is the name of standard input as a source of Put, and of standard output as the destination of Get.
const Stdio = "-"

// Put copies local files to Ark. The destination is the name of the copy, or a directory for all sources; missing
// directories above it are created. The error is an [*IncompleteError] if single files failed.
func Put(ctx context.Context, client *ark.Client, sources []string, to string, stdin io.Reader, o Options) error {
	d := &arkDestination{client: client, source: localSource{}, stdin: stdin, user: unixmode.Process()}
	return d.put(ctx, sources, to, o)
}

// arkDestination writes files to Ark.
type arkDestination struct {
	client *ark.Client
	source source
	stdin  io.Reader
	user   unixmode.User
	plain  bool // files get their attributes as from cp without -a
	report *report
}

// newCopier also returns the context of the copy, which ends with d.report.stop.
func (d *arkDestination) newCopier(ctx context.Context, o Options) (context.Context, *copier) {
	ctx, c := newCopier(ctx, d.client, d.source, arkSource{d.client}, o)
	c.destination, d.report = d, c.report
	return ctx, c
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
	ctx, c := d.newCopier(ctx, o)
	defer d.report.stop()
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
	if err := c.prepare(ctx, roots); err != nil {
		return err
	}
	if len(roots) > 0 && !t.isDir && !o.DryRun {
		if err := makeParents(ctx, d.client, roots[0].to.root); err != nil {
			return err
		}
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
		return client.MkdirAll(ctx, dir, fs.ModePerm)
	}
	return err
}

func (d *arkDestination) lstat(ctx context.Context, l location) (metadata, error) {
	return arkSource{d.client}.lstat(ctx, l.path())
}

func (d *arkDestination) makeDir(ctx context.Context, e *entry) error {
	mode := e.mode&^0o077 | 0o700 // until setAttributes: its owner can fill it, and it does not have its group yet
	err := d.client.Mkdir(ctx, e.to.path(), mode)
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	old, err := d.lstat(ctx, e.to)
	if err == nil && !old.mode.IsDir() {
		return notDirectory(e.to)
	}
	if excess := old.mode & 0o077 &^ e.mode; excess != 0 { // it must not show the files meanwhile
		old.mode &^= excess
		_ = d.client.Chmod(ctx, e.to.path(), old.mode) // if it fails, setAttributes does too
	}
	if err == nil && old.uid == d.user.UID && old.mode&0o700 != 0o700 {
		return d.client.Chmod(ctx, e.to.path(), old.mode|0o700)
	}
	return err
}

func (d *arkDestination) create(ctx context.Context, e *entry) error {
	switch {
	case e.stream:
		return d.putStream(ctx, e)
	case e.mode.IsRegular():
		return d.putFile(ctx, e)
	}
	err := d.client.Mknod(ctx, e.to.path(), ark.Node{
		Type: e.mode.Type(), Target: e.target, Major: e.major, Minor: e.minor,
		Attributes: d.attributes(e.metadata, e.to), Replace: true,
	})
	if err != nil || e.mode.Type() == fs.ModeSymlink {
		return err
	}
	return d.putXattrs(ctx, e, d.source.xattrs(ctx, e), false)
}

func (d *arkDestination) putFile(ctx context.Context, e *entry) error {
	f, err := d.source.open(ctx, e)
	if err != nil {
		return err
	}
	defer f.Close()
	var attrs ark.Attributes
	if e = e.with(f.metadata); d.plain {
		attrs = d.plainAttributes(ctx, e)
	} else {
		attrs = d.attributes(e.metadata, e.to)
	}
	data := f.data(meter{ctx, d.report.progress})
	if _, err = d.client.PutSparse(ctx, e.to.path(), data, f.sparse, attrs); err != nil {
		return err
	}
	return d.putXattrs(ctx, e, f.xattrs, false)
}

// putXattrs copies extended attributes to a file that has all its other attributes. For exact, see copyXattrs.
func (d *arkDestination) putXattrs(ctx context.Context, e *entry, from xattrStore, exact bool) (err error) {
	if !e.hasXattrs && !exact {
		return nil
	}
	name := e.to.path()
	m, err := d.lstat(ctx, e.to)
	if err != nil || !e.hasXattrs && !m.hasXattrs {
		return err
	}
	if m.mode&0o200 == 0 && d.user.UID != 0 && m.uid == d.user.UID { // they need write permission
		if err := d.client.Chmod(ctx, name, m.mode|0o200); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, d.client.Chmod(ctx, name, m.mode)) }()
	}
	return d.report.copyXattrs(ctx, e, from, arkXattrs{ctx, d.client, name}, exact)
}

func (d *arkDestination) putStream(ctx context.Context, e *entry) error {
	r, stop := readStream(ctx, func() (io.ReadCloser, error) {
		if e.from == Stdio {
			return io.NopCloser(d.stdin), nil
		}
		return os.Open(e.from)
	})
	defer stop()
	_, err := d.client.Put(ctx, e.to.path(), io.TeeReader(r, meter{ctx, d.report.progress}))
	return err
}

func (d *arkDestination) link(ctx context.Context, first, e *entry) error {
	return d.client.ReplaceWithLink(ctx, first.to.path(), e.to.path())
}

func (d *arkDestination) setAttributes(ctx context.Context, e *entry) error {
	if err := d.client.SetAttributes(ctx, e.to.path(), d.attributes(e.metadata, e.to)); err != nil {
		return err
	}
	return d.putXattrs(ctx, e, d.source.xattrs(ctx, e), d.report.options.Delete || !e.mode.IsDir())
}

func (d *arkDestination) remove(ctx context.Context, e *entry, successor location) error {
	name := e.to.path()
	err := d.client.RemoveAll(ctx, name)
	if errors.Is(err, fs.ErrPermission) && e.mode.IsDir() { // copies of read-only directories are read-only
		unlock := func(e *entry) bool { return e.mode.IsDir() && d.makeDir(ctx, e) == nil }
		walker{source: arkSource{d.client}, visit: unlock, fail: func(string, error) {}}.walk(ctx, e, nil)
		err = d.client.RemoveAll(ctx, name)
	}
	if err != nil || successor == (location{}) {
		return err
	}
	return d.client.Rename(ctx, successor.path(), name)
}

func (d *arkDestination) attributes(m metadata, l location) ark.Attributes {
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

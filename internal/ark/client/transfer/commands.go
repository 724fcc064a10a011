package transfer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
)

var (
	errSameFile  = errors.New("are the same file")
	errNoName    = errors.New(`refusing a path that is the root or ends with "." or ".."`)
	errLinkSlash = fmt.Errorf("a symbolic link is %w; omit the trailing slash to name the link", syscall.ENOTDIR)
)

// CopyFile copies one file within Ark, and follows a symbolic link to it. The destination is the name of the copy, or a
// directory for it; missing directories above it are created. Of the options, it uses only the callbacks.
func CopyFile(ctx context.Context, client *ark.Client, from, to string, o Options) error {
	from, err := resolveFile(ctx, client, from)
	if err != nil {
		return err
	}
	source, err := arkMetadata(client.Stat(ctx, from))
	if err != nil {
		return err
	}
	if !source.mode.IsRegular() {
		return &fs.PathError{Op: "copy", Path: from, Err: notRegular(source.mode)}
	}
	to, old, err := findDestination(ctx, client, to)
	switch {
	case err != nil:
	case old == nil && meansDirectory(to):
		err = missingDirectory(to)
	case old == nil:
		err = makeParents(ctx, client, to)
	case old.mode.IsDir():
		to, old, err = findDestination(ctx, client, join(to, path.Base(from)))
	}
	if err != nil {
		return err
	}
	if old != nil && old.id == source.id {
		return sameFile(from, to)
	}
	d := &arkDestination{client: client, source: arkSource{client}, user: unixmode.Process(), plain: true}
	ctx, c := d.newCopier(ctx, Options{Failed: o.Failed, Warn: o.Warn})
	defer d.report.stop()
	c.run(ctx, []entry{{metadata: source, from: from, to: location{root: to}, followed: true}})
	return d.report.result(ctx)
}

func notRegular(mode fs.FileMode) error {
	if mode.IsDir() {
		return syscall.EISDIR
	}
	return fmt.Errorf("a %s has no data to copy: %w", unixmode.TypeName(mode), fs.ErrInvalid)
}

// plainAttributes are those that cp(1) would give a copy, less the access that its source does not give. A file that is
// replaced keeps its owner only if that user can read the source.
func (d *arkDestination) plainAttributes(ctx context.Context, e *entry) ark.Attributes {
	allowed := func(sameGroup bool) fs.FileMode {
		if sameGroup {
			return e.mode.Perm()
		}
		return inOtherGroup(e.mode.Perm())
	}
	fresh := allowed(getsGroup(ctx, d.client, e.to.path(), e.gid))
	old, err := d.lstat(ctx, e.to)
	if err != nil || !old.mode.IsRegular() {
		return ark.Attributes{Mode: new(fresh &^ fs.FileMode(unixmode.Umask()))}
	}
	mode := old.mode & allowed(old.gid == e.gid)
	switch ownerReads := old.uid == e.uid || old.uid == d.user.UID || e.mode&0o044 == 0o044; {
	case !ownerReads:
		return ark.Attributes{Mode: new(inOtherGroup(old.mode) & fresh)}
	case mode == old.mode.Perm():
		return ark.Attributes{}
	}
	return d.attributes(metadata{mode: mode, uid: old.uid, gid: old.gid}, e.to)
}

// getsGroup reports whether a new file is certain to get a group.
func getsGroup(ctx context.Context, client *ark.Client, name string, gid uint32) bool {
	dir, err := arkMetadata(client.Stat(ctx, path.Dir(path.Clean("/"+name))))
	if dir.mode&fs.ModeSetgid != 0 {
		return dir.gid == gid
	}
	return err == nil && unixmode.Process().GID == gid
}

// Move renames a file or a directory. The destination is its new name, or a directory for it.
func Move(ctx context.Context, client *ark.Client, from, to string) error {
	from, err := resolveEntry(ctx, client, "rename", from)
	if err != nil {
		return err
	}
	to, old, err := findDestination(ctx, client, to)
	if err != nil {
		return err
	}
	if old == nil && !meansDirectory(to) {
		return client.Rename(ctx, from, to)
	}
	source, err := arkMetadata(client.Lstat(ctx, from))
	switch {
	case err != nil:
		return err
	case old == nil && (!source.mode.IsDir() || meansContents(to)):
		return missingDirectory(to)
	case old != nil && old.mode.IsDir():
		to = join(to, path.Base(from))
	}
	if err := checkDistinct(ctx, client, source, from, to); err != nil {
		return err
	}
	return client.Rename(ctx, from, to)
}

// checkDistinct refuses to move a symbolic link over the file that it leads to, which would destroy the file, and a
// hard link over another one to the same file, which would leave both. Moving a file's only name to itself is harmless.
func checkDistinct(ctx context.Context, client *ark.Client, source metadata, from, to string) error {
	isLink := source.mode.Type() == fs.ModeSymlink
	if !isLink && source.links <= 1 {
		return nil
	}
	old, err := arkMetadata(client.Lstat(ctx, to))
	if err == nil && isLink && old.id != source.id {
		source, err = arkMetadata(client.Stat(ctx, from))
	}
	switch {
	case LeadsNowhere(err) || errors.Is(err, syscall.ENOTDIR):
		return nil
	case err == nil && old.id == source.id:
		return sameFile(from, to)
	}
	return err
}

// Remove removes a file or an empty directory; if recursive, a directory with its contents. The path must exist.
func Remove(ctx context.Context, client *ark.Client, name string, recursive bool) error {
	name, err := resolveEntry(ctx, client, "remove", name)
	if err != nil {
		return err
	}
	if _, err := client.Lstat(ctx, name); err != nil {
		return err
	}
	if recursive {
		return client.RemoveAll(ctx, name)
	}
	return client.Remove(ctx, name)
}

// MkdirAll creates every missing directory of a path, as mkdir -p does: also one that is followed by "..".
func MkdirAll(ctx context.Context, client *ark.Client, name string) error {
	if dir := throughLastDotDot(name); len(dir) > len("/..") {
		if err := MkdirAll(ctx, client, strings.TrimSuffix(dir, "..")); err != nil {
			return err
		}
	}
	name, err := resolve(ctx, client, name)
	if err != nil {
		return err
	}
	return client.MkdirAll(ctx, name, fs.ModePerm)
}

// resolveEntry is resolve for a directory entry that is to be removed or renamed.
func resolveEntry(ctx context.Context, client *ark.Client, op, name string) (string, error) {
	if name != "" && meansContents(name) {
		return "", &fs.PathError{Op: op, Path: name, Err: errNoName}
	}
	resolved, err := resolve(ctx, client, name)
	if err != nil || !meansDirectory(name) {
		return resolved, err
	}
	switch i, err := client.Lstat(ctx, resolved); {
	case err != nil:
		return "", err
	case i.Mode().Type() == fs.ModeSymlink:
		return "", &fs.PathError{Op: op, Path: name, Err: errLinkSlash}
	case !i.IsDir():
		return "", &fs.PathError{Op: op, Path: name, Err: syscall.ENOTDIR}
	}
	return resolved, nil
}

// findDestination resolves the destination of CopyFile or Move, and describes what it leads to: nil if nothing.
func findDestination(ctx context.Context, client *ark.Client, to string) (string, *metadata, error) {
	to, err := resolve(ctx, client, to)
	if err != nil {
		return "", nil, err
	}
	m, err := arkMetadata(Stat(ctx, client, to))
	if LeadsNowhere(err) {
		return to, nil, nil
	}
	return to, &m, err
}

func sameFile(from, to string) error { return fmt.Errorf("%s and %s %w", from, to, errSameFile) }

// Removal is what a Remove would take away.
type Removal struct {
	Path         string
	Files, Bytes int64 // every name counts as a file
}

// PreviewRemovals predicts a series of calls to Remove, and changes nothing. It calls visit with what each would take
// away after the earlier ones, until one would fail.
func PreviewRemovals(ctx context.Context, c *ark.Client, names []string, recursive bool, visit func(Removal)) error {
	removed := make(map[string]bool)
	for _, name := range names {
		resolved, err := resolveEntry(ctx, c, "remove", name)
		if err != nil {
			return err
		}
		r := Removal{Path: path.Clean("/" + resolved)}
		if slices.ContainsFunc(append(namespace.Above(r.Path), r.Path), func(p string) bool { return removed[p] }) {
			return &fs.PathError{Op: "remove", Path: name, Err: fs.ErrNotExist}
		}
		if err := r.count(ctx, c, recursive, removed); err != nil {
			return err
		}
		removed[r.Path] = true
		visit(r)
	}
	return nil
}

// count adds up what is left at the removal's path, and checks that the caller may remove that.
func (r *Removal) count(ctx context.Context, client *ark.Client, recursive bool, removed map[string]bool) error {
	m, err := arkMetadata(client.Lstat(ctx, r.Path))
	if err != nil {
		return err
	}
	top := &entry{metadata: m, from: r.Path}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	visit := func(e *entry) bool {
		if removed[e.from] {
			return false
		}
		if e != top && !recursive {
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
	walker{source: arkSource{client}, visit: visit, fail: fail}.walk(ctx, top, nil)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return client.CheckRemoveAll(ctx, r.Path)
}

package access

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Trash decides what a caller may do with entries of the trash, for one pass over them. It looks up each directory
// once.
type Trash struct {
	c       *Caller
	removed map[string][]removedDir // by path, oldest first
	targets map[string]target
}

// removedDir is the removal of a directory. The mode that it had is known only from the entries that were in it.
type removedDir struct {
	seq    uint64
	parent namespace.Owner
}

// target is what the caller may do in a directory. A missing one is writable if they may make it.
type target struct {
	missing, writable bool
	closed            bool // the caller may not search it, or one above it
}

// Trash returns the rules of the trash for the caller.
func (c *Caller) Trash() *Trash {
	return &Trash{c, make(map[string][]removedDir), make(map[string]target)}
}

// Note must get every user's entries and records, oldest first, before [Trash.Shows] is called.
func (t *Trash) Note(e *namespace.TrashEntry) error {
	if e.Kind == namespace.Dir {
		t.removed[e.Path] = append(t.removed[e.Path], removedDir{e.ID.Seq, e.Dir})
	}
	return nil
}

// may is Caller.may, except that a directory's owner may do all. They could have changed its mode, and now can't.
func (t *Trash) may(dir namespace.Owner, need uint32) bool {
	return t.c.owns(dir.UID) || t.c.may(dir, need)
}

// Shows reports whether the caller may know an entry: they could list its directory, or have removed it by name, and
// could search all directories above it. Those that still exist count as they are now.
func (t *Trash) Shows(ctx context.Context, e *namespace.TrashEntry) (bool, error) {
	if t.c.Privileged() {
		return true, nil
	}
	need := uint32(ToList)
	if e.ID.Part == 0 && e.By.UID() == t.c.UID {
		need = unixmode.Search
	}
	if !e.Concerns(t.c.UID) || !t.may(e.Dir, need) {
		return false, nil
	}
	seq := e.ID.Seq
	for _, dir := range namespace.Above(e.Path) {
		i := slices.IndexFunc(t.removed[dir], func(d removedDir) bool { return d.seq >= seq })
		if i < 0 {
			existing, err := t.target(ctx, dir)
			return err == nil && !existing.closed, err
		}
		if !t.may(t.removed[dir][i].parent, unixmode.Search) {
			return false, nil
		}
		seq = t.removed[dir][i].seq
	}
	return true, nil
}

// MayMove reports whether the caller may take an entry away from its place: it is theirs, or they could have removed
// it.
func (t *Trash) MayMove(e *namespace.TrashEntry) bool {
	return t.c.owns(e.UID) || t.may(e.Dir, toChange) && !t.c.isStuck(e.Dir, e.UID)
}

// CheckDeletion checks that the caller may delete an entry for good. The inside of a tree in the trash can't be listed,
// so only its remover may, for whom it was checked then.
func (t *Trash) CheckDeletion(e *namespace.TrashEntry) error {
	if t.c.Privileged() || t.MayMove(e) && (!e.Tree || e.By.UID() == t.c.UID) {
		return nil
	}
	return errOnlyRoot
}

// MayRestoreAt reports whether the caller may create a path, and the directories above it that are missing.
func (t *Trash) MayRestoreAt(ctx context.Context, p string) (bool, error) {
	if t.c.Privileged() {
		return true, nil
	}
	dir, err := t.target(ctx, path.Dir(p))
	return dir.writable, err
}

func (t *Trash) target(ctx context.Context, dir string) (result target, err error) {
	if known, ok := t.targets[dir]; ok {
		return known, nil
	}
	if dir != "/" {
		if result, err = t.target(ctx, path.Dir(dir)); err != nil || result.missing || result.closed {
			return result, err
		}
	}
	switch found, err := t.c.Client.Ask(ctx, &wire.Query{Path: dir, Special: true, NoFollow: true}); {
	case errors.Is(err, fs.ErrNotExist), err == nil && found.Attr.Kind != namespace.Dir:
		result.missing = true
	case err != nil:
		return target{}, err
	default:
		owner := ownerOf(new(t.c.upgraded(found.Attr)))
		result = target{closed: !t.may(owner, unixmode.Search), writable: t.may(owner, toChange)}
	}
	t.targets[dir] = result
	return result, nil
}

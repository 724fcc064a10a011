package transfer

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
)

var (
	errIsSource   = errors.New("the source is inside the destination, and would be deleted; copy it elsewhere")
	errIsMounted  = errors.New("another file system is mounted here, and would be emptied; unmount it")
	errNotDeleted = errors.New("nothing is deleted, because the copy has errors")
)

// pruner deletes what the destination has and the sources lack. It notes the names in each directory of the
// destination, and strikes out those that the copy visits. Its methods run on the goroutine of the copier's walk.
type pruner struct {
	*copier
	roots    []entry
	listed   map[string]*entry   // directories of the destination, by key, with their last source
	surplus  map[string]*surplus // by key
	replaced []*surplus
}

// surplus is an entry of the destination that is to be deleted.
type surplus struct {
	entry           // from and to are both its own path
	parent string   // a key of pruner.listed
	staged location // a temporary copy of another type that takes its name; zero if there is none
}

func (l location) key() string { return path.Clean(l.path()) }

// prepare must precede any change of the destination. With Options.Delete, it refuses an empty source, which is often a
// file system that is not mounted.
func (c *copier) prepare(ctx context.Context, roots []entry) error {
	if !c.options.Delete {
		return nil
	}
	for _, root := range roots {
		if root.mode.IsDir() && !c.options.AllowEmpty && c.isEmpty(ctx, &root) {
			return usagef("%s is empty, so --delete would empty %s; add --allow-empty to do that",
				root.from, root.to.key())
		}
	}
	c.pruner = &pruner{copier: c, roots: roots, listed: map[string]*entry{}, surplus: map[string]*surplus{}}
	return nil
}

func (c *copier) isEmpty(ctx context.Context, dir *entry) bool {
	for first, err := range c.source.list(ctx, dir) { // the walk reports an error
		if err != nil || first.name != "lost+found" && !isTempName(first.name) {
			return false
		}
	}
	return true
}

// keep strikes out an entry's name. A directory and a file cannot replace each other, so e gets a temporary name then.
func (p *pruner) keep(e *entry) error {
	switch old := p.surplus[e.to.key()]; {
	case old == nil:
	case old.staged != location{}:
		return errors.New("skipped: another source has the same name")
	case old.mode.IsDir() == e.mode.IsDir() || e.to.rel == "":
		delete(p.surplus, e.to.key())
	default:
		e.to.rel = path.Join(path.Dir(e.to.rel), tempName())
		old.staged, p.replaced = e.to, append(p.replaced, old)
	}
	return nil
}

// list notes what the destination has in a directory, before anything is copied into it.
func (p *pruner) list(ctx context.Context, dir *entry) {
	key := dir.to.key()
	known := p.listed[key] != nil
	if p.listed[key] = dir; known {
		return
	}
	for c, err := range p.copies.list(ctx, &entry{from: dir.to.path()}) {
		to := dir.to.child(c.name)
		isRoot := slices.ContainsFunc(p.roots, func(root entry) bool { return root.to.key() == to.key() })
		switch err = cmp.Or(err, c.err); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			p.report.fail(ctx, to.path(), err)
		case !isRoot && !isTempName(c.name): // another copy may be writing to it
			old := &surplus{entry: entry{metadata: c.metadata, from: to.path(), to: to}, parent: key}
			p.surplus[to.key()] = old
			p.guard(ctx, &old.entry)
		}
	}
}

// guard fails if an entry of the destination is a source, as it can be through a mount.
func (p *pruner) guard(ctx context.Context, old *entry) bool {
	found := slices.ContainsFunc(p.roots, func(root entry) bool { return isSameFile(&root, old) })
	if found {
		p.report.fail(ctx, old.from, errIsSource)
	}
	return !found
}

// deviceOf returns the file system of a directory of the destination.
func (p *pruner) deviceOf(ctx context.Context, dir string) uint64 {
	m, err := p.copies.stat(ctx, dir)
	p.report.fail(ctx, dir, err)
	return m.id.device
}

// prune ends the copy. After an error it removes only its own temporary copies.
func (p *pruner) prune(ctx context.Context) {
	keys := slices.Sorted(maps.Keys(p.surplus))
	var device uint64
	w := walker{
		source: p.copies,
		visit: func(old *entry) bool {
			if old.mode.IsDir() && old.id.device != device {
				p.report.fail(ctx, old.from, errIsMounted)
				return false
			}
			return p.guard(ctx, old)
		},
		fail: func(name string, err error) { p.report.fail(ctx, name, err) },
	}
	for _, key := range keys {
		if p.report.result(ctx) == nil {
			device = p.deviceOf(ctx, p.surplus[key].parent)
			w.walk(ctx, &p.surplus[key].entry, nil)
		}
	}
	if p.report.result(ctx) != nil && len(keys) > 0 {
		p.report.warn(errNotDeleted)
	}
	opened := map[string]bool{}
	open := func(ctx context.Context, old *surplus) error { // the parent may be read-only by now
		if opened[old.parent] {
			return nil
		}
		opened[old.parent] = true
		return p.destination.makeDir(ctx, p.listed[old.parent])
	}
	for _, key := range keys {
		if old := p.surplus[key]; p.report.result(ctx) == nil {
			err := open(ctx, old)
			if err == nil {
				err = p.destination.remove(ctx, &old.entry, old.staged)
			}
			if p.report.fail(ctx, old.from, err); err == nil {
				old.staged = location{}
			}
		}
	}
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	for _, old := range p.replaced {
		if old.staged != (location{}) && !p.options.DryRun && open(cleanup, old) == nil {
			_ = p.destination.remove(cleanup, &entry{to: old.staged}, location{}) // the copy has failed already
		}
	}
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(opened))) {
		p.report.fail(ctx, key, p.destination.setAttributes(ctx, p.listed[key]))
	}
}

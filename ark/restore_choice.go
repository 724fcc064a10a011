package ark

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// choice is what a restore takes, by namespace.TrashID.Seq. It leaves alone what is removed later.
type choice struct {
	taken map[uint64]bool
	left  map[uint64]string // entries that the caller may miss, with Conflict.Reason
}

// choose selects the entries to restore.
func (r *restoration) choose(ctx context.Context) error {
	for {
		all, hidden, err := r.t.load(ctx, TrashFilter{Path: r.o.Path})
		if err != nil {
			return err
		}
		r.choice = choice{make(map[uint64]bool), make(map[uint64]string)}
		taken, err := r.pick(all)
		others := slices.DeleteFunc(slices.Clone(all), func(e *namespace.TrashEntry) bool { return r.taken[e.ID.Seq] })
		r.report.Others, r.report.Hidden, r.report.Withheld = summaries(removalsOf(others)), hidden.kept, 0
		if err != nil {
			return err
		}
		for _, at := range hidden.removed {
			if at.After(taken.First.Add(-removalPause)) && at.Before(taken.Last.Add(removalPause)) {
				r.report.Withheld++
			}
		}
		if split, err := r.splitMixedTrees(ctx, all); err != nil || !split {
			return err
		}
	}
}

// pick fills the choice from the entries at or below the path, which are newest first.
func (r *restoration) pick(all []*namespace.TrashEntry) (*burst, error) {
	selects := r.o.selector()
	selected := slices.DeleteFunc(slices.Clone(all), func(e *namespace.TrashEntry) bool { return !selects(e) })
	switch {
	case r.o.Removal != "":
		r.report.Removal = r.o.Removal
	case r.o.All:
		listed := removalsOf(selected)
		selected = nil
		for _, b := range listed {
			selected = append(selected, b.entries...)
		}
		slices.SortFunc(selected, newestFirst)
	case !r.o.Since.IsZero():
		selected = r.firstVersion(selected)
	default:
		return r.pickLastBurst(all)
	}
	if len(selected) == 0 {
		return nil, ErrNotInTrash
	}
	b := newBurst(scope{}, selected[0])
	for _, e := range selected[1:] {
		b.add(e)
	}
	if !b.isListed() {
		return nil, ErrNotInTrash
	}
	r.take(b)
	return b, nil
}

func (r *restoration) take(b *burst) {
	for _, e := range b.entries {
		r.taken[e.ID.Seq] = true
	}
}

// pickLastBurst takes what the path held just before the last burst of removals. If that has been restored already, it
// does not go on to an earlier version, which it would mix with that one, nor put only its remainder elsewhere.
func (r *restoration) pickLastBurst(all []*namespace.TrashEntry) (*burst, error) {
	for rest := all; len(rest) > 0; {
		b := newBurst(scope{r.o.Path, true, anyUser}, rest[0])
		for rest = rest[1:]; len(rest) > 0 && b.extend(rest[0]); {
			rest = rest[1:]
		}
		if b.restored && (b.isListed() && r.o.Into != "" || !b.isListed() && len(removalsOf(rest)) > 0) {
			return nil, &AmbiguousError{summaries(removalsOf(all))}
		}
		if b.isListed() {
			r.take(b)
			r.report.Removal = b.id()
			r.noteEarlier(b, rest)
			return b, nil
		}
	}
	return nil, ErrNotInTrash
}

// noteEarlier finds the entries before a burst that may have gone in the same mistake: one that was interrupted, or
// during which a program wrote. Those of an evident earlier version are not among them.
func (r *restoration) noteEarlier(b *burst, rest []*namespace.TrashEntry) {
	replaced, since, whole := make(map[string]bool), b.First, b.span
	for _, e := range rest {
		window := removalBreak
		if b.changed > e.By.At {
			window = removalPause
		}
		switch {
		case !isWithin(window, e, since):
			return
		case b.paths[e.Path] || hasAncestor(replaced, e.Path):
			replaced[e.Path] = true
		case e.Fate != namespace.FateRestored && e.Fate != namespace.FateEmptied:
			r.left[e.ID.Seq], since, whole.first = "earlier", time.UnixMilli(e.By.At), e.ID.Seq
			r.report.Whole = whole.id()
		}
	}
}

// firstVersion returns what the path held just before the first of some entries was removed.
func (r *restoration) firstVersion(all []*namespace.TrashEntry) (version []*namespace.TrashEntry) {
	removed, last := make(map[string]bool), uint64(0)
	for _, e := range slices.Backward(all) {
		switch again := removed[e.Path] || hasAncestor(removed, e.Path); {
		case e.ID.Seq == last: // it is of the same tree
			version = append(version, e)
		case again:
		case changeOf(e) > all[len(all)-1].By.At:
			r.left[e.ID.Seq] = "later"
		default:
			version, last = append(version, e), e.ID.Seq
		}
		removed[e.Path] = true
	}
	slices.SortFunc(version, newestFirst)
	return version
}

func hasAncestor(in map[string]bool, p string) bool {
	for p != "/" {
		if p = path.Dir(p); in[p] {
			return true
		}
	}
	return false
}

// splitMixedTrees splits the trees from which something was removed shortly before they were. Only their parts tell
// whether that was of the same version. It reports whether there were any.
func (r *restoration) splitMixedTrees(ctx context.Context, all []*namespace.TrashEntry) (split bool, err error) {
	trees, b := make(map[string]*namespace.TrashEntry), r.t.batch(wire.OpRestore)
	for _, e := range all {
		if !r.taken[e.ID.Seq] && r.left[e.ID.Seq] == "" || r.o.All || r.o.Removal != "" {
			continue
		}
		for dir := path.Dir(e.Path); dir != "/" && len(trees) > 0 && err == nil; dir = path.Dir(dir) {
			if tree := trees[dir]; tree != nil && tree.ID.Seq != e.ID.Seq {
				delete(trees, dir)
				split, err = true, b.add(ctx, wire.TrashItem{ID: tree.ID}, func(namespace.Restored) {})
			}
		}
		if e.Tree && e.Fate == namespace.FateKept {
			trees[e.Path] = e
		}
	}
	return split, cmp.Or(err, b.flush(ctx))
}

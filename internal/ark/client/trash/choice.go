package trash

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// choose selects the entries to restore, so that what is removed later stays. It selects none if it has had to split
// trees first.
func (r *restoration) choose(ctx context.Context, l *listing) error {
	r.taken, r.settled = make(map[uint64]bool), make(map[namespace.TrashID]bool)
	*r.report = Report{Removal: r.o.Removal, Hidden: l.hidden}
	chosen, err := r.pick(l.entries)
	for _, e := range chosen {
		r.taken[e.ID.Seq] = true
	}
	r.report.Others = removalsOf(r.o.Path, slices.DeleteFunc(slices.Clone(l.entries), r.isChosen))
	if err != nil || !slices.ContainsFunc(chosen, isListed) {
		return cmp.Or(err, ErrNotFound)
	}
	related, pause := span{parseSpan(r.o.Removal).key, 0, math.MaxUint64}, removalPause.Milliseconds()
	for _, e := range l.withheld {
		isNear := e.By.At+pause > chosen[len(chosen)-1].By.At && e.By.At-pause < chosen[0].By.At
		if isNear && (r.o.Removal == "" || related.has(e)) {
			r.report.Withheld++
		}
	}
	if r.o.All || r.o.Removal != "" {
		return nil
	}
	return r.splitLaterTrees(ctx, l.entries)
}

// pick returns the entries that the options select. Both lists are newest first.
func (r *restoration) pick(all []*entry) ([]*entry, error) {
	selects := r.o.selector()
	selected := slices.DeleteFunc(slices.Clone(all), func(e *entry) bool { return !selects(e) })
	switch {
	case r.o.Removal != "":
		return selected, nil
	case r.o.All:
		listed := make(map[*entry]bool)
		for _, b := range removalsOf(r.o.Path, selected) {
			for _, e := range b.entries {
				listed[e] = true
			}
		}
		return slices.DeleteFunc(selected, func(e *entry) bool { return !listed[e] }), nil
	case !r.o.Since.IsZero():
		return r.firstVersion(selected), nil
	}
	return r.lastBurst(all)
}

// lastBurst returns what the path held just before the last burst of removals. If that has been restored already, it
// does not go on to an earlier version, which it would mix with that one, nor put only its remainder elsewhere.
func (r *restoration) lastBurst(all []*entry) ([]*entry, error) {
	for rest := all; len(rest) > 0; {
		b := newRemoval(keyOf(r.o.Path), rest[0])
		for rest = rest[1:]; len(rest) > 0 && b.extend(rest[0]); {
			rest = rest[1:]
		}
		if b.restored && (b.listed && r.o.Into != "" || !b.listed && slices.ContainsFunc(rest, isListed)) {
			return nil, ErrAmbiguous
		}
		if b.listed {
			r.report.Removal = b.id()
			r.noteEarlier(b, rest)
			return b.entries, nil
		}
	}
	return nil, nil
}

// noteEarlier reports the entries before a burst that may have gone in the same mistake: one that was interrupted, or
// during which a program wrote. Those of an evident earlier version are not among them.
func (r *restoration) noteEarlier(b *Removal, rest []*entry) {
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
			r.refuse(e, "earlier")
			since, whole.first = time.UnixMilli(e.By.At), e.ID.Seq
			r.report.Whole = whole.id()
		}
	}
}

// firstVersion returns what the path held just before the first of some entries was removed.
func (r *restoration) firstVersion(all []*entry) []*entry {
	removed := make(map[string]bool)
	for _, e := range slices.Backward(all) {
		if removed[e.Path] || hasAncestor(removed, e.Path) {
			r.settled[e.ID] = true
		} else if changeOf(e) > all[len(all)-1].By.At {
			r.refuse(e, "later")
		}
		removed[e.Path] = true
	}
	return slices.DeleteFunc(all, func(e *entry) bool { return r.settled[e.ID] })
}

func hasAncestor(in map[string]bool, p string) bool {
	return len(in) > 0 && slices.ContainsFunc(namespace.Above(p), func(dir string) bool { return in[dir] })
}

// splitLaterTrees splits the trees that were removed after something else. Only their parts tell whether they are of
// the same version as that, so the choice has to be made again.
func (r *restoration) splitLaterTrees(ctx context.Context, all []*entry) error {
	b, taken, first := newBatch(r.who, wire.OpRestore), r.taken, int64(math.MaxInt64)
	for _, e := range slices.Backward(all) {
		if taken[e.ID.Seq] || r.settled[e.ID] {
			first = min(first, e.By.At)
		}
		mayHaveParts := r.settled[e.ID] && !r.o.Since.IsZero() && e.Placed <= first // of the moment that is asked for
		if (taken[e.ID.Seq] || mayHaveParts) && e.Tree && e.Fate == namespace.FateKept && e.By.At > first {
			r.taken = nil
			if err := b.add(ctx, wire.TrashItem{ID: e.ID}, nil); err != nil {
				return err
			}
		}
	}
	return b.flush(ctx)
}

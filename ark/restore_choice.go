package ark

import (
	"context"
	"slices"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
)

// choose selects the removals to restore.
func (r *restoration) choose(ctx context.Context) (err error) {
	var ofPath []*removal
	by := make(map[*removal]namespace.Remover)
	r.report.Hidden, err = r.t.scan(ctx, r.t.withRecords(r.o.Path), func(e *namespace.TrashEntry) error {
		if !namespace.IsWithin(e.Path, r.o.Path) {
			return nil
		}
		r.groups.add(e)
		group := r.groups.of(e)
		if by[group] = e.By; e.Path == r.o.Path {
			ofPath = append(ofPath, group)
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.chosen, r.earlier = make(map[*removal]bool), make(map[*removal]bool)
	listed := slices.DeleteFunc(slices.Clone(r.groups.all), func(one *removal) bool { return !one.isListed() })
	if named := parseSpan(r.o.Removal); r.o.All || r.o.Removal != "" || !r.o.Since.IsZero() {
		for _, one := range listed { // the whole of each, which may have gone on since its ID was listed
			if (r.o.Removal == "" || named.overlaps(one.span)) && !one.Last.Before(r.o.Since) {
				r.chosen[one] = true
			}
		}
		r.report.Removal = r.o.Removal
	} else if len(listed) > 0 {
		if err := r.chooseByDefault(listed, ofPath); err != nil {
			return err
		}
	}
	others := slices.DeleteFunc(slices.Clone(listed), func(one *removal) bool {
		return r.chosen[one] && !one.First.Before(r.o.Since)
	})
	if r.report.Others = append(r.report.Others, summaries(others)...); len(r.chosen) == 0 {
		return ErrNotInTrash
	}
	for one := range r.chosen {
		if r.report.Removal != "" {
			return r.countWithheld(ctx, by[one])
		}
	}
	return nil
}

// chooseByDefault takes the removal that the user most likely means. If that has been restored already, it does not go
// on to an earlier version, which it would mix with that one.
func (r *restoration) chooseByDefault(listed, ofPath []*removal) error {
	recent := slices.DeleteFunc(slices.Clone(r.groups.all), func(one *removal) bool {
		return !one.isListed() && !one.restored
	})
	one := r.likeliest(recent, ofPath)
	if one == nil {
		one = r.likeliest(listed, ofPath)
	}
	if one == nil || !one.isListed() {
		r.report.Others = summaries(listed)
		return &AmbiguousError{summaries(listed)}
	}
	r.chosen[one], r.report.Removal = true, one.id()
	for before := one.continues; before != nil && !before.restored; before = before.continues {
		if r.earlier[before] = true; before.Files > 0 {
			r.report.Whole = span{one.process, before.first, one.last}.id()
		}
	}
	if !one.hasFiles {
		r.noteHelpers(one, listed)
	}
	return nil
}

// noteHelpers finds the other processes that have just emptied the directories of a removal, like those of xargs.
func (r *restoration) noteHelpers(one *removal, listed []*removal) {
	since := one.First
	for _, other := range slices.Backward(listed) {
		if other.first < one.last && other != one && since.Sub(other.Last) <= removalPause {
			if r.earlier[other] = true; other.First.Before(since) {
				since = other.First
			}
			r.report.Whole, r.report.WholeSince = "", since
		}
	}
}

// likeliest returns nil if there is a choice to make.
func (r *restoration) likeliest(all, ofPath []*removal) *removal {
	last := all[len(all)-1]
	switch {
	case len(all) > 1 && r.o.Into != "":
		return nil
	case !slices.ContainsFunc(all, func(one *removal) bool { return one.process != last.process }):
		return last
	}
	for _, one := range slices.Backward(ofPath) {
		if slices.Contains(all, one) {
			return one
		}
	}
	return nil
}

// countWithheld counts the entries of a process that this user does not see.
func (r *restoration) countWithheld(ctx context.Context, by namespace.Remover) (err error) {
	if r.report.Hidden == 0 || r.t.c.core.Level() < topology.LevelRecovery {
		return nil
	}
	q := r.t.request(r.o.Path)
	q.By = &by
	r.report.Withheld, err = r.t.scan(ctx, q, func(*namespace.TrashEntry) error { return nil })
	return err
}

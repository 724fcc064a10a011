package undoscope

import (
	"slices"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// Finder picks the deletions in a listing that the user may want to undo.
type Finder struct {
	Path     string // that was asked for
	all      history.Deletions
	restored map[string]int64 // the last zxid at which an undo has created a path, or a descendant
}

// Add takes the next transaction of the listing.
func (f *Finder) Add(t change.Transaction) {
	if t.Cause != change.CauseReap { // it would only be reaped again
		f.all.Add(t)
	}
	for _, c := range t.Changes {
		if t.Cause == change.CauseUndo && c.Op == change.OpCreate {
			if f.restored == nil {
				f.restored = map[string]int64{}
			}
			for path := c.Path; f.restored[path] != t.Zxid; path = zk.Parent(path) {
				f.restored[path] = t.Zxid // the root is its own parent, which ends the loop
			}
		}
	}
}

// Candidates are picked both from the deletions of which an undo has brought something back, and from the others.
func (f *Finder) Candidates() []history.Run {
	var undone, others []history.Run
	for _, r := range f.all.Runs() {
		if f.IsUndone(r) {
			undone = append(undone, r)
		} else {
			others = append(others, r)
		}
	}
	if len(undone) > 0 && len(others) > 0 && undone[0].Zxid > others[0].Zxid { // the latest come first
		others, undone = undone, others
	}
	return append(f.pick(others), f.pick(undone)...)
}

// IsUndone reports whether an undo has brought back some of a deletion.
func (f *Finder) IsUndone(r history.Run) bool { return f.restored[r.Path] > r.Zxid }

// pick returns the runs that may be mistakes, the likeliest first. all is newest first.
func (f *Finder) pick(all []history.Run) (picked []history.Run) {
	add := func(limit int, matches func(history.Run) bool) {
		for _, r := range all {
			if limit > 0 && matches(r) {
				if limit--; !slices.ContainsFunc(picked, func(p history.Run) bool { return p.Zxid == r.Zxid }) {
					picked = append(picked, r)
				}
			}
		}
	}
	add(1, func(r history.Run) bool { return r.Path == f.Path && !r.Survives })
	if len(picked) == 0 {
		add(1, func(r history.Run) bool { return r.Bulk })
		add(1, func(r history.Run) bool { return !r.Routine })
	}
	if len(all) > 0 && (len(picked) == 0 || !slices.ContainsFunc(picked, func(p history.Run) bool { return isNear(p, all[0]) })) {
		add(1, func(history.Run) bool { return true })
	}
	largest := 0
	for _, r := range all {
		if !r.Routine {
			largest = max(largest, r.Count)
		}
	}
	add(1, func(r history.Run) bool { return !r.Routine && r.Count == largest })
	add(MaxPicked, func(r history.Run) bool {
		return !r.Routine && r.Author.Session != 0 && r.Author.Session == picked[0].Author.Session || r.Bulk && isNear(r, picked[0])
	})
	if !slices.ContainsFunc(picked, func(r history.Run) bool { return r.Bulk || r.Path == f.Path && !r.Survives }) {
		// A deleteall that was stopped before its first parent looks like any other client's deletes. The operator has to choose.
		all = slices.SortedStableFunc(slices.Values(all), func(a, b history.Run) int { return b.Count - a.Count })
		add(MaxPicked, func(r history.Run) bool { return isNear(r, picked[0]) })
		if !slices.ContainsFunc(picked, func(r history.Run) bool { return !r.Routine }) {
			slices.SortStableFunc(picked, func(a, b history.Run) int { return b.Count - a.Count })
		}
	}
	return picked
}

// isNear reports whether a ended after b began, or shortly before.
func isNear(a, b history.Run) bool { return a.TimeMs >= b.FromMs-deletionLookback.Milliseconds() }

// LeavesOut reports whether a deletion around the first one shown was not considered, and is not a consumer's.
func (f *Finder) LeavesOut(considered, shown []history.Run) bool {
	return len(shown) > 0 && slices.ContainsFunc(f.all.Runs(), func(r history.Run) bool {
		seen := slices.ContainsFunc(considered, func(o history.Run) bool { return o.Zxid == r.Zxid })
		return !seen && !r.Routine && !f.IsUndone(r) && isNear(r, shown[0]) &&
			!slices.ContainsFunc(shown, func(s history.Run) bool { return reachesBackOver(s, r) })
	})
}

// Covers reports whether the undo of one deletion also reverses another.
func Covers(undone, other history.Run) bool {
	return reachesBackOver(undone, other) && undone.Zxid >= other.Zxid
}

func reachesBackOver(undone, other history.Run) bool {
	return undone.Author.Session == other.Author.Session && change.Within(other.Path, undone.Path) &&
		undone.UndoTo <= other.UndoTo
}

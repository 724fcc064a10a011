package history

import (
	"slices"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// Run is all that one session deleted without a pause of over a minute: several subtrees, or a part of one if it was
// interrupted. Path is their lowest common ancestor.
type Run struct {
	Deletion
	// Survives says that Path itself was not deleted.
	Survives bool
	// Bulk says that it includes a subtree, or a transaction with several deletes.
	Bulk bool
	// Routine says that it looks like the work of a queue's consumer: sequential znodes without children, one at a time.
	Routine bool
}

// Runs merges the groups, and returns the runs newest first.
func (d *Deletions) Runs() (runs []Run) {
	var groups []Run
	for key, below := range d.below {
		for _, del := range below {
			_, sequential := sequenceOf(del.Path)
			g := Run{Deletion: del, Bulk: del.Count > 1, Routine: sequential && del.Count == 1}
			if isTotal(del) { // the rest of its run says what kind it is
				g.Path, g.Survives, g.Bulk, g.Routine = key.parent, true, false, true
			}
			groups = append(groups, g)
		}
	}
	slices.SortFunc(groups, func(a, b Run) int { return compareDeletions(a.Deletion, b.Deletion) })
	type author struct {
		session int64
		cause   change.Cause
	}
	open := map[author]int{}
	for _, g := range groups {
		key := author{g.Author.Session, g.Cause}
		if i, ok := open[key]; ok && runs[i].ReachesBackTo(g.TimeMs) {
			runs[i].merge(g)
		} else {
			open[key], runs = len(runs), append(runs, g)
		}
	}
	return runs
}

// merge adds an earlier group.
func (r *Run) merge(g Run) {
	together := g.Zxid > r.UndoTo && g.Count == 1 && !r.Bulk // in one transaction
	r.Bulk, r.Routine = r.Bulk || g.Bulk || together, r.Routine && g.Routine && !together
	switch top := commonAncestor(r.Path, g.Path); {
	case top == r.Path:
		r.Survives = r.Survives && (g.Path != top || g.Survives)
	default:
		r.Path, r.Survives = top, g.Path != top || g.Survives
	}
	r.absorb([]Deletion{g.Deletion})
}

func commonAncestor(a, b string) string {
	for !change.Within(b, a) {
		a = zk.Parent(a)
	}
	return a
}

package history

import (
	"cmp"
	"slices"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// Deletion is a znode that one session deleted, together with the descendants that it had deleted just before.
type Deletion struct {
	Path   string // the top-most znode
	Count  int    // of znodes, including that one
	Cause  change.Cause
	Author change.Author
	Zxid   int64 // of the last delete
	TimeMs int64 // of the last delete
	FromMs int64 // the time of the first delete
	UndoTo int64 // the zxid before the first delete; as UndoOptions.To it brings them all back, unless Written is later
	// Written is the highest mzxid of the znodes. If it is above UndoTo, somebody wrote in the subtree between the
	// deletes. If that was the session itself, its earlier deletes are probably unrelated.
	Written int64
}

// Deletions groups the deletes in a sequence of transactions. A group reaches back to the session's last pause of over a
// minute in the subtree: a consumer that has drained a queue for days and then deletes it has not deleted all its items
// at once. Ephemeral nodes are left out, since they never return. It keeps the most recent 100,000 groups or more. The
// zero value is ready to use.
type Deletions struct {
	// below are the groups that a delete of the parent may absorb. One without a path is a total of what trim has removed.
	below map[deleter][]Deletion
	count int // groups with a path
}

// deleter is a session at work below one parent. The session is 0 if it is withheld.
type deleter struct {
	session int64
	parent  string
}

// Add notes the deletes of t. Transactions must be added in order.
func (d *Deletions) Add(t change.Transaction) {
	for _, c := range t.Changes {
		if c.Op != change.OpDelete || c.Before != nil && c.Before.Kind == change.Ephemeral ||
			t.Cause == change.CauseClose || t.Cause == change.CauseExpiry {
			continue
		}
		del := Deletion{Path: c.Path, Count: 1, Cause: t.Cause, Author: t.Author, Zxid: t.Zxid, TimeMs: t.TimeMs, FromMs: t.TimeMs, UndoTo: t.Zxid - 1}
		if c.Before != nil {
			del.Written = c.Before.Stat.Mzxid
		}
		if d.below == nil {
			d.below = make(map[deleter][]Deletion)
		}
		own, parent := deleter{t.Author.Session, c.Path}, deleter{t.Author.Session, zk.Parent(c.Path)}
		groups := d.below[own]
		delete(d.below, own)
		slices.SortFunc(groups, compareDeletions)
		n := del.absorb(groups)
		d.count -= len(slices.DeleteFunc(groups[:n], isTotal))
		// The rest goes to the parent: what was a pause here may have been work on a sibling.
		d.below[parent] = append(append(d.below[parent], groups[n:]...), del)
		if d.count++; d.count >= 2*maxDeletions {
			d.trim()
		}
	}
}

// ReachesBackTo reports whether a delete at timeMs would be late enough to be part of the deletion. If the history before
// such a time was not examined, the deletion may be larger than it seems.
func (del Deletion) ReachesBackTo(timeMs int64) bool {
	return del.FromMs-timeMs <= maxDeletionPause.Milliseconds()
}

// absorb merges groups, which are newest first, into del until there is a pause. It returns how many it has taken.
func (del *Deletion) absorb(groups []Deletion) int {
	for i, g := range groups {
		if !del.ReachesBackTo(g.TimeMs) {
			return i
		}
		del.Count += g.Count
		del.FromMs, del.UndoTo, del.Written = min(del.FromMs, g.FromMs), min(del.UndoTo, g.UndoTo), max(del.Written, g.Written)
	}
	return len(groups)
}

func isTotal(del Deletion) bool { return del.Path == "" }

// trim forgets all but the newest groups. For each parent it keeps a total of the others, unless there are too many parents.
func (d *Deletions) trim() {
	all := d.List()
	newest, oldest := all[0], all[maxDeletions-1]
	crowded := len(d.below) > maxDeletions
	d.count = 0
	for key, groups := range d.below {
		slices.SortFunc(groups, compareDeletions)
		n := slices.IndexFunc(groups, func(del Deletion) bool { return isTotal(del) || compareDeletions(del, oldest) > 0 })
		switch {
		case n < 0:
			n = len(groups)
		case n == 0 && crowded && newest.TimeMs-groups[0].TimeMs > maxDeletionPause.Milliseconds():
			delete(d.below, key)
		default:
			groups[n].Path = ""
			groups[n].absorb(groups[n+1:])
			d.below[key] = slices.Clone(groups[:n+1])
		}
		d.count += n
	}
}

// List returns the groups, newest first.
func (d *Deletions) List() []Deletion {
	all := make([]Deletion, 0, d.count)
	for _, groups := range d.below {
		all = append(all, groups...)
	}
	all = slices.DeleteFunc(all, isTotal)
	slices.SortFunc(all, compareDeletions)
	return all
}

func compareDeletions(a, b Deletion) int {
	return cmp.Or(cmp.Compare(b.Zxid, a.Zxid), cmp.Compare(a.Path, b.Path))
}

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
	top := commonAncestor(r.Path, g.Path)
	r.Path, r.Survives = top, (r.Path != top || r.Survives) && (g.Path != top || g.Survives)
	r.absorb([]Deletion{g.Deletion})
}

func commonAncestor(a, b string) string {
	for !change.Within(b, a) {
		a = zk.Parent(a)
	}
	return a
}

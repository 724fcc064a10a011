package history

import (
	"cmp"
	"maps"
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
	UndoTo int64 // the zxid before the first delete; as UndoOptions.To it brings them all back, unless Written is later
	// Written is the highest mzxid of the znodes. If it is above UndoTo, somebody wrote in the subtree between the
	// deletes. If that was the session itself, its earlier deletes are probably unrelated.
	Written int64
}

// Deletions groups the deletes in a sequence of transactions. Ephemeral nodes are left out, since they never return. It
// keeps the most recent 100,000 groups or more. The zero value is ready to use.
type Deletions struct {
	below map[deleter]*siblings
	count int
}

// deleter is a session at work below one parent. The session is 0 if it is withheld.
type deleter struct {
	session int64
	parent  string
}

// siblings are deletions with the same deleter, oldest first.
type siblings struct {
	recent  []Deletion // a delete of the parent absorbs these
	earlier []Deletion // separated from those by a pause
	dropped Deletion   // Count, UndoTo, TimeMs and Written of what trim removed from recent
}

// Add notes the deletes of t. Transactions must be added in order.
func (d *Deletions) Add(t change.Transaction) {
	for _, c := range t.Changes {
		if c.Op != change.OpDelete || c.Before != nil && c.Before.Kind == change.Ephemeral ||
			t.Cause == change.CauseClose || t.Cause == change.CauseExpiry {
			continue
		}
		del := Deletion{Path: c.Path, Count: 1, Cause: t.Cause, Author: t.Author, Zxid: t.Zxid, TimeMs: t.TimeMs, UndoTo: t.Zxid - 1}
		if c.Before != nil {
			del.Written = c.Before.Stat.Mzxid
		}
		d.absorb(&del)
		key := deleter{t.Author.Session, zk.Parent(c.Path)}
		s := d.below[key]
		if s == nil {
			if d.below == nil {
				d.below = make(map[deleter]*siblings)
			}
			s = &siblings{}
			d.below[key] = s
		}
		s.pause(t.TimeMs)
		s.recent = append(s.recent, del)
		if d.count++; d.count >= 2*maxDeletions {
			d.trim()
		}
	}
}

// pause separates the recent deletions from those to come, if the last was long before timeMs. A consumer that has
// drained a queue for days and then deletes it has not deleted all its items at once.
func (s *siblings) pause(timeMs int64) {
	last := s.dropped.TimeMs
	if n := len(s.recent); n > 0 {
		last = s.recent[n-1].TimeMs
	}
	if timeMs-last > maxDeletionPause.Milliseconds() {
		s.earlier, s.recent, s.dropped = append(s.earlier, s.recent...), nil, Deletion{}
	}
}

// absorb merges the recent deletions of del's children into it.
func (d *Deletions) absorb(del *Deletion) {
	key := deleter{del.Author.Session, del.Path}
	s := d.below[key]
	if s == nil {
		return
	}
	s.pause(del.TimeMs)
	del.merge(s.dropped)
	for _, child := range s.recent {
		del.merge(child)
	}
	d.count -= len(s.recent)
	if s.recent, s.dropped = nil, (Deletion{}); len(s.earlier) == 0 {
		delete(d.below, key)
	}
}

// merge adds the count and extent of other to del.
func (del *Deletion) merge(other Deletion) {
	if other.Count == 0 {
		return
	}
	if del.Count == 0 || other.UndoTo < del.UndoTo {
		del.UndoTo = other.UndoTo
	}
	del.Count += other.Count
	del.TimeMs, del.Written = max(del.TimeMs, other.TimeMs), max(del.Written, other.Written)
}

// trim forgets all but the newest groups. It remembers the total of those that a delete of their parent may yet absorb.
func (d *Deletions) trim() {
	all := d.List()
	newest, oldest := all[0], all[maxDeletions-1]
	keep := func(del Deletion) bool { return compareDeletions(del, oldest) <= 0 }
	d.count = 0
	maps.DeleteFunc(d.below, func(_ deleter, s *siblings) bool {
		s.pause(newest.TimeMs)
		s.earlier = slices.DeleteFunc(s.earlier, func(del Deletion) bool { return !keep(del) })
		s.recent = slices.DeleteFunc(s.recent, func(del Deletion) bool {
			if !keep(del) {
				s.dropped.merge(del)
			}
			return !keep(del)
		})
		d.count += len(s.earlier) + len(s.recent)
		return len(s.earlier)+len(s.recent)+s.dropped.Count == 0
	})
}

// List returns the groups, newest first.
func (d *Deletions) List() []Deletion {
	all := make([]Deletion, 0, d.count)
	for _, s := range d.below {
		all = append(append(all, s.earlier...), s.recent...)
	}
	slices.SortFunc(all, compareDeletions)
	return all
}

func compareDeletions(a, b Deletion) int {
	return cmp.Or(cmp.Compare(b.Zxid, a.Zxid), cmp.Compare(a.Path, b.Path))
}

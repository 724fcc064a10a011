package namespace

import "slices"

// Holder identifies a client that defers changes. It is a random number.
type Holder uint64

// Delegation is the right of one client to change a directory before it tells the metadata servers. Nobody else may use the
// directory, or rename or remove one above it, until that right has been recalled and has ended.
//
// Only servers up to version 0.5.0 log a request for one. Their logs must replay, and their delegations must end.
type Delegation struct {
	Dir     Inode   `cbor:"1,keyasint"`
	Holder  Holder  `cbor:"2,keyasint,omitempty"` // 0: it has ended after a recall, at EndedAt
	Session Session `cbor:"3,keyasint,omitempty"`
	// Serial is unique in the tree's history. It changes when the holder makes progress after a recall.
	Serial   uint64 `cbor:"4,keyasint,omitempty"`
	Recalled bool   `cbor:"5,keyasint,omitempty"`
	EndedAt  int64  `cbor:"6,keyasint,omitempty"`
	// Recalls counts the directory's delegations in a row that were recalled. From contendedAfter on, it is not delegated.
	Recalls uint8 `cbor:"7,keyasint,omitempty"`
}

func delegationKey(d Delegation) []byte { return key(delegationTable, d.Dir) }

func delegationLess(a, b Delegation) bool { return a.Dir < b.Dir }

// Excludes reports whether a client has to wait for the end of the delegation. The client's number may be 0.
func (d Delegation) Excludes(h Holder) bool { return d.Holder != 0 && d.Holder != h }

// Delegations are those of a tree.
type Delegations struct{ t *Tree }

// DelegationsOf returns the delegations of a tree.
func DelegationsOf(t *Tree) Delegations { return Delegations{t} }

// Of returns the delegation of a directory; it is zero if there is none.
func (ds Delegations) Of(dir Inode) Delegation {
	d, _ := ds.t.delegations.Get(Delegation{Dir: dir})
	return d
}

// All yields the delegations that have not ended.
func (ds Delegations) All(yield func(Delegation) bool) {
	ds.t.delegations.Scan(func(d Delegation) bool { return d.Holder == 0 || yield(d) })
}

// Grant delegates a directory that has a name, and reports whether it has. It refuses one that is delegated or contended, and a
// holder that has a recall to answer.
func (ds Delegations) Grant(dir Inode, h Holder, s Session) bool {
	t, last := ds.t, ds.Of(dir)
	if last.Holder != 0 || last.Recalls >= contendedAfter || t.delegations.Len() >= maxDelegations || len(ds.recalled(h)) > 0 {
		return false
	}
	if _, err := t.dir(dir); err != nil || !t.Inside(dir, Root) {
		return false
	}
	t.totals.Serial++
	t.delegations.Set(Delegation{Dir: dir, Holder: h, Session: s, Serial: t.totals.Serial, Recalls: last.Recalls})
	return true
}

// Entries returns all entries of a directory for its new holder, unless there are more than limit.
func (ds Delegations) Entries(dir Inode, limit int) (all []Entry, complete bool) {
	n, _ := ds.t.get(dir)
	if complete = n.entries <= uint64(limit); complete && n.entries > 0 {
		all = ds.t.entriesAfter(dir, "", int(n.entries))
	}
	return all, complete
}

func (ds Delegations) recalled(h Holder) (all []Delegation) {
	for d := range ds.All {
		if d.Holder == h && d.Recalled {
			all = append(all, d)
		}
	}
	return all
}

// Holds reports whether a directory is delegated to a holder, recalled or not.
func (ds Delegations) Holds(h Holder, dir Inode) bool { return h != 0 && ds.Of(dir).Holder == h }

// NoteProgress postpones the revocation of a holder that is sending its changes.
func (ds Delegations) NoteProgress(h Holder) {
	for _, d := range ds.recalled(h) {
		ds.t.totals.Serial++
		d.Serial = ds.t.totals.Serial
		ds.setRecalled(d)
	}
}

func (ds Delegations) setRecalled(d Delegation) {
	ds.t.totals.Recalls++
	ds.t.delegations.Set(d)
}

// Recall marks the delegation of a directory as recalled, if there is one.
func (ds Delegations) Recall(dir Inode) {
	if d := ds.Of(dir); d.Holder != 0 && !d.Recalled {
		d.Recalled = true
		ds.setRecalled(d)
	}
}

// End ends the delegations for which ends returns true.
func (ds Delegations) End(now int64, ends func(Delegation) bool) {
	for _, d := range slices.Collect(ds.All) {
		switch {
		case !ends(d):
		case d.Recalled:
			ds.setRecalled(Delegation{Dir: d.Dir, EndedAt: now, Recalls: d.Recalls + 1})
		default:
			ds.t.delegations.Delete(d)
		}
	}
}

// Revoke ends all delegations of the holder that has the recalled one with a serial number. So an unresponsive holder delays
// others only once.
func (ds Delegations) Revoke(now int64, dir Inode, serial uint64) {
	if one := ds.Of(dir); one.Serial == serial && one.Recalled {
		ds.End(now, func(d Delegation) bool { return d.Holder == one.Holder })
	}
}

// Expire forgets the recalls that are no longer recent.
func (ds Delegations) Expire(now int64) {
	for _, d := range ds.t.delegations.Items() {
		if d.Holder == 0 && max(now-d.EndedAt, d.EndedAt-now) > contendedMs { // the clock may have been set back
			ds.t.delegations.Delete(d)
		}
	}
}

// Conflicts collects the directories that a client has used although they are delegated to another.
type Conflicts struct {
	t      *Tree
	holder Holder
	dirs   []Inode
}

// Watch notes each directory in which the tree looks up or lists names, until [Conflicts.Stop]. It returns nil if no directory
// is delegated to another client. A nil Conflicts finds none.
func (ds Delegations) Watch(h Holder) *Conflicts {
	for d := range ds.All {
		if d.Excludes(h) {
			ds.t.conflicts = &Conflicts{t: ds.t, holder: h}
			return ds.t.conflicts
		}
	}
	return nil
}

// Add notes the use of an inode.
func (c *Conflicts) Add(id Inode) {
	if c != nil && DelegationsOf(c.t).Of(id).Excludes(c.holder) && !slices.Contains(c.dirs, id) {
		c.dirs = append(c.dirs, id)
	}
}

// AddBelow notes the use of a directory, and of all below it.
func (c *Conflicts) AddBelow(dir Inode) {
	for d := range DelegationsOf(c.t).All {
		if d.Excludes(c.holder) && c.t.Inside(d.Dir, dir) {
			c.Add(d.Dir)
		}
	}
}

// Stop returns the directories.
func (c *Conflicts) Stop() []Inode {
	if c == nil {
		return nil
	}
	c.t.conflicts = nil
	return c.dirs
}

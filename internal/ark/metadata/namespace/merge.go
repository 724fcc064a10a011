package namespace

// merge restores a directory whose name belongs to another one by now. Nobody gets to read files that they could not
// read before, be it the restored ones or those that are there.
func (r *Restorer) merge(e *TrashEntry, old *inode, into Inode) Restored {
	t := r.Trash.t
	there, _ := t.get(into)
	alike := there.owner() == old.owner()
	switch free := there.entries == 0 || there.owner().isPublic(); {
	case r.Adopts && (there.UID == old.UID || (r.Privileged && free)):
		alike = r.adopt(old, &there)
	case t.recovers && there.owner().exposes(old.owner()):
		return RestoredExists
	case r.Adopts:
		alike = false
	}
	if e.Tree {
		return r.Split(e.ID)
	}
	if r.Trash.Retire(r.Now, e.ID, false, FateRestored); !alike {
		return RestoredUnlike
	}
	return RestoredMerged
}

// adopt gives a directory the mode, owner, extended attributes and quota of a removed one, and reports whether it has
// got all of them. It keeps what it has in their place, and stays private if it is and has entries.
func (r *Restorer) adopt(old, there *inode) (all bool) {
	const groupBits, otherBits = 0o070, 0o007
	t, mode := r.Trash.t, old.Mode
	if there.entries > 0 && old.owner().exposes(there.owner()) {
		if mode &^= (groupBits | otherBits) &^ there.Mode; old.GID != there.GID {
			mode &^= groupBits
		}
	}
	t.edit(there.ID, func(a *Attr) { a.Mode, a.UID, a.GID, a.Changed = mode, old.UID, old.GID, r.Now })
	all = mode == old.Mode
	xattrs := XattrsOf(t)
	for _, x := range xattrs.All(old.ID) {
		if value, err := xattrs.Get(there.ID, x.Name); err == nil {
			all = all && value == x.Value
		} else if xattrs.Set(r.Now, Xattr{there.ID, x.Name, x.Value}) != nil {
			all = false
		}
	}
	if q, _ := t.quotas.Get(Quota{Dir: old.ID}); q.Limit != (Usage{}) {
		now, _ := t.quotas.Get(Quota{Dir: there.ID})
		if now.Limit != (Usage{}) {
			return all && now.Limit == q.Limit
		}
		now.Dir, now.Limit = there.ID, q.Limit
		t.quotas.Set(now) // it takes the place of the removed one, so the limit does not apply
	}
	return all
}

// The bits that let the group, and others, list and search a directory.
const groupReads, othersRead = 0o050, 0o005

func (o Owner) isPublic() bool { return o.Mode&othersRead == othersRead }

// exposes reports whether somebody may read in a directory with this mode and owner, but not in one with the other.
func (o Owner) exposes(other Owner) bool {
	if other.isPublic() {
		return false
	}
	moreBits := o.Mode&^other.Mode&(groupReads|othersRead) != 0
	return moreBits || o.UID != other.UID || (o.GID != other.GID && o.Mode&groupReads != 0)
}

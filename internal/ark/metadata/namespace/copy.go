package namespace

// Copier makes snapshots and clones: copies of a directory whose files share their data (see Shares).
//
// A copy is made in short steps, while its source changes. Each inode that has been visited knows its copy, and a later
// change of it or of its entries is queued again. The copy gets its name in the step that empties the queue, so it is
// the source as of that step. Until then it is an unnamed directory that a session has open. There is one at a time.
type Copier struct {
	Contents
	job *copyJob
}

// Copier returns the means to copy directories.
func (c Contents) Copier() Copier { return Copier{c, &c.Tree.totals.Copy} }

// copyJob is the copy in progress.
type copyJob struct {
	Top      Inode   `cbor:"1,keyasint,omitempty"` // 0: there is none; the inodes below it have higher numbers
	Source   Inode   `cbor:"2,keyasint,omitempty"`
	Snapshot bool    `cbor:"3,keyasint,omitempty"`
	Owner    *Update `cbor:"4,keyasint,omitempty"` // of a snapshot's top, or all of a clone; nil: as in the source
	Next     string  `cbor:"5,keyasint,omitempty"` // the key in the queue at which the next step begins
	At       int64   `cbor:"6,keyasint,omitempty"` // of the last step
}

// A record of the queue names an inode of the source and one of its entries, or else one of these.
const (
	itsAttributes = ""
	itsListing    = "/" // the value is the last name that has been copied
)

// noteChange queues a part of an inode, if that inode has been copied.
func (t *Tree) noteChange(n *inode, part string) {
	if top := t.totals.Copy.Top; top != 0 && n.copy >= top {
		t.queue(n.ID, part, "")
	}
}

func (t *Tree) queue(id Inode, part, after string) {
	k := nameKey(queueTable, id, part)
	if _, queued := t.store.Get(k); queued {
		t.store.Set(k, []byte(after))
		return
	}
	t.store.Insert(k, []byte(after))
	t.totals.Queued++
}

// Begin starts a copy that is to get a name, and returns its top. It returns Locked while another one makes progress.
func (c Copier) Begin(s Session, source, dir Inode, name string, snapshot bool, owner *Update) (Inode, error) {
	t := c.Tree
	if _, err := t.dir(source); err != nil {
		return 0, err
	}
	if err := t.checkNameFree(dir, name); err != nil {
		return 0, err
	}
	if c.job.Top != 0 && max(c.Now-c.job.At, c.job.At-c.Now) < copyStallMs {
		return 0, Locked
	}
	*c.job = copyJob{Top: t.totals.Last + 1, Source: source, Snapshot: snapshot, Owner: owner, At: c.Now}
	from, _ := t.get(source)
	c.create(&from, 0)
	t.update(c.job.Top, func(n *inode) { n.removed, n.removedAt, n.tracked, n.complete = true, c.Now, true, true })
	t.open(s, c.job.Top)
	return c.job.Top, nil
}

// Step does about limit more work, and gives a complete copy its name. It returns Busy if it has mostly met files that
// are being written.
func (c Copier) Step(top, dir Inode, name string, limit int) (more bool, err error) {
	t := c.Tree
	switch {
	case top == 0 || c.job.Top != top:
		return false, Stale
	case !t.Inside(c.job.Source, Root):
		return false, NotFound
	}
	c.job.At = c.Now
	done, busy := 0, 0
	for done+busy < limit && t.totals.Queued > 0 && t.Err() == nil {
		for _, item := range c.page(limit - done - busy) {
			if done >= limit {
				break
			}
			k := nameKey(queueTable, item.Dir, item.Name)
			after, _ := t.store.Get(k)
			t.store.Delete(k)
			t.totals.Queued--
			c.job.Next = string(k) + "\x00"
			work := c.visit(item.Dir, item.Name, string(after), limit-done)
			done, busy = done+work, busy+int(bit(work == 0))
		}
	}
	switch {
	case t.totals.Queued == 0:
		return false, c.finish(dir, name)
	case busy > done:
		return true, Busy
	}
	return true, nil
}

// page returns the next records of the queue, or none if it has to begin again.
func (c Copier) page(limit int) (items []Entry) {
	for k := range c.Tree.store.Scan(rest([]byte(max(c.job.Next, string(queueTable))))) {
		items = append(items, Entry{Dir: inodeIn(k), Name: string(k[numberKeyBytes:])})
		if len(items) == limit {
			break
		}
	}
	c.job.Next = ""
	return items
}

// visit brings a part of an inode's copy up to date. It returns the work that it has done, or 0 for a busy file.
func (c Copier) visit(id Inode, part, after string, limit int) (work int) {
	t := c.Tree
	from, _ := t.get(id)
	to, _ := t.get(from.copy)
	switch {
	case from.copy < c.job.Top, from.Kind == Dir && !t.Inside(from.copy, c.job.Top):
		return 1
	case from.Kind != Dir && min(from.Nlink, to.Nlink) == 0:
		return 1
	case part == itsListing:
		page := t.entriesAfter(id, after, limit)
		c.link(&from, after, page)
		if work = len(page); work == limit {
			t.queue(id, itsListing, page[limit-1].Name)
			c.job.Next = string(nameKey(queueTable, id, part))
		}
	case part != itsAttributes:
		e, _ := t.entry(id, part)
		c.link(&from, "", []Entry{e})
	}
	if !c.refresh(&from, &to) {
		return 0
	}
	return work + 1
}

// link makes the copy of a directory have copies of its entries, which follow a name. An entry without an inode is one
// that it lacks. New files are counted together, which is much faster than Tree.addEntry.
func (c Copier) link(dir *inode, after string, entries []Entry) {
	t := c.Tree
	var added Usage
	overlaps := len(t.entriesAfter(dir.copy, after, 1)) > 0
	for _, e := range entries {
		from, _ := t.get(e.ID)
		if overlaps && c.keeps(dir.copy, e.Name, from.copy) || e.ID == 0 {
			continue
		}
		var other inode
		if from.Nlink > 1 && from.copy > c.job.Top {
			other, _ = t.get(from.copy)
		}
		switch {
		case from.ReadOnly && !dir.ReadOnly: // each snapshot would otherwise double the next one
		case other.Nlink > 0:
			t.addEntry(c.Now, dir.copy, e.Name, other.ID)
		case from.Kind == Dir:
			t.addEntry(c.Now, dir.copy, e.Name, c.create(&from, 0).ID)
		default:
			made := c.create(&from, dir.copy)
			e.ID, e.counted, added = made.ID, true, added.plus(made.size())
			t.store.Insert(nameKey(entryTable, dir.copy, e.Name), e.encode())
		}
	}
	t.totals.Names += int(added.Files)
	t.update(dir.copy, func(n *inode) { n.entries += uint64(added.Files) })
	CountsOf(t).charge(dir.copy, added)
}

// keeps reports whether a name leads to an inode. It removes one that leads to another.
func (c Copier) keeps(dir Inode, name string, id Inode) bool {
	old, found := c.Tree.entry(dir, name)
	if found && old.ID != id {
		c.Tree.removeEntry(c.Now, dir, name, old.ID)
	}
	return found && old.ID == id
}

// create makes a new copy of an inode, for a counted entry of a directory or for none.
func (c Copier) create(from *inode, dir Inode) *inode {
	t := c.Tree
	t.totals.Last++
	to := &inode{Attr: Attr{
		ID: t.totals.Last, Kind: from.Kind, Target: from.Target, Major: from.Major, Minor: from.Minor,
		Layout: from.Layout, Nlink: uint32(bit(dir != 0)), Changed: c.Now, ReadOnly: c.job.Snapshot,
	}, lastDir: dir, counting: counting{countedIn: dir}}
	c.fill(from, to)
	t.insert(to)
	c.record(from, to)
	if from.entries > 0 {
		t.queue(from.ID, itsListing, "")
	}
	return to
}

// refresh brings a copy up to date, and reports whether that was possible.
func (c Copier) refresh(from, to *inode) (done bool) {
	if to.Length > 0 && (!from.Shared || from.Content != to.Content) {
		c.Shares().clear(&to.Attr)
	}
	c.Tree.update(to.ID, func(n *inode) {
		done = c.fill(from, n)
		*to = *n
	})
	c.record(from, to)
	return done
}

// fill gives a copy the attributes of its source, and if it is empty the data. If those have to wait for a writer, it
// queues the source and returns false.
func (c Copier) fill(from, to *inode) bool {
	t := c.Tree
	if from.Xattrs+to.Xattrs > 0 {
		XattrsOf(t).deleteAll(to.ID)
		for _, x := range XattrsOf(t).All(from.ID) {
			t.store.Set(nameKey(xattrTable, to.ID, x.Name), []byte(x.Value))
		}
	}
	c.copyAttributes(&from.Attr, &to.Attr)
	switch {
	case from.Length == 0 || to.Length > 0:
	case from.InFlux() || !from.Shared && from.quietAt != 0 && c.isDisturbed(from.ID):
		t.queue(from.ID, itsAttributes, "")
		return false
	default:
		c.Shares().share(from, to)
	}
	return true
}

// record tells a source of its copy, and that it shares its data if it does.
func (c Copier) record(from, to *inode) {
	if from.copy != to.ID || to.Shared && !from.Shared {
		c.Tree.update(from.ID, func(n *inode) {
			n.copy = to.ID
			if to.Shared && !n.Shared {
				n.Content, n.Shared, n.quietAt = to.Content, true, c.Now+2*UnsharedMs
			}
		})
	}
}

// InFlux reports whether a file has chunks that may be changing.
func (a *Attr) InFlux() bool {
	return a.Length > 0 && (a.Writers() > 0 && !a.Shared && !a.Inline || a.Unsettled() || a.Excess || a.Moving != 0)
}

func (c Copier) copyAttributes(from, to *Attr) {
	to.Mode, to.UID, to.GID, to.Xattrs = from.Mode, from.UID, from.GID, from.Xattrs
	to.Modified, to.ModifiedNs = from.Modified, from.ModifiedNs
	to.Accessed, to.AccessedNs, to.HasAccessed = from.Accessed, from.AccessedNs, from.HasAccessed
	if c.job.Owner == nil {
		return
	}
	if to.Kind != Dir { // the copy would outlive a correction of the program
		to.Mode &^= Setuid | Setgid
	}
	if to.ID == c.job.Top || !c.job.Snapshot && to.Kind != CharDevice && to.Kind != BlockDevice {
		c.job.Owner.Apply(to)
	}
}

func (c Copier) finish(dir Inode, name string) error {
	t, job := c.Tree, *c.job
	*c.job = copyJob{}
	if err := t.checkNameFree(dir, name); err != nil {
		return err
	}
	if err := QuotasOf(t).admitInode(job.Top, 0, dir, name); err != nil {
		return err
	}
	if job.Snapshot {
		if QuotasOf(t).Len() >= MaxQuotas {
			return TooMany
		}
		source, _ := DirNamesOf(t).Path(job.Source, "") // it is only for people
		t.quotas.Set(Quota{Dir: job.Top, Snapshot: Origin{Path: source, At: c.Now}})
	}
	t.addEntry(c.Now, dir, name, job.Top)
	return nil
}

// Origin says what a snapshot shows.
type Origin struct {
	Path string `cbor:"1,keyasint,omitempty"`
	At   int64  `cbor:"2,keyasint"` // in milliseconds
}

// DeleteSnapshot removes a snapshot for good.
func (c Copier) DeleteSnapshot(dir Inode, name string) error {
	a, err := c.Tree.Lookup(dir, name)
	if err != nil {
		return err
	}
	if q, _ := c.Tree.quotas.Get(Quota{Dir: a.ID}); q.Snapshot.At == 0 {
		return NoSnapshot
	}
	c.Tree.removeEntry(c.Now, dir, name, a.ID)
	return nil
}

// hasSnapshot reports whether there is a snapshot below a directory.
func (t *Tree) hasSnapshot(dir *Attr) bool {
	return dir.Kind == Dir && !t.isEmpty(dir.ID) &&
		!each(t.quotas.Scan, func(q Quota) bool { return q.Snapshot.At == 0 || !t.Inside(q.Dir, dir.ID) })
}

package namespace

import (
	"cmp"
	"math"
)

// Contents updates the metadata about files' data: their lengths and their written ranges.
//
// A truncation takes two steps. [Contents.Truncate] sets the length and leaves the file unsettled; when its chunks have
// been trimmed, [Contents.FinishTruncate] settles it. Nothing extends the file in between, so old data never reappear.
// Likewise a file is unsettled from the failure of a writer until its chunks have been measured.
type Contents struct {
	Tree *Tree
	Now  int64
	// Stamp is the lower bound for new counter values, and grows with time. Chunks and caches remember counters, so
	// those of a restored tree must not repeat.
	Stamp uint64
	Epoch uint64 // of the last restore, in seconds; stamps are in microseconds, and later
	// Reaches means that Attr.Reach is recorded.
	Reaches bool
	// LateWrites means that the writes which Abandon gives up may still arrive.
	LateWrites bool
}

// extendReach records that a file may keep chunks up to an offset. It must precede a change of Attr.Truncations.
func (c Contents) extendReach(a *Attr, to int64) {
	if a.Truncations != 0 && a.Reach == 0 { // an earlier version has truncated it
		to = a.MaxLength()
	}
	if c.Reaches {
		a.Reach = max(a.Reach, to, 1)
	}
}

func (c Contents) next(counter uint64) uint64 { return max(counter+1, c.Stamp) }

// file returns the attributes of a regular file, and checks that length is within its limit.
func (c Contents) file(id Inode, length int64) (Attr, error) {
	if _, err := PinsOf(c.Tree).Stat(id); err != nil {
		return Attr{}, err
	}
	a, err := c.Tree.file(id)
	if err == nil && length > a.MaxLength() {
		err = TooLarge
	}
	return a, err
}

// writable is file for a change.
func (c Contents) writable(id Inode, length int64) (Attr, error) {
	a, err := c.file(id, length)
	return a, cmp.Or(err, a.checkWritable())
}

// Edited records that a file's data have changed. The file must exist.
func (c Contents) Edited(id Inode) {
	c.Tree.edit(id, func(a *Attr) { a.Edits = c.next(a.Edits) })
}

// Report records a writer's minimum length and written ranges, if its truncation counter is current.
func (c Contents) Report(id Inode, truncations uint64, length int64, written []Range) error {
	a, err := c.writable(id, length)
	switch {
	case err != nil:
		return err
	case a.Truncations != truncations || a.TrimTo != 0:
		return Behind
	case a.Shared:
		return StillShared
	}
	if len(written) == 0 && length-a.Length > QuotasOf(c.Tree).RoomOf(id) { // it only allocates
		return OverQuota
	}
	for _, r := range written {
		WrittenOf(c.Tree).Add(id, r)
	}
	c.Tree.edit(id, func(a *Attr) {
		a.Length, a.Edits, a.Mapped, a.Sealed = max(a.Length, length), c.next(a.Edits), true, false
		a.touch(c.Now)
	})
	return nil
}

// Reserve returns the offset at which a writer may append n bytes, given the truncation counter and length that it
// knows.
func (c Contents) Reserve(id Inode, truncations uint64, length, n int64) (int64, error) {
	a, err := c.file(id, length)
	if err != nil {
		return 0, err
	}
	return c.reserve(&a, truncations, length, n)
}

func (c Contents) reserve(a *Attr, truncations uint64, length, n int64) (int64, error) {
	at := max(a.Length, a.Reserved, length)
	switch {
	case a.Truncations != truncations || a.Unsettled():
		return 0, Behind
	case n > a.MaxLength()-at:
		return 0, TooLarge
	}
	c.Tree.edit(a.ID, func(a *Attr) { a.Reserved, a.AppendLock = at+n, nil })
	return at, nil
}

// Truncate sets a file's length, shorter or longer. own is how many times the caller has the file open for writing, and
// it has written nothing beyond reach. The file must not be moving; see Inline.
func (c Contents) Truncate(id Inode, length, reach int64, own uint32) error {
	a, err := c.writable(id, length)
	switch {
	case err != nil:
		return err
	case a.Unsettled():
		return Behind
	case length-a.Length > QuotasOf(c.Tree).RoomOf(id):
		return OverQuota
	case a.Shared && length != 0 && length != a.Length:
		return StillShared
	case a.Shared && !a.Inline && c.isDisturbed(id):
		return Busy
	case a.Shared:
		if length == 0 {
			c.Shares().clear(&a)
		}
		c.Tree.edit(id, func(a *Attr) {
			a.Reserved = 0
			a.touch(c.Now)
		})
		return nil
	}
	written := WrittenOf(c.Tree).File(id).WrittenEnd(Range{Start: length, End: math.MaxInt64})
	reach = max(reach, a.Length, a.Reserved, written)
	restored := c.restored(&a)
	switch {
	case a.Inline && !restored:
		reach = 0 // it has no chunks
	case a.Writers() > own || a.Excess || restored: // the extent of others' writes, or of writes after the backup, is unknown
		reach = a.MaxLength()
	}
	if a.Inline {
		c.Inline().truncate(&a, length)
	}
	WrittenOf(c.Tree).Truncate(id, length)
	c.Tree.edit(id, func(a *Attr) {
		if length < max(reach, a.Length) {
			c.extendReach(a, reach)
		}
		if length < reach {
			a.Truncations, a.TrimTo = c.next(a.Truncations), reach
		} else if length < a.Length {
			a.Truncations = c.next(a.Truncations)
		}
		a.Length, a.Reserved, a.Edits, a.Mapped, a.Sealed = length, 0, c.next(a.Edits), true, false
		a.touch(c.Now)
	})
	return nil
}

// restored reports whether a file may have chunks that were written after the backup that it was restored from.
func (c Contents) restored(a *Attr) bool {
	return uint64(a.DataID()) <= c.Epoch<<EpochShift && a.Truncations < c.Epoch*stampsPerSecond
}

// TrimRestored begins to trim what was written beyond a file's length after the backup that it was restored from, since
// a new hole would expose that. The file may have a number of writers, which have written nothing.
func (c Contents) TrimRestored(a *Attr, writers uint32) {
	if a.Kind == File && c.restored(a) && !a.Shared && !a.Unsettled() && a.Writers() <= writers {
		c.Tree.edit(a.ID, func(a *Attr) { a.Excess = true })
		c.trimExcess(a.ID, writers)
		*a, _ = c.Tree.Stat(a.ID)
	}
}

// FinishTruncate records that the chunks have been trimmed for the truncation with this counter value.
func (c Contents) FinishTruncate(id Inode, truncations uint64) error {
	a, err := c.file(id, 0)
	if err == nil && a.Truncations == truncations {
		c.Tree.edit(id, func(a *Attr) { a.TrimTo = 0 })
	}
	return err
}

// Abandon records that a session, which is about to close a file, may not have reported all its writes.
func (c Contents) Abandon(s Session, id Inode) {
	a, err := c.file(id, 0)
	if err != nil || a.Shared { // nobody has written to a shared file
		return
	}
	if c.Reaches { // a write may still be in flight
		c.Tree.update(id, func(n *inode) {
			c.extendReach(&n.Attr, n.MaxLength())
			if c.LateWrites {
				n.quietAt = c.Now + lateWriteMs
			}
		})
	}
	if a.Nlink > 0 || a.Open > 1 || c.Tree.inTrash(id) {
		o, _ := c.Tree.opened.Get(Opened{Session: s, ID: id})
		c.Tree.edit(id, func(a *Attr) {
			if a.Edits = c.next(a.Edits); o.Buffered {
				a.Excess = true
			} else {
				a.Recover = a.Edits
			}
		})
	}
}

// AbandonAll is Abandon for up to limit files of a session, those that [Contents.CloseSession] closes next.
func (c Contents) AbandonAll(s Session, limit int) {
	all, _ := c.Tree.openedBy(s, limit)
	for _, o := range all {
		c.Abandon(s, o.ID)
	}
}

// RecoverLength records the ranges that were measured in the chunks, if Recover and Truncations still have the given
// values.
func (c Contents) RecoverLength(id Inode, truncations, recoveryID uint64, written []Range) error {
	a, err := c.file(id, 0)
	if err != nil || a.Truncations != truncations || a.Recover != recoveryID || recoveryID == 0 || a.TrimTo != 0 {
		return err
	}
	for _, r := range written {
		WrittenOf(c.Tree).Add(id, r)
	}
	c.Tree.edit(id, func(a *Attr) {
		for _, r := range written {
			if r.End > a.Length && r.End <= a.MaxLength() {
				a.Length = r.End
				a.touch(c.Now)
			}
		}
		a.Recover, a.Edits = 0, c.next(a.Edits)
	})
	c.trimExcess(id, 0)
	return nil
}

// Unsettled returns up to limit unsettled files, starting at inode from.
func (c Contents) Unsettled(from Inode, limit int) (all []Attr) {
	for id := range c.Tree.indexed(unsettledTable, c.Tree.totals.Unsettled, from) {
		if a, err := c.file(id, 0); err == nil {
			all = append(all, a)
		}
		if len(all) >= limit {
			break
		}
	}
	return all
}

// Describe fills in the attributes that are only in replies.
func (c Contents) Describe(a *Attr) {
	if a.Kind == Dir {
		n, _ := c.Tree.get(a.ID)
		a.Subdirs = uint32(n.subdirs)
	}
	a.Cached = a.Kind == File && CachesOf(c.Tree).has(a.ID)
	if !a.KnowsHoles() || a.Length == 0 || a.Recover != 0 {
		return
	}
	holes, ranges := a.Length, 0
	for r := range WrittenOf(c.Tree).File(a.ID).Within(Range{End: a.Length}) {
		if holes, ranges = holes-(r.End-r.Start), ranges+1; ranges > MaxHoleRanges {
			return
		}
	}
	a.Holes = holes
}

package state

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// purgeDir unlinks a bounded number of a removed directory's entries, and sets More if some remain.
func (t txn) purgeDir(c *wire.Command) *wire.Result {
	more, err := t.names.PurgeDir(t.now, c.Inode, purgeDirBatch)
	d := reply(namespace.Attr{}, err)
	d.More = more
	return d
}

// markForGC marks those of the removed files that nobody has open, and returns them. They can no longer be opened.
func (t txn) markForGC(c *wire.Command) *wire.Result {
	var marked []namespace.Inode
	for _, id := range c.Inodes {
		if t.pins().MarkForGC(id) {
			marked = append(marked, id)
		}
	}
	d := t.describe(c, nil, c.Inode)
	d.Inodes = marked
	return d
}

// deleteInodes drops removed files whose chunks have been deleted.
func (t txn) deleteInodes(c *wire.Command) *wire.Result {
	for _, id := range c.Inodes {
		_ = t.names.DeleteInode(id) // it may have been dropped before
	}
	return &wire.Result{}
}

// PrefetchPurge reads what the next OpPurgeDir of a directory needs into the cache. Heartbeats wait for commands, so
// these should not wait for the disk a thousand times.
func (s *State) PrefetchPurge(dir namespace.Inode) {
	v := s.Read()
	defer v.Release()
	for _, e := range v.names.NextPurged(dir, purgeDirBatch) {
		_, _ = v.names.Stat(e.ID)
	}
}

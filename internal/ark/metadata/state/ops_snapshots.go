package state

import (
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (t txn) beginCopy(c *wire.Command) *wire.Result {
	top, err := t.contents().Copier().Begin(sessionOf(c), c.Inode, c.Dir, c.Name, c.Flags&wire.Snapshot != 0, c.Set)
	return t.describe(c, err, top)
}

// continueCopy sets More until the copy has its name.
func (t txn) continueCopy(c *wire.Command) *wire.Result {
	more, err := t.contents().Copier().Step(c.Inode, c.Dir, c.Name, copyBatch)
	d := reply(namespace.Attr{}, err)
	d.More = more
	return d
}

func (t txn) unshare(c *wire.Command) *wire.Result {
	before, _ := t.names.Stat(c.Inode) // Unshare has the error
	err := t.contents().Shares().Unshare(c.Inode, sessionOf(c), namespace.Inode(c.ID), c.Edits)
	if err == nil && !before.Shared { // it was when it was opened
		t.trimRestored(&before, 1)
	}
	return t.applySetAndClose(c, before, err)
}

// misleads reports whether a command would make a client of version 0.5.0 change shared data. It knows no
// namespace.Attr.Content, and trims the chunks of a file that it locks if that is unsettled.
func (v *value) misleads(c *wire.Command) bool {
	locks := c.Op == wire.OpSetLock && c.Lock.Mode != namespace.Unlocked
	if c.Level >= topology.LevelLeases || c.Op != wire.OpOpen && c.Op != wire.OpTruncate && !locks {
		return false
	}
	a, _ := v.subject(c) // the handler has the error
	return a.DataID() != a.ID || a.Shared && !locks
}

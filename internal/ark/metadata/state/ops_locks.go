package state

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// setLock takes or releases a byte-range lock. It sets More if the owner then holds any lock on the file.
func (t txn) setLock(c *wire.Command) *wire.Result {
	l := *c.Lock
	l.ID, l.Session = c.Inode, sessionOf(c)
	if _, stale := t.pins().Stat(c.Inode); stale != nil && l.Mode != namespace.Unlocked {
		return t.describe(c, stale, c.Inode)
	}
	holds, err := namespace.LocksOf(t.names).Set(l)
	d := t.describe(c, err, c.Inode)
	d.More = holds
	return d
}

func (t txn) claimMapped(c *wire.Command) *wire.Result {
	return t.describe(c, namespace.LocksOf(t.names).Claim(c.Inode, sessionOf(c)), c.Inode)
}

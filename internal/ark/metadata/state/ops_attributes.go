package state

import (
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (t txn) setAttr(c *wire.Command) *wire.Result {
	a, err := t.subject(c)
	if err != nil {
		return reply(a, err)
	}
	a, err = t.names.Set(t.now, a.ID, c.Set.Apply)
	if declaresPOSIX(c) {
		t.contents().Describe(&a)
	}
	return reply(a, err)
}

func (t txn) setXattr(c *wire.Command) *wire.Result {
	_, err := t.pins().Stat(c.Inode)
	xattrs := namespace.XattrsOf(t.names)
	switch _, missing := xattrs.Get(c.Inode, c.Name); {
	case err != nil:
	case c.Name == namespace.TrashXattr && c.Value != "off" && t.cluster.Level >= topology.LevelLeases:
		err = namespace.Invalid
	case c.Flags&wire.NoReplace != 0 && missing == nil:
		err = namespace.Exists
	case c.Flags&wire.MustExist != 0 && missing != nil:
		err = missing
	default:
		err = xattrs.Set(t.now, namespace.Xattr{ID: c.Inode, Name: c.Name, Value: c.Value})
	}
	return t.describe(c, err, c.Inode)
}

func (t txn) removeXattr(c *wire.Command) *wire.Result {
	_, err := t.pins().Stat(c.Inode)
	if err == nil {
		err = namespace.XattrsOf(t.names).Remove(t.now, c.Inode, c.Name)
	}
	return t.describe(c, err, c.Inode)
}

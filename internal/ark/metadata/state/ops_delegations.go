package state

import (
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (v *value) delegations() namespace.Delegations { return namespace.DelegationsOf(v.names) }

// withGrant delegates the directory of a successful command, if the command asks for that and the directory is available.
func (t txn) withGrant(c *wire.Command, d *wire.Result) *wire.Result {
	if c.Flags&wire.Delegate == 0 || c.Holder == 0 || d.Error != 0 || d.Text != "" || !t.hasRoomToDefer(c.Dir) ||
		!t.delegations().Grant(c.Dir, c.Holder, sessionOf(c)) {
		return d
	}
	all, complete := t.delegations().Entries(c.Dir, maxGrantList)
	d.Grant = &wire.Grant{Complete: complete}
	for _, e := range all {
		d.Grant.Names, d.Grant.Inodes, d.Grant.Kinds = append(d.Grant.Names, e.Name), append(d.Grant.Inodes, e.ID), append(d.Grant.Kinds, e.Kind)
	}
	return d
}

// deferredCreate names a file that the holder has been using since it deferred this.
func (t txn) deferredCreate(c *wire.Command) *wire.Result {
	if !t.delegations().Holds(c.Holder, c.Dir) {
		return reply(namespace.Attr{}, namespace.Revoked)
	}
	_, err := t.names.LinkTemp(t.now, c.Inode, c.Dir, c.Name)
	if err != nil {
		return reply(namespace.Attr{}, err)
	}
	if !t.hasRoomToDefer(c.Dir) {
		t.delegations().Recall(c.Dir)
	}
	return reply(t.names.Set(t.now, c.Inode, c.Set.Apply))
}

func (t txn) deferredUnlink(c *wire.Command) *wire.Result {
	if !t.delegations().Holds(c.Holder, c.Dir) {
		return reply(namespace.Attr{}, namespace.Revoked)
	}
	a, err := t.names.Lookup(c.Dir, c.Name)
	switch {
	case err != nil:
	case a.ID != c.Inode || a.Kind == namespace.Dir:
		err = namespace.NotFound
	default:
		err = t.names.Remove(t.now, c.Dir, c.Name, false)
	}
	if err == nil && a.Changed > t.now { // clients would take the attributes for older ones
		_, err = t.names.Set(a.Changed, a.ID, func(*namespace.Attr) {})
	}
	return reply(namespace.Attr{}, err)
}

func (t txn) release(c *wire.Command) *wire.Result {
	released := func(d namespace.Delegation) bool { return d.Holder == c.Holder && slices.Contains(c.Inodes, d.Dir) }
	t.delegations().End(t.now, released)
	return &wire.Result{}
}

func checkRelease(c *wire.Command) error {
	if len(c.Inodes) > wire.MaxOpenFileChanges {
		return wire.Refused(wire.Invalid, "a command releases up to %d directories", wire.MaxOpenFileChanges)
	}
	return nil
}

func (t txn) recall(c *wire.Command) *wire.Result {
	for _, dir := range c.Inodes {
		t.delegations().Recall(dir)
	}
	return &wire.Result{}
}

func (t txn) revoke(c *wire.Command) *wire.Result {
	t.delegations().Revoke(t.now, c.Inode, c.ID)
	return &wire.Result{}
}

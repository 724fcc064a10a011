package state

import (
	"path"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (v *value) trash() namespace.Trash { return namespace.TrashOf(v.names) }

// removerOf returns who sends a command, or nil if what that removes does not go to the trash.
func (t txn) removerOf(c *wire.Command) *namespace.Remover {
	s := t.sessions[c.Session]
	if s == nil || t.cluster.Policy.TrashMs == 0 || !t.dirNames().Complete() {
		return nil
	}
	by := &namespace.Remover{At: t.removalTime(c), Session: sessionOf(c), Client: s.label(), Process: c.By}
	if by.Process == nil && s.Client != nil {
		by.Process = &s.Client.Process
	}
	return by
}

func (t txn) restore(c *wire.Command) *wire.Result {
	r := namespace.Restorer{Trash: t.trash(), Now: t.now, Work: purgeDirBatch, Adopts: c.Replace, Privileged: c.All}
	d := &wire.Result{}
	for _, item := range c.Items {
		if item.To == "" {
			d.Restored = append(d.Restored, r.Split(item.ID))
		} else {
			d.Restored = append(d.Restored, r.Restore(item.ID, item.To))
		}
	}
	return d
}

func (t txn) dropTrash(c *wire.Command) *wire.Result {
	fate, expired := c.Fate, c.All
	if c.Session != 0 {
		fate, expired = namespace.FateEmptied, false
	}
	for _, item := range c.Items {
		if !t.trash().Retire(t.now, item.ID, expired, fate) && (c.Session != 0 || fate == namespace.FateKept) {
			t.trash().Forget(item.ID)
		}
	}
	return &wire.Result{}
}

func checkItems(c *wire.Command) error {
	bytes := 0
	for _, item := range c.Items {
		bytes += len(item.To)
		if item.To != "" && (item.To == "/" || !path.IsAbs(item.To) || path.Clean(item.To) != item.To) {
			return wire.Refused(wire.Invalid, "%q is not a valid path to restore to", item.To)
		}
	}
	if len(c.Items) > wire.MaxItems || bytes > wire.MaxCommandBytes {
		return wire.Refused(wire.Invalid, "a command has up to %d entries of the trash, with up to %d bytes of paths", wire.MaxItems, wire.MaxCommandBytes)
	}
	return nil
}

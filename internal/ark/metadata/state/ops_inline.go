package state

import (
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// writeInline is a write and a sync in one, for a small file.
func (t txn) writeInline(c *wire.Command) *wire.Result {
	beyondLimit := func(r namespace.Range) bool { return r.End > t.cluster.InlineLimit() }
	before, err := t.pins().Stat(c.Inode)
	switch {
	case err != nil:
	case t.cluster.NoInline, slices.ContainsFunc(c.Written, beyondLimit):
		err = namespace.NotInline
	case c.Flags&wire.AtEnd != 0 && (c.Written[0].Start != before.Length || before.Reserved > before.Length):
		err = namespace.NotInline
	default:
		err = t.contents().Inline().Write(sessionOf(c), c.Inode, c.Truncations, c.Written, c.Data)
	}
	return t.applySetAndClose(c, before, err)
}

func checkWriteInline(c *wire.Command) error {
	var end, bytes int64
	for _, r := range c.Written {
		if r.Start < end || r.End <= r.Start || r.End > namespace.MaxInline {
			bytes = 0
			break
		}
		end, bytes = r.End, bytes+r.End-r.Start
	}
	if bytes == 0 || bytes != int64(len(c.Data)) {
		return wire.Refused(wire.Invalid, "inline data need sorted ranges of their length, within the first %d bytes", namespace.MaxInline)
	}
	return nil
}

func (t txn) beginMove(c *wire.Command) *wire.Result {
	return reply(t.contents().Inline().BeginMove(c.Inode, c.ID, uint64(c.Time)))
}

func (t txn) finishMove(c *wire.Command) *wire.Result {
	t.contents().Inline().FinishMove(c.Inode, c.ID)
	return &wire.Result{}
}

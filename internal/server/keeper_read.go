package server

import (
	"gopherwood/internal/state/tree"
	"gopherwood/internal/state/watch"
	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// Keeper's reads. The caller holds the tree's lock and the connection's mu.

// keeperRead executes a filtered list, or a checkNotExists outside a multi.
func (c *conn) keeperRead(b []byte, op zk.OpCode, d *wire.Decoder, auth []zk.ID) ([]byte, zk.Code) {
	if op == zk.OpCheckNotExists {
		path, version := d.String(), d.Int32()
		if d.Err() != nil {
			return b, c.malformedLocked(op, d.Err())
		}
		return b, tree.CheckNotExists(c.srv.tree, path, version, auth)
	}
	var req wire.FilteredListRequest
	if req.Decode(d); d.Err() != nil {
		return b, c.malformedLocked(op, d.Err())
	}
	return c.filteredList(b, req.Path, req.Filter, req.Watch, auth)
}

func (c *conn) filteredList(b []byte, path string, filter wire.ListFilter, leave bool, auth []zk.ID) ([]byte, zk.Code) {
	if filter == wire.ListAll {
		return c.look(b, zk.OpGetChildren2, path, leave, auth)
	}
	if path == "" {
		path = zk.Root
	}
	b, mark := wire.BeginVector(b)
	n, seen := 0, statBytes
	stat, code := tree.ChildrenOfKind(c.srv.tree, path, filter == wire.ListEphemeral, auth, func(name []byte) bool {
		b, n, seen = wire.AppendStringBytes(b, name), n+1, seen+len(name)
		return len(b)-mark <= c.srv.cfg.MaxReplyBytes
	})
	if code != zk.OK {
		return b, code
	}
	if len(b)-mark > c.srv.cfg.MaxReplyBytes {
		return b[:mark], c.refuseListing(path, stat)
	}
	wire.EndVector(b, mark, n)
	c.steps += int(stat.NumChildren) - n
	if c.looked = seen; leave {
		c.leave(path, watch.Child)
	}
	return wire.AppendStat(b, &stat), zk.OK
}

// readMember appends the result of one member of a multiRead.
func (c *conn) readMember(b []byte, o *wire.Op, auth []zk.ID) []byte {
	mark, h := len(b), wire.MultiHeader{Type: o.Type}
	if o.Type == zk.OpFilteredList {
		b, h.Err = c.filteredList(h.Append(b), o.Path, o.Filter, false, auth)
	} else {
		b, h.Err = c.look(h.Append(b), o.Type, o.Path, false, auth)
	}
	switch {
	case h.Err == zk.OK:
		c.countLooked([]byte(o.Path))
		return b
	case c.dialect == dialectKeeper, o.Type != zk.OpGetData && o.Type != zk.OpGetChildren:
		return h.Append(b[:mark]) // Keeper keeps the member's type, and sends no body
	}
	failure := wire.MultiResult{Type: zk.OpError, Err: h.Err}
	return failure.Append(b[:mark])
}

package server

import (
	"cmp"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/coord/wire"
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
		return b, tree.CheckNotExists(c.srv.Tree, path, version, auth)
	}
	var req wire.FilteredListRequest
	if req.Decode(d); d.Err() != nil {
		return b, c.malformedLocked(op, d.Err())
	}
	return c.filteredList(b, req.Path, req.Filter, req.Watch, auth)
}

func (c *conn) filteredList(b []byte, path string, filter wire.ListFilter, leave bool, auth []zk.ID) ([]byte, zk.Code) {
	path = cmp.Or(path, zk.Root)
	b, stat, code := c.children(b, path, filter, auth)
	if code != zk.OK {
		return b, code
	}
	if leave {
		c.leave(path, watch.Child)
	}
	return wire.AppendStat(b, &stat), zk.OK
}

// readMember appends the result of one member of a multiRead.
func (c *conn) readMember(b []byte, o *wire.Op, auth []zk.ID) ([]byte, zk.Code) {
	mark, h := len(b), wire.MultiHeader{Type: o.Type}
	if o.Type == zk.OpFilteredList {
		b, h.Err = c.filteredList(h.Append(b), o.Path, o.Filter, false, auth)
	} else {
		b, h.Err = c.look(h.Append(b), o.Type, o.Path, false, auth)
	}
	switch {
	case h.Err == zk.OK:
		return b, zk.OK
	case c.dialect == dialectKeeper, o.Type != zk.OpGetData && o.Type != zk.OpGetChildren:
		return h.Append(b[:mark]), h.Err // Keeper keeps the member's type, and sends no body
	}
	failure := wire.MultiResult{Type: zk.OpError, Err: h.Err}
	return failure.Append(b[:mark]), h.Err
}

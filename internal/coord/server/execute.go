package server

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// reading is the state of the read that a connection is executing.
type reading struct {
	mode    readMode
	steps   int // nodes that it has visited without returning them
	counted int // members of a multiRead that are in the metrics, also from an attempt that was too costly
}

// execute appends the reply to a read. The caller holds the tree's lock, for reading or writing, and the connection's
// mu. Because the reply is appended, and the watch left, before the lock is let go, an event is never queued before the
// reply that left its watch, nor after a read that shows what it tells of.
//
// It returns the size of the reply, and false if the mode did not allow the read.
func (c *conn) execute(op zk.OpCode, xid int64, body []byte, auth []zk.ID, mode readMode) (size int, done bool) {
	if mode == readIfCheap && len(body) >= longReply {
		return 0, false
	}
	out, zxid, code := c.outLocked(), c.srv.Tree.LastZxid(), zk.OK
	b, before, splices := out.b, out.size(), len(out.splices)
	c.reading.mode, c.reading.steps = mode, 0
	if isSetWatches(op) { // what was missed comes before the reply
		b, code = c.setWatches(b, op, body)
		out.b = endFrame(c.xids.beginReply(b, xid, zxid, code))
		c.longReads = out.size()-before >= longReply || len(body) >= longReply
		return out.size() - before, true
	}
	b, mark := c.xids.beginReply(b, xid, zxid, zk.OK)
	out.b, code = c.result(b, op, body, auth)
	if size = out.size() - before; code == zk.OK && size <= c.srv.cfg.MaxReplyBytes {
		binary.BigEndian.PutUint32(out.b[mark:], uint32(size-wire.FrameHeaderSize))
	} else {
		out.b = out.b[:mark]
		c.srv.replies.release(out.cut(splices))
		switch {
		case code == codeCostly && mode == readIfCheap:
			if mark == 0 { // a client that waits holds no buffer
				c.out = nil
				c.srv.freeOut(out)
			}
			return 0, false
		case code == zk.OK, code == codeCostly:
			c.killLocked("it requested a reply that is too large")
		default:
			out.b = endFrame(c.xids.beginReply(out.b, xid, zxid, code))
		}
		size = out.size() - before
	}
	c.longReads, c.reading.counted = c.reading.steps >= costlySteps || size >= longReply, 0
	sampleReply(c, op, body, size)
	return size, true
}

func isSetWatches(op zk.OpCode) bool { return op == zk.OpSetWatches || op == zk.OpSetWatches2 }

// result appends a read's record, or says why there is none.
func (c *conn) result(b []byte, op zk.OpCode, body []byte, auth []zk.ID) ([]byte, zk.Code) {
	d := wire.NewDecoder(body)
	switch op {
	case zk.OpPing:
		return b, zk.OK
	case zk.OpWhoAmI:
		return appendWhoAmI(b, auth), zk.OK
	case zk.OpGetData, zk.OpExists, zk.OpGetChildren, zk.OpGetChildren2:
		path, left := d.String(), d.Bool()
		if d.Err() != nil {
			return b, c.malformedLocked(op, d.Err())
		}
		if op == zk.OpGetData {
			if b, code, ok := c.srv.keeper.virtualNode(c.srv.Tree, b, c.dialect, path); ok {
				return b, code
			}
		}
		if op == zk.OpGetChildren2 && wire.HasPage(d) {
			return c.page(b, path, left, &d, auth)
		}
		return c.look(b, op, path, wire.ListAll, left, auth)
	case zk.OpFilteredList, zk.OpCheckNotExists:
		return c.keeperRead(b, op, &d, auth)
	case zk.OpGetACL, zk.OpGetAllChildrenNumber, zk.OpGetEphemerals:
		path := d.String()
		if d.Err() != nil {
			return b, c.malformedLocked(op, d.Err())
		}
		return c.ask(b, op, path, auth)
	case zk.OpMultiRead:
		return c.multiRead(b, &d, auth)
	}
	return c.watches(b, op, &d)
}

// look executes the reads that can leave a watch. The filter selects the children in a list.
func (c *conn) look(
	b []byte, op zk.OpCode, path string, filter wire.ListFilter, leave bool, auth []zk.ID,
) ([]byte, zk.Code) {
	t := c.srv.Tree
	if path == "" { // ZooKeeper's tree has the root under both names
		path = zk.Root
	}
	var code zk.Code
	kind := watch.Data
	switch op {
	case zk.OpGetData:
		var data []byte
		var stat zk.Stat
		data, stat, code = t.Get(path, auth)
		if code == zk.ErrNoNode && path == wire.QuotaEnforcementPath {
			_, following := t.Following()
			return c.srv.quotas.AppendEnforcement(b, following), zk.OK
		}
		if parent, asksKind := strings.CutSuffix(path, "/"+wire.KindName); code == zk.ErrNoNode && asksKind {
			if kind := tree.KindOf(t, parent, auth); kind != "" {
				return wire.AppendStat(wire.AppendString(b, kind), &zk.Stat{DataLength: int32(len(kind))}), zk.OK
			}
		}
		if code != zk.OK {
			return b, code
		}
		if !tree.IsStable(data) {
			b = wire.AppendBuffer(b, data)
		} else if s := c.srv.replies.value(path, data, c.reading.mode); s != nil {
			b = wire.AppendInt32(b, int32(len(data)))
			c.out.insert(len(b), s)
		} else {
			return b, codeCostly
		}
		b = wire.AppendStat(b, &stat)
		c.looked = statBytes + len(data)
	case zk.OpExists:
		var stat zk.Stat
		if stat, code = t.Exists(path, auth); code == zk.OK {
			b = wire.AppendStat(b, &stat)
			c.looked = statBytes
		} else if code == zk.ErrNoNode && leave {
			code = cmp.Or(c.leave(watch.Data, path), code)
		}
	default:
		kind = watch.Child
		var stat zk.Stat
		if b, stat, code = c.children(b, path, filter, auth); code == zk.OK && op != zk.OpGetChildren {
			b = wire.AppendStat(b, &stat)
		}
	}
	if code == zk.OK && leave {
		code = c.leave(kind, path)
	}
	return b, code
}

// ask executes the reads that have a path and nothing else.
func (c *conn) ask(b []byte, op zk.OpCode, path string, auth []zk.ID) ([]byte, zk.Code) {
	t := c.srv.Tree
	switch op {
	case zk.OpGetACL:
		acl, stat, code := t.ACL(path, auth)
		if code != zk.OK {
			return b, code
		}
		return wire.AppendStat(wire.AppendACLs(b, acl), &stat), zk.OK
	case zk.OpGetAllChildrenNumber:
		n, code := c.descendants(path, auth)
		return wire.AppendInt32(b, n), code
	}
	n, size, limit := 0, lengthBytes, c.srv.cfg.MaxReplyBytes
	if c.reading.mode == readIfCheap {
		limit = longReply
	}
	t.Ephemerals(c.session, path, func(p string) bool {
		size += lengthBytes + len(p)
		n++
		return size <= limit
	})
	if size > limit {
		return b, codeCostly
	}
	b = wire.AppendInt32(slices.Grow(b, size), int32(n))
	t.Ephemerals(c.session, path, func(p string) bool {
		b = wire.AppendString(b, p)
		return true
	})
	return b, zk.OK
}

// multiRead answers each member by itself.
func (c *conn) multiRead(b []byte, d *wire.Decoder, auth []zk.ID) ([]byte, zk.Code) {
	r := c.srv.multiReads.Get().(*wire.MultiRequest)
	defer c.srv.multiReads.Put(r)
	r.DecodeWith(d, c.srv.cfg.KeeperExtensions)
	if d.Err() != nil {
		return b, c.malformedLocked(zk.OpMultiRead, d.Err())
	}
	start, shared := len(b), c.out.shared
	for i := range r.Ops {
		o := &r.Ops[i]
		if !o.IsRead() {
			return b, c.malformedLocked(zk.OpMultiRead, errReadsOnly)
		}
		if c.reading.steps > maxMultiReadSteps {
			c.killLocked("its multiRead filters too many children")
			return b, zk.OK
		}
		if c.reading.mode == readIfCheap && (len(b)-start >= longReply || c.reading.steps >= maxPageSteps) {
			return b, codeCostly
		}
		var code zk.Code
		if b, code = c.readMember(b, o, auth); code == codeCostly {
			return b, code
		}
		if code == zk.OK && i >= c.reading.counted {
			c.countLooked(o.Path)
			c.reading.counted = i + 1
		}
		c.looked = 0
		if len(b)-start+c.out.shared-shared > c.srv.cfg.MaxReplyBytes || c.dead {
			return b, zk.OK
		}
	}
	return wire.AppendMultiEnd(b), zk.OK
}

// appendWhoAmI appends the connection's identities, digests without their hash (AuthUtil.getClientInfos).
func appendWhoAmI(b []byte, auth []zk.ID) []byte {
	shown := make([]zk.ID, 0, len(auth))
	for _, id := range auth {
		if id.Scheme == schemeAnySASL {
			continue // says nothing about who it is
		}
		shown = append(shown, zk.ID{Scheme: id.Scheme, ID: state.UserOf(id)})
	}
	return wire.AppendIDs(b, shown)
}

// malformedLocked is what a record is answered that is none of its operation's. The connection ends after it.
func (c *conn) malformedLocked(op zk.OpCode, err error) zk.Code {
	c.srv.noisy.warn("closed a client's connection: it sent a malformed request", "client", c, "type", int32(op), "error", err)
	c.closeLocked()
	return zk.ErrMarshalling
}

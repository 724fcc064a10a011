package zkmodel

import (
	"encoding/binary"
	"io"
	"net"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// clientConn is one client's connection. Its requests are handled one at a time.
type clientConn struct {
	p           *process
	conn        net.Conn
	session     int64
	timeoutMs   int32
	established bool
	auth        []zk.ID
	waiting     *request // for the leader
	queue       [][]byte // frames behind that
}

func (c *clientConn) serve() {
	defer c.p.handle(c.close)
	for first := true; ; first = false {
		var head [4]byte
		if _, err := io.ReadFull(c.conn, head[:]); err != nil {
			return
		}
		size := binary.BigEndian.Uint32(head[:])
		if size > maxFrameBytes {
			c.p.handle(func() { send(c.conn, []byte(c.p.word(string(head[:])))) })
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(c.conn, frame); err != nil {
			return
		}
		c.p.handle(func() {
			if first {
				c.connect(frame)
			} else {
				c.queue = append(c.queue, frame)
				c.drain()
			}
		})
	}
}

func (c *clientConn) close() {
	hangUp(c.conn)
	delete(c.p.clients.conns, c)
}

func (c *clientConn) sendFrame(body []byte) { send(c.conn, wire.AppendBuffer(nil, body)) }

func (c *clientConn) connect(frame []byte) {
	p, d := c.p, wire.NewDecoder(frame)
	var r wire.ConnectRequest
	if r.Decode(&d); !p.serving || r.LastZxidSeen > p.db.zxid {
		c.close()
		return
	}
	p.clients.conns[c] = true
	c.session, c.timeoutMs, c.auth = r.SessionID, r.TimeOut, []zk.ID{}
	if c.session != 0 {
		p.role.revalidate(c.session, c.timeoutMs)
		return
	}
	p.clients.lastSession++
	c.session = p.clients.lastSession
	c.forward(0, zk.OpCreateSession, wire.AppendInt32(nil, c.timeoutMs))
}

func (c *clientConn) answerConnect(alive bool) {
	r := wire.ConnectResponse{Passwd: make([]byte, 16), HasReadOnly: true}
	if alive {
		password := tree.ForeignPassword(c.session)
		r.SessionID, r.TimeOut, r.Passwd = c.session, c.timeoutMs, password[:]
	}
	c.sendFrame(r.Append(nil))
	if c.established, c.waiting = alive, nil; !alive {
		c.close()
	}
	c.drain()
}

func (c *clientConn) forward(xid int32, op zk.OpCode, body []byte) {
	c.waiting = &request{session: c.session, cxid: xid, op: op, body: body, auth: c.auth}
	c.p.role.submit(c.waiting)
}

func (c *clientConn) drain() {
	for c.p.clients.conns[c] && c.established && c.waiting == nil && len(c.queue) > 0 {
		frame := c.queue[0]
		c.queue = c.queue[1:]
		c.p.clients.heard[c.session] = true
		c.request(frame)
	}
}

func (c *clientConn) request(frame []byte) {
	d := wire.NewDecoder(frame)
	var h wire.RequestHeader
	h.Decode(&d)
	switch h.Type {
	case zk.OpPing:
		c.reply(h.Xid, zk.OK, nil)
	case zk.OpAuth:
		if _, scheme, secret := d.Int32(), d.String(), d.String(); scheme == "digest" && secret == SuperUser {
			c.auth = append(c.auth, superID)
		}
		c.reply(h.Xid, zk.OK, nil)
	case zk.OpGetData, zk.OpExists:
		c.read(h, d.String())
	case zk.OpSync:
		c.p.clients.syncs = append(c.p.clients.syncs, c)
		c.forward(h.Xid, h.Type, frame[d.Offset():])
	case zk.OpCreate, zk.OpCreate2, zk.OpSetData, zk.OpReconfig, zk.OpCloseSession:
		c.forward(h.Xid, h.Type, frame[d.Offset():])
	default:
		c.reply(h.Xid, zk.ErrUnimplemented, nil)
	}
}

func (c *clientConn) read(h wire.RequestHeader, path string) {
	n, ok := c.p.db.nodes[path]
	switch {
	case !ok:
		c.reply(h.Xid, zk.ErrNoNode, nil)
	case h.Type == zk.OpExists:
		c.reply(h.Xid, zk.OK, wire.AppendStat(nil, &n.Stat))
	default:
		c.reply(h.Xid, zk.OK, wire.AppendStat(wire.AppendBuffer(nil, n.Data), &n.Stat))
	}
}

func (c *clientConn) reply(xid int32, code zk.Code, body []byte) {
	c.sendFrame(append((&wire.ReplyHeader{Xid: xid, Zxid: c.p.db.zxid, Err: code}).Append(nil), body...))
}

// answer ends the wait for the leader. The next request is an event of its own, as the leader may be in a commit.
func (c *clientConn) answer(code zk.Code, body []byte) {
	c.reply(c.waiting.cxid, code, body)
	if c.waiting = nil; len(c.queue) > 0 {
		c.p.after(0, c.drain)
	}
}

func (c *clientConn) answerSync() { c.answer(zk.OK, c.waiting.body) }

func (c *clientConn) answerTxn(x *tree.Txn) {
	switch {
	case !c.established:
		c.answerConnect(x.Err == zk.OK)
	case x.Err != zk.OK || len(x.Ops) == 0:
		c.answer(x.Err, nil)
		if x.Err == zk.ErrSessionMoved || x.Type == zk.OpCloseSession {
			c.close()
		}
	default:
		c.answer(zk.OK, resultOf(c.waiting.op, c.p.db.nodes[x.Ops[0].Path]))
	}
}

func resultOf(op zk.OpCode, n tree.Foreign) []byte {
	switch op {
	case zk.OpCreate:
		return wire.AppendString(nil, n.Path)
	case zk.OpCreate2:
		return wire.AppendStat(wire.AppendString(nil, n.Path), &n.Stat)
	case zk.OpReconfig:
		return wire.AppendStat(wire.AppendBuffer(nil, n.Data), &n.Stat)
	}
	return wire.AppendStat(nil, &n.Stat)
}

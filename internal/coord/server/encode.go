package server

import (
	"errors"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// encoder turns write requests into commands. It is pooled: a burst takes one.
type encoder struct {
	cmd   tree.Command
	buf   []byte
	acl   []zk.ACL // space for the ACL of a single write
	multi wire.MultiRequest
}

var (
	errWritesOnly = errors.New("a multi that contains reads")
	errReadsOnly  = errors.New("a multiRead that contains writes")
	errTooManyOps = errors.New("a multi with too many operations")
)

// asker is who has sent a request.
type asker struct {
	session int64
	local   bool
	auth    []zk.ID
	keeper  bool // its multis may have Keeper's operations
}

func (c *conn) asker() asker { return asker{c.session, c.local, c.auth, c.srv.keeper.active.Load()} }

// command is the bytes of the command that a request asks for; they last until the next call. unlock releases
// the caller's locks, in case the tree has to be read.
func (e *encoder) command(s *Server, who asker, op zk.OpCode, body []byte, unlock func()) ([]byte, error) {
	cmd := &e.cmd
	*cmd = tree.Command{Kind: tree.KindWrite, Session: who.session, Local: who.local, Auth: who.auth, Ops: cmd.Ops[:0]}
	if cap(e.buf) > max(pooledBytes, oversized*len(body)) {
		e.buf = nil
	}
	d := wire.NewDecoder(body)
	switch op {
	case zk.OpCloseSession:
		cmd.Kind = tree.KindCloseSession
	case zk.OpMulti:
		cmd.Kind = tree.KindMulti
		if err := e.members(&d, who.keeper); err != nil {
			return nil, err
		}
	default:
		e.one(&d, op)
	}
	for i := range cmd.Ops {
		s.cfg.Security.admit(cmd.Ops[i].ACL)
	}
	if err := d.Err(); err != nil {
		return nil, err
	}
	cmd.EnforceQuota = s.quotas.Enforces(cmd.Ops, unlock)
	e.buf = cmd.Append(e.buf[:0])
	return e.buf, nil
}

// one decodes a single write.
func (e *encoder) one(d *wire.Decoder, op zk.OpCode) {
	o := wire.Op{Type: op, ACL: e.acl}
	o.Decode(d)
	if o.ACL != nil {
		e.acl = o.ACL
	}
	e.cmd.Ops = append(e.cmd.Ops, treeOp(&o))
}

func treeOp(o *wire.Op) tree.Op {
	return tree.Op{Code: o.Type, Path: o.Path, Data: o.Data, ACL: o.ACL, Mode: o.Flags, TTL: o.TTL, Version: o.Version}
}

// members decodes a multi.
func (e *encoder) members(d *wire.Decoder, keeper bool) error {
	e.multi.DecodeWith(d, keeper)
	if len(e.multi.Ops) > tree.MaxOps {
		return errTooManyOps
	}
	for i := range e.multi.Ops {
		m := &e.multi.Ops[i]
		if m.IsRead() {
			return errWritesOnly
		}
		o := treeOp(m)
		if isCreate(m.Type) && m.ACL == nil {
			o.Mode = unreadable
		}
		e.cmd.Ops = append(e.cmd.Ops, o)
	}
	return nil
}

// unreadable is a mode that there is not. A member that ZooKeeper cannot read makes it answer a multi with
// MARSHALLINGERROR, under a zxid; the tree does so for such a mode, and cannot tell no list of ACLs from an empty one.
const unreadable zk.CreateMode = -1

// isCreate says whether a multi's member goes through CreateOptions, which wants a list of ACLs.
func isCreate(op zk.OpCode) bool {
	return op == zk.OpCreate || op == zk.OpCreate2 || op == zk.OpCreateContainer
}

// answerWrite appends the reply to a write that was applied. false: there is none, and the connection is killed.
func (c *conn) answerWrite(r *request, res *tree.Result) bool {
	if res.Code == zk.ErrSessionMoved {
		// Another server has the session, so its client must not be misled by an answer from here
		// (FinalRequestProcessor).
		c.killLocked(reasonMoved)
		return false
	}
	out := c.outLocked()
	before := len(out.b)
	b, mark := c.xids.beginReply(out.b, r.xid, res.Zxid, res.Code)
	if res.Code == zk.OK {
		b = appendResult(b, r.op, res)
	}
	out.b = endFrame(b, mark)
	c.srv.loop.reply.Add(int64(len(out.b) - before))
	switch {
	case r.op == zk.OpCloseSession: // its reader reads no further, and waits for the reply to be sent
		c.closing = true
	case res.Code == zk.ErrSessionExpired:
		c.closeLocked()
	}
	return true
}

// appendResult appends the record of a write that succeeded.
func appendResult(b []byte, op zk.OpCode, res *tree.Result) []byte {
	if returnsPath.of(op) {
		b = wire.AppendString(b, res.Path)
	}
	if returnsStat.of(op) {
		b = wire.AppendStat(b, &res.Stat)
	}
	if op == zk.OpMulti {
		for i := range res.Ops {
			o := &res.Ops[i]
			m := wire.MultiResult{Type: o.Type, Err: o.Code, Path: o.Path, Stat: o.Stat}
			b = m.Append(b)
		}
		return wire.AppendMultiEnd(b)
	}
	return b
}

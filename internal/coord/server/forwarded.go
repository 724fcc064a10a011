package server

import (
	"errors"
	"net"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// Requests that a standby ZooKeeper has forwarded for its clients.

// errNoRequest is for what a ZooKeeper would not pass on, or is not to be done from there.
var errNoRequest = errors.New("not a request that a ZooKeeper standby can forward")

// longPoll is how often a long request of a client that is with a ZooKeeper looks whether it is its turn.
const longPoll = 10 * time.Millisecond

// Submit implements migration.Clients.
func (h *clientHost) Submit(r *standby.Request, w replica.Waiter) error {
	s := (*Server)(h)
	e := s.encoders.Get().(*encoder)
	defer s.encoders.Put(e)
	data, err := h.command(e, r)
	if err != nil { // it has to be answered, and this is refused
		refused := tree.Command{Kind: tree.KindWrite, Session: r.Session, Ops: []tree.Op{{Code: zk.OpCheck}}}
		data = refused.Append(nil)
	}
	if len(data) > s.cfg.MaxEntry {
		return h.passLong(r, data, w)
	}
	c := tree.Command{Kind: tree.KindThrough, Via: r.Via, Cxid: r.Cxid, Data: data}
	return s.rep.Propose(c.Append(nil), w)
}

// command is what a request comes to.
func (h *clientHost) command(e *encoder, r *standby.Request) ([]byte, error) {
	c := tree.Command{Session: r.Session, Passwd: tree.ForeignPassword(r.Session)}
	switch {
	case r.Op == 0:
		c.Kind, c.Timeout = tree.KindAttachSession, r.Timeout
	case r.Op == zk.OpCreateSession:
		d := wire.NewDecoder(r.Body)
		c.Kind, c.Timeout = tree.KindCreateSession, d.Int32()
		if d.Err() != nil {
			return nil, d.Err()
		}
	case classOf(r.Op) == classWrite:
		data, err := e.command((*Server)(h), asker{session: r.Session, auth: r.Auth}, r.Op, r.Body, admission.HoldsNoLock)
		if err == nil && h.quotas.RefuseForwarded(&e.cmd) {
			data = e.cmd.Append(nil)
		}
		return data, err
	default:
		return nil, errNoRequest
	}
	return c.Append(nil), nil
}

// passLong passes a request on in pieces, when it is its turn.
func (h *clientHost) passLong(r *standby.Request, data []byte, w replica.Waiter) error {
	s := (*Server)(h)
	for !s.long.TryEnter() {
		if !s.Sleep(longPoll) {
			return net.ErrClosed
		}
	}
	defer s.long.Leave()
	for at := 0; at < len(data); {
		piece := data[at:min(at+s.cfg.PieceBytes, len(data))]
		inner := tree.Command{Kind: tree.KindPiece, Session: r.Session, Size: uint64(len(data)), Offset: uint64(at), Data: piece}
		c := tree.Command{Kind: tree.KindThrough, Via: r.Via, Cxid: r.Cxid, Data: inner.Append(nil)}
		at += len(piece)
		var last replica.Waiter
		if at == len(data) {
			last = w
		}
		if err := s.rep.Propose(c.Append(nil), last); err != nil {
			return err
		}
	}
	return nil
}

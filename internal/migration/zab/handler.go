package zab

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// Leader is whose Handler it is. Its methods are called during Receive.
type Leader interface {
	// Send sends a packet to the learner, in order. It is valid during the call.
	Send(p *Packet)
	// Joins is told who comes, and the last epoch that it has accepted. It returns the epoch to offer; an error refuses it.
	Joins(sid, epoch int64) (offer int64, err error)
	// Behind is told the last transaction that the learner has. It calls Diff or Snap, Txn for what is missing, and CaughtUp;
	// or sees to it that this is done later.
	Behind(zxid int64) error
	// Follows says that the learner has everything, and serves clients.
	Follows()
	// Alive is told that the learner has all up to a transaction that a Ping has named.
	Alive(zxid int64)
	// Heard is told of each session that the learner has heard from.
	Heard(session int64, timeoutMs int32)
	// Revalidate has Revalidated called once it is known whether a session is alive, which is the learner's then.
	Revalidate(session int64, timeoutMs int32)
	// Request is what a client of the learner's asks for, as it has sent it; auth are the identities that the learner has
	// checked. The answer is the transaction with the same session and cxid. All is valid during the call.
	Request(session int64, cxid int32, op zk.OpCode, body []byte, auth []zk.ID) error
	// Sync has Synced called once every transaction before it was given to Txn.
	Sync()
}

// Handler is the leader's side of one connection to a ZooKeeper that follows (LearnerHandler):
//
//	greeting ─who comes▶ asking ─ACKEPOCH▶ behind ─CaughtUp▶ ending ─ACK▶ follows
type Handler struct {
	leader Leader
	epoch  int64
	phase  handling
	votes  bool // it came as a follower: it wants proposals, and their commits
}

type handling uint8

const (
	handlesGreeting handling = iota
	handlesAsking            // which transaction it has
	handlesBehind            // gets what is missing
	handlesEnding            // is to say that it has all of it
	handlesFollower
)

// Handle begins with a new connection.
func Handle(leader Leader) *Handler { return &Handler{leader: leader} }

// Receive takes a packet of the learner's. After an error the connection is of no use.
func (h *Handler) Receive(p *Packet) error {
	switch h.phase {
	case handlesGreeting:
		return h.greeting(p)
	case handlesAsking:
		if p.Kind != KindAckEpoch {
			return strange(p, "its last zxid")
		}
		h.phase = handlesBehind
		return h.leader.Behind(p.Zxid)
	case handlesEnding:
		if p.Kind == KindAck && p.Zxid == h.epoch<<32 {
			h.phase = handlesFollower
			h.leader.Send(&Packet{Kind: KindUpToDate, Zxid: -1})
			h.leader.Follows()
			return nil
		}
	}
	return h.serve(p)
}

// greeting takes who comes. Up to 3.4 some say no more than their number.
func (h *Handler) greeting(p *Packet) error {
	if p.Kind != KindObserverInfo && p.Kind != KindFollowerInfo || len(p.Data) < 8 {
		return strange(p, "its server ID")
	}
	var err error
	if h.epoch, err = h.leader.Joins(int64(binary.BigEndian.Uint64(p.Data)), p.Zxid>>32); err != nil {
		return err
	}
	h.phase, h.votes = handlesAsking, p.Kind == KindFollowerInfo
	h.leader.Send(&Packet{Kind: KindLeaderInfo, Zxid: h.epoch << 32, Data: wire.AppendInt32(nil, protocolVersion)})
	return nil
}

// serve takes what may come at any time from then on.
func (h *Handler) serve(p *Packet) error {
	switch p.Kind {
	case KindAck: // of a proposal: only our own log decides
	case KindPing:
		h.leader.Alive(p.Zxid)
		for b := p.Data; len(b) >= 12; b = b[12:] {
			h.leader.Heard(int64(binary.BigEndian.Uint64(b)), int32(binary.BigEndian.Uint32(b[8:])))
		}
	case KindRevalidate:
		if len(p.Data) < 12 {
			return strange(p, "a session")
		}
		h.leader.Revalidate(int64(binary.BigEndian.Uint64(p.Data)), int32(binary.BigEndian.Uint32(p.Data[8:])))
	case KindRequest:
		if len(p.Data) < 16 {
			return strange(p, "a client's request")
		}
		op := zk.OpCode(binary.BigEndian.Uint32(p.Data[12:]))
		if op == zk.OpSync {
			h.leader.Sync()
			return nil
		}
		return h.leader.Request(int64(binary.BigEndian.Uint64(p.Data)), int32(binary.BigEndian.Uint32(p.Data[8:])), op, p.Data[16:], p.Auth)
	default:
		return strange(p, "a request")
	}
	return nil
}

func strange(p *Packet, want string) error {
	return fmt.Errorf("zab: a follower sent a packet of kind %d with %d bytes instead of %s", p.Kind, len(p.Data), want)
}

// Diff says that the learner's transactions are all known, and that those that it lacks follow, up to zxid.
func (h *Handler) Diff(zxid int64) { h.leader.Send(&Packet{Kind: KindDiff, Zxid: zxid}) }

// Snap says that the state at zxid follows: write it with WriteState of package zkdata, then AppendEndOfState.
func (h *Handler) Snap(zxid int64) { h.leader.Send(&Packet{Kind: KindSnap, Zxid: zxid}) }

// AppendEndOfState adds what stands behind the state.
func AppendEndOfState(b []byte) []byte { return wire.AppendString(b, endOfState) }

// Txn sends a committed transaction. They have to come in order, and without a gap.
func (h *Handler) Txn(zxid int64, data []byte) {
	if h.phase == handlesFollower && !h.votes {
		h.leader.Send(&Packet{Kind: KindInform, Zxid: zxid, Data: data})
		return
	}
	h.leader.Send(&Packet{Kind: KindProposal, Zxid: zxid, Data: data})
	h.leader.Send(&Packet{Kind: KindCommit, Zxid: zxid})
}

// errNotBehind is for who calls CaughtUp twice, or too early.
var errNotBehind = errors.New("zab: a learner that is not syncing can't have caught up")

// Activate is Txn for a change of members, after which leader leads. A learner that it makes a voter ends the connection.
func (h *Handler) Activate(zxid int64, data []byte, leader int64) {
	to := wire.AppendInt64(nil, leader)
	if h.phase == handlesFollower && !h.votes {
		h.leader.Send(&Packet{Kind: KindInformActive, Zxid: zxid, Data: append(to, data...)})
		return
	}
	h.leader.Send(&Packet{Kind: KindProposal, Zxid: zxid, Data: data})
	h.leader.Send(&Packet{Kind: KindActivate, Zxid: zxid, Data: to})
}

// CaughtUp says that all was sent that the learner had lacked. config names the members, as /zookeeper/config does.
func (h *Handler) CaughtUp(config string) error {
	if h.phase != handlesBehind {
		return errNotBehind
	}
	h.phase = handlesEnding
	h.leader.Send(&Packet{Kind: KindNewLeader, Zxid: h.epoch << 32, Data: []byte(config)})
	return nil
}

// Ping asks for a sign of life, and for the sessions that were heard from. It is due twice a tick.
func (h *Handler) Ping(zxid int64) {
	if h.phase == handlesFollower {
		h.leader.Send(&Packet{Kind: KindPing, Zxid: zxid})
	}
}

// Revalidated answers Revalidate.
func (h *Handler) Revalidated(session int64, alive bool) {
	h.leader.Send(&Packet{Kind: KindRevalidate, Zxid: -1, Data: wire.AppendBool(wire.AppendInt64(nil, session), alive)})
}

// Synced answers the oldest Sync.
func (h *Handler) Synced() { h.leader.Send(&Packet{Kind: KindSync}) }

package zab

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Leader receives a Handler's callbacks. Its methods are called during Receive.
type Leader interface {
	// Send sends a packet to the learner, in order. It is valid during the call.
	Send(p *Packet)
	// Joins gets the learner's server ID and accepted epoch. It returns the epoch to offer, or an error to refuse it.
	Joins(sid, epoch int64) (offer int64, err error)
	// AckEpoch gets the learner's last zxid. It must call Diff or Snap, Txn for each missing transaction, and CaughtUp,
	// either now or later.
	AckEpoch(zxid int64) error
	// Follows is called when the learner is up to date, and serves clients.
	Follows()
	// Alive is called with the zxid of a Ping that the learner has answered: it has all transactions up to that.
	Alive(zxid int64)
	// Heard is called for each session that the learner reports as active.
	Heard(session int64, timeoutMs int32)
	// Revalidate must lead to a call of Revalidated once it is known whether the session is alive. The learner then
	// owns the session.
	Revalidate(session int64, timeoutMs int32)
	// Request gets a client request that the learner forwards, with the identities that it has authenticated. The
	// response is the transaction with the same session and cxid. The arguments are valid only during the call.
	Request(session int64, cxid int32, op zk.OpCode, body []byte, auth []zk.ID) error
	// Sync must lead to a call of Synced once every earlier transaction was passed to Txn.
	Sync()
}

// Handler is the leader's side of one connection to a learner (LearnerHandler):
//
//	awaitInfo ─FOLLOWERINFO, OBSERVERINFO▶ awaitAckEpoch ─ACKEPOCH▶ syncing ─CaughtUp▶ awaitAck ─ACK▶ serving
type Handler struct {
	leader Leader
	epoch  int64
	phase  handlerPhase
	votes  bool // it joined as a follower, so it gets PROPOSAL and COMMIT instead of INFORM
}

type handlerPhase uint8

const (
	handlerAwaitInfo     handlerPhase = iota
	handlerAwaitAckEpoch              // LEADERINFO was sent
	handlerSyncing                    // the learner gets what it lacks
	handlerAwaitAck                   // NEWLEADER was sent
	handlerServing
)

// Handle returns the Handler for a new connection.
func Handle(leader Leader) *Handler { return &Handler{leader: leader} }

// Receive handles a packet from the learner. After an error the connection must be closed.
func (h *Handler) Receive(p *Packet) error {
	switch h.phase {
	case handlerAwaitInfo:
		return h.learnerInfo(p)
	case handlerAwaitAckEpoch:
		if p.Kind != KindAckEpoch {
			return unexpectedFromLearner(p, "its last zxid")
		}
		h.phase = handlerSyncing
		return h.leader.AckEpoch(p.Zxid)
	case handlerAwaitAck:
		if p.Kind == KindAck && p.Zxid == h.epoch<<32 {
			h.phase = handlerServing
			h.leader.Send(&Packet{Kind: KindUpToDate, Zxid: -1})
			h.leader.Follows()
			return nil
		}
	}
	return h.serve(p)
}

// learnerInfo handles FOLLOWERINFO or OBSERVERINFO. Up to 3.4 some learners send only their server ID.
func (h *Handler) learnerInfo(p *Packet) error {
	if p.Kind != KindObserverInfo && p.Kind != KindFollowerInfo || len(p.Data) < 8 {
		return unexpectedFromLearner(p, "its server ID")
	}
	var err error
	if h.epoch, err = h.leader.Joins(int64(binary.BigEndian.Uint64(p.Data)), p.Zxid>>32); err != nil {
		return err
	}
	h.phase, h.votes = handlerAwaitAckEpoch, p.Kind == KindFollowerInfo
	h.leader.Send(&Packet{Kind: KindLeaderInfo, Zxid: h.epoch << 32, Data: wire.AppendInt32(nil, protocolVersion)})
	return nil
}

// serve handles the packets that may arrive at any time after the handshake.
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
			return unexpectedFromLearner(p, "a session")
		}
		h.leader.Revalidate(int64(binary.BigEndian.Uint64(p.Data)), int32(binary.BigEndian.Uint32(p.Data[8:])))
	case KindRequest:
		if len(p.Data) < 16 {
			return unexpectedFromLearner(p, "a client's request")
		}
		op := zk.OpCode(binary.BigEndian.Uint32(p.Data[12:]))
		if op == zk.OpSync {
			h.leader.Sync()
			return nil
		}
		return h.leader.Request(int64(binary.BigEndian.Uint64(p.Data)), int32(binary.BigEndian.Uint32(p.Data[8:])), op, p.Data[16:], p.Auth)
	default:
		return unexpectedFromLearner(p, "a request")
	}
	return nil
}

func unexpectedFromLearner(p *Packet, want string) error {
	return fmt.Errorf("zab: a follower sent a packet of kind %d with %d bytes instead of %s", p.Kind, len(p.Data), want)
}

// Diff sends DIFF: the learner's history is a prefix of ours, and the missing transactions up to zxid follow.
func (h *Handler) Diff(zxid int64) { h.leader.Send(&Packet{Kind: KindDiff, Zxid: zxid}) }

// Snap sends SNAP. The state at zxid must follow: write it with zkdata.WriteState, then AppendEndOfState.
func (h *Handler) Snap(zxid int64) { h.leader.Send(&Packet{Kind: KindSnap, Zxid: zxid}) }

// AppendEndOfState appends the signature that follows a snapshot.
func AppendEndOfState(b []byte) []byte { return wire.AppendString(b, endOfState) }

// Txn sends a committed transaction. They have to come in order, and without a gap.
func (h *Handler) Txn(zxid int64, data []byte) {
	if h.phase == handlerServing && !h.votes {
		h.leader.Send(&Packet{Kind: KindInform, Zxid: zxid, Data: data})
		return
	}
	h.leader.Send(&Packet{Kind: KindProposal, Zxid: zxid, Data: data})
	h.leader.Send(&Packet{Kind: KindCommit, Zxid: zxid})
}

// errNotSyncing is returned if CaughtUp is called twice, or too early.
var errNotSyncing = errors.New("zab: a learner that is not syncing can't have caught up")

// Activate is Txn for a reconfig, and names the next leader. A learner that becomes a voter by it disconnects.
func (h *Handler) Activate(zxid int64, data []byte, leader int64) {
	to := wire.AppendInt64(nil, leader)
	if h.phase == handlerServing && !h.votes {
		h.leader.Send(&Packet{Kind: KindInformActive, Zxid: zxid, Data: append(to, data...)})
		return
	}
	h.leader.Send(&Packet{Kind: KindProposal, Zxid: zxid, Data: data})
	h.leader.Send(&Packet{Kind: KindActivate, Zxid: zxid, Data: to})
}

// CaughtUp sends NEWLEADER, which ends the sync. config lists the members, as /zookeeper/config does.
func (h *Handler) CaughtUp(config string) error {
	if h.phase != handlerSyncing {
		return errNotSyncing
	}
	h.phase = handlerAwaitAck
	h.leader.Send(&Packet{Kind: KindNewLeader, Zxid: h.epoch << 32, Data: []byte(config)})
	return nil
}

// Ping sends a ping, to which the learner responds with its active sessions. It is due twice per tick.
func (h *Handler) Ping(zxid int64) {
	if h.phase == handlerServing {
		h.leader.Send(&Packet{Kind: KindPing, Zxid: zxid})
	}
}

// Revalidated answers Revalidate.
func (h *Handler) Revalidated(session int64, alive bool) {
	h.leader.Send(&Packet{Kind: KindRevalidate, Zxid: -1, Data: wire.AppendBool(wire.AppendInt64(nil, session), alive)})
}

// Synced answers the oldest Sync.
func (h *Handler) Synced() { h.leader.Send(&Packet{Kind: KindSync}) }

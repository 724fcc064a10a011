package zab

import (
	"fmt"

	"gopherwood/internal/coord/wire"
)

// VoterHost receives a Voter's callbacks. Its methods are called during Receive.
type VoterHost interface {
	// Send sends a packet to the leader, in order. It is valid during the call.
	Send(p *Packet)
	// Proposed delivers a proposal. Call Ack once it is in this side's log.
	Proposed(zxid int64, data []byte)
	// Committed delivers a COMMIT. During the sync, one follows each proposal that is already committed.
	Committed(zxid int64)
	// Truncate delivers a TRUNC: the leader has none of the proposals after zxid.
	Truncate(zxid int64)
	// NewLeader delivers NEWLEADER. Call Ack with the same zxid once everything sent so far is logged.
	NewLeader(zxid int64)
	// UpToDate is called once a quorum has acknowledged NEWLEADER. config lists the members that it has agreed to.
	UpToDate(config string)
	// Activated is called when a reconfig is committed.
	Activated(zxid int64)
}

// Voter is a follower's side of one connection to a leader. It acknowledges proposals, and so counts toward the quorum.
// It does not deliver committed transactions; a Learner does.
//
//	joining ─LEADERINFO▶ syncing ─DIFF, SNAP, TRUNC▶ catching ─NEWLEADER▶ awaitUpToDate ─UPTODATE▶ follows
type Voter struct {
	progress
	host VoterHost
}

// JoinToVote sends FOLLOWERINFO, and returns the Voter for the connection.
func JoinToVote(o Options, host VoterHost) *Voter {
	host.Send(o.info(KindFollowerInfo))
	return &Voter{progress{o: o}, host}
}

// Ack acknowledges that a proposal and all before it are in this side's log.
func (v *Voter) Ack(zxid int64) { v.host.Send(&Packet{Kind: KindAck, Zxid: zxid}) }

// Receive handles a packet from the leader. After an error the connection must be closed.
func (v *Voter) Receive(p *Packet) error {
	switch v.phase {
	case phaseJoining:
		if p.Kind != KindLeaderInfo || p.Zxid>>32 < v.o.Epoch {
			return unexpected(p, "the epoch of a leader")
		}
		v.epoch, v.phase = p.Zxid>>32, phaseSyncing
		v.host.Send(&Packet{Kind: KindAckEpoch, Zxid: v.o.Zxid, Data: wire.AppendInt32(nil, -1)}) // it has a majority without this side
		return nil
	case phaseSyncing:
		if p.Kind != KindTrunc {
			return v.sync(p)
		}
		v.host.Truncate(p.Zxid)
		v.phase = phaseCatching
		return nil
	}
	return v.follow(p)
}

func (v *Voter) follow(p *Packet) error {
	switch p.Kind {
	case KindProposal:
		v.host.Proposed(p.Zxid, p.Data)
	case KindNewLeader:
		v.phase, v.config = phaseAwaitUpToDate, string(p.Data)
		v.host.NewLeader(p.Zxid)
	case KindUpToDate:
		if v.phase != phaseAwaitUpToDate {
			return unexpected(p, "a transaction")
		}
		v.phase = phaseFollows
		v.Ack(v.epoch << 32)
		v.host.UpToDate(v.config)
	case KindActivate:
		if len(p.Data) < 8 {
			return unexpected(p, "the next leader")
		}
		v.host.Activated(p.Zxid)
	case KindPing:
		if v.phase == phaseFollows { // the leader drops a connection whose first packet after the sync is not the ACK of NEWLEADER
			v.host.Send(&Packet{Kind: KindPing, Zxid: p.Zxid, Data: []byte{}}) // null would be an error
		}
	case KindCommit:
		v.host.Committed(p.Zxid)
	case KindSync, KindRevalidate:
	default:
		return fmt.Errorf("zab: the leader sent a packet of kind %d to a voter", p.Kind)
	}
	return nil
}

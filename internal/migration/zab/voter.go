package zab

import (
	"fmt"

	"gopherwood/internal/wire"
)

// Ballot is whose Voter it is. Its methods are called during Receive.
type Ballot interface {
	// Send sends a packet to the leader, in order. It is valid during the call.
	Send(p *Packet)
	// Proposed is a transaction that the leader has proposed: Ack says that it is in this side's log.
	Proposed(zxid int64, data []byte)
	// Committed says that a majority has a transaction: it comes behind each of those that do when this side joins.
	Committed(zxid int64)
	// Forget says that the leader knows nothing of what was proposed behind a transaction.
	Forget(zxid int64)
	// NewLeader is the leader's question whether all is here that it has sent so far: Ack with the same zxid answers it.
	NewLeader(zxid int64)
	// UpToDate says that a majority has answered that. config names the members that it has agreed to.
	UpToDate(config string)
	// Activated says that a change of members is committed.
	Activated(zxid int64)
}

// Voter is a follower's side of one connection to a leader: it says what is in its log, and so takes part in deciding. What is
// committed it has from elsewhere.
//
//	joining ─LEADERINFO▶ syncing ─DIFF, SNAP, TRUNC▶ catching ─NEWLEADER▶ last ─UPTODATE▶ follows
type Voter struct {
	ballot Ballot
	o      Options
	phase  phase
	epoch  int64
	config string
}

// JoinToVote begins: it sends who comes.
func JoinToVote(o Options, ballot Ballot) *Voter {
	v := &Voter{ballot: ballot, o: o}
	info := wire.AppendInt64(nil, o.SID)
	info = wire.AppendInt64(wire.AppendInt32(info, protocolVersion), 0) // the version of the configuration
	ballot.Send(&Packet{Kind: KindFollowerInfo, Zxid: o.Epoch << 32, Data: info})
	return v
}

// Loads is Learner.Loads.
func (v *Voter) Loads() bool { return v.phase == phaseLoading }

// Loaded says that the state was read.
func (v *Voter) Loaded() { v.phase = phaseCatching }

// Ack says that a transaction and all before it are in this side's log.
func (v *Voter) Ack(zxid int64) { v.ballot.Send(&Packet{Kind: KindAck, Zxid: zxid}) }

// Receive takes a packet of the leader's. After an error the connection is of no use.
func (v *Voter) Receive(p *Packet) error {
	switch v.phase {
	case phaseJoining:
		if p.Kind != KindLeaderInfo || p.Zxid>>32 < v.o.Epoch {
			return unexpected(p, "the epoch of a leader")
		}
		v.epoch, v.phase = p.Zxid>>32, phaseSyncing
		v.ballot.Send(&Packet{Kind: KindAckEpoch, Zxid: v.o.Zxid, Data: wire.AppendInt32(nil, -1)}) // it has a majority without this side
		return nil
	case phaseSyncing:
		switch p.Kind {
		case KindDiff:
		case KindTrunc:
			v.ballot.Forget(p.Zxid)
		case KindSnap:
			v.phase = phaseLoading
			return nil
		default:
			return unexpected(p, "a sync packet (DIFF, TRUNC or SNAP)")
		}
		v.phase = phaseCatching
		return nil
	}
	return v.follow(p)
}

func (v *Voter) follow(p *Packet) error {
	switch p.Kind {
	case KindProposal:
		v.ballot.Proposed(p.Zxid, p.Data)
	case KindNewLeader:
		v.phase, v.config = phaseLast, string(p.Data)
		v.ballot.NewLeader(p.Zxid)
	case KindUpToDate:
		if v.phase != phaseLast {
			return unexpected(p, "a transaction")
		}
		v.phase = phaseFollows
		v.Ack(v.epoch << 32)
		v.ballot.UpToDate(v.config)
	case KindActivate:
		if len(p.Data) < 8 {
			return unexpected(p, "the next leader")
		}
		v.ballot.Activated(p.Zxid)
	case KindPing:
		v.ballot.Send(&Packet{Kind: KindPing, Zxid: p.Zxid, Data: []byte{}}) // null would be an error
	case KindCommit:
		v.ballot.Committed(p.Zxid)
	case KindSync, KindRevalidate:
	default:
		return fmt.Errorf("zab: the leader sent a packet of kind %d to a voter", p.Kind)
	}
	return nil
}

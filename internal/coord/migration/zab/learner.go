package zab

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Options describes the joining learner.
type Options struct {
	SID   int64 // a server ID that no member has
	Zxid  int64 // of the last applied transaction; 0: none
	Epoch int64 // the highest epoch ever accepted; a leader of an older one is refused
}

// Host receives a Learner's callbacks. Its methods are called during Receive, and must not call the Learner.
type Host interface {
	// Send sends a packet to the leader, in order. It is valid during the call.
	Send(p *Packet)
	// Txn delivers a committed transaction, encoded for zkdata.TxnDecoder and valid during the call. Transactions
	// arrive in order, and once per connection, but a fuzzy snapshot may already reflect them.
	Txn(zxid int64, data []byte) error
	// Exact is called once the state equals the leader's at the last transaction. Until then a snapshot may be fuzzy.
	Exact(config string) error
	// Follows is called after UPTODATE: the observer may serve clients, and forward their writes.
	Follows()
	// Heard is called for each ping, and must call add for each session that was active since the last one. proposed is
	// the leader's last zxid, which need not be committed.
	Heard(proposed int64, add func(session int64, timeoutMs int32))
	// Revalidated answers Revalidate.
	Revalidated(session int64, alive bool)
	// Synced answers the oldest Sync.
	Synced()
}

// ErrTrunc is returned by Receive if the leader sends TRUNC. Join again with an empty state.
var ErrTrunc = errors.New("zab: the leader requests truncation of applied transactions: resync from a snapshot")

// ErrOldEpoch is what Receive returns for a leader of an epoch before Options.Epoch.
var ErrOldEpoch = errors.New("zab: the leader is outdated")

// phase is a learner's progress. The phases are in order.
type phase uint8

const (
	phaseJoining       phase = iota // has sent OBSERVERINFO
	phaseSyncing                    // has sent ACKEPOCH
	phaseLoading                    // the caller is reading the leader's snapshot
	phaseCatching                   // receives the missing transactions
	phaseAwaitUpToDate              // only what the leader committed during the sync is still to come
	phaseFollows
)

// Learner is an observer's side of one connection to a leader:
//
//	joining ─LEADERINFO▶ syncing ─DIFF▶ catching ─NEWLEADER▶ awaitUpToDate ─UPTODATE▶ follows
//	                         └─SNAP▶ loading ─Loaded▶ ┘
type Learner struct {
	o        Options
	host     Host
	phase    phase
	epoch    int64
	config   string     // from NEWLEADER
	proposed []proposal // received during the sync; committed one by one
}

type proposal struct {
	zxid int64
	data []byte
}

// Join sends OBSERVERINFO, and returns the Learner for the connection.
func Join(o Options, host Host) *Learner {
	host.Send(o.Info(KindObserverInfo))
	return &Learner{o: o, host: host}
}

// Info returns the first packet of a connection.
func (o Options) Info(kind Kind) *Packet {
	info := wire.AppendInt32(wire.AppendInt64(nil, o.SID), ProtocolVersion)
	info = wire.AppendInt64(info, 0) // the version of the configuration
	return &Packet{Kind: kind, Zxid: o.Epoch << 32, Data: info}
}

// ProtocolVersion is the version since ZooKeeper 3.4.
const ProtocolVersion = 0x10000

// Epoch returns the leader's epoch.
func (l *Learner) Epoch() int64 { return l.epoch }

// Loads reports whether a snapshot follows instead of packets. Read it with zkdata.ReadState and EndOfState, and then
// call Loaded.
func (l *Learner) Loads() bool { return l.phase == phaseLoading }

// EndOfState reads the signature that follows a snapshot.
func EndOfState(r *bufio.Reader) error {
	b := make([]byte, 4+len(endOfState))
	if _, err := io.ReadFull(r, b); err != nil {
		return err
	}
	if binary.BigEndian.Uint32(b) != uint32(len(endOfState)) || string(b[4:]) != endOfState {
		return fmt.Errorf("zab: the leader's snapshot has an invalid signature: %q", b)
	}
	return nil
}

const endOfState = "BenWasHere"

// AppendEndOfState appends the signature that follows a snapshot.
func AppendEndOfState(b []byte) []byte { return wire.AppendString(b, endOfState) }

// Loaded records that the snapshot was read.
func (l *Learner) Loaded() { l.phase = phaseCatching }

// Receive handles a packet from the leader. After an error the connection must be closed.
func (l *Learner) Receive(p *Packet) error {
	switch {
	case l.phase == phaseJoining:
		return l.leaderInfo(p)
	case l.phase == phaseSyncing:
		return l.sync(p)
	case p.Kind == KindNewLeader && l.phase == phaseCatching:
		l.phase, l.config = phaseAwaitUpToDate, string(p.Data)
		l.host.Send(&Packet{Kind: KindAck, Zxid: p.Zxid})
		return nil
	case p.Kind == KindUpToDate && l.phase == phaseAwaitUpToDate:
		// Not earlier: 3.4 sends NEWLEADER first, and then its snapshot and the transactions committed meanwhile.
		if err := l.host.Exact(l.config); err != nil {
			return err
		}
		l.phase, l.proposed = phaseFollows, nil // what is not committed comes as KindInform
		l.host.Send(&Packet{Kind: KindAck, Zxid: l.epoch << 32})
		l.host.Follows()
		return nil
	}
	return l.follow(p)
}

// leaderInfo answers LEADERINFO with ACKEPOCH.
func (l *Learner) leaderInfo(p *Packet) error {
	if p.Kind != KindLeaderInfo || len(p.Data) != 4 {
		return Unexpected(p, "the leader's epoch")
	}
	if v := binary.BigEndian.Uint32(p.Data); v != ProtocolVersion {
		return fmt.Errorf("zab: the leader uses protocol version 0x%x; 0x%x is supported", v, ProtocolVersion)
	}
	l.epoch = p.Zxid >> 32
	if l.epoch < l.o.Epoch {
		return fmt.Errorf("%w: its epoch is %d, and %d was seen already", ErrOldEpoch, l.epoch, l.o.Epoch)
	}
	// The epoch does not count: an observer has no promise to keep.
	l.host.Send(&Packet{Kind: KindAckEpoch, Zxid: l.o.Zxid, Data: wire.AppendInt32(nil, -1)})
	l.phase = phaseSyncing
	return nil
}

// sync handles DIFF, SNAP or TRUNC.
func (l *Learner) sync(p *Packet) error {
	switch p.Kind {
	case KindDiff:
		l.phase = phaseCatching
	case KindSnap:
		l.phase = phaseLoading
	case KindTrunc:
		return ErrTrunc
	default:
		return Unexpected(p, "a sync packet (DIFF, TRUNC or SNAP)")
	}
	return nil
}

// follow handles the packets that may arrive at any time after the handshake.
func (l *Learner) follow(p *Packet) error {
	switch p.Kind {
	case KindProposal:
		if len(l.proposed) >= maxProposals {
			return fmt.Errorf("zab: more than %d transactions are proposed and not committed", maxProposals)
		}
		l.proposed = append(l.proposed, proposal{p.Zxid, bytes.Clone(p.Data)})
	case KindCommit, KindActivate:
		if len(l.proposed) == 0 || l.proposed[0].zxid != p.Zxid {
			return fmt.Errorf("zab: transaction 0x%x is committed, and is not the one that was proposed first", p.Zxid)
		}
		first := l.proposed[0]
		l.proposed = l.proposed[1:]
		return l.host.Txn(first.zxid, first.data)
	case KindInform:
		return l.host.Txn(p.Zxid, p.Data)
	case KindInformActive:
		if len(p.Data) < 8 { // the leader's server ID
			return Unexpected(p, "a reconfig")
		}
		return l.host.Txn(p.Zxid, p.Data[8:])
	case KindPing:
		heard := []byte{} // null would be an error
		l.host.Heard(p.Zxid, func(session int64, timeoutMs int32) {
			heard = wire.AppendInt32(wire.AppendInt64(heard, session), timeoutMs)
		})
		l.host.Send(&Packet{Kind: KindPing, Zxid: p.Zxid, Data: heard})
	case KindRevalidate:
		if len(p.Data) < 9 {
			return Unexpected(p, "a session revalidation")
		}
		l.host.Revalidated(int64(binary.BigEndian.Uint64(p.Data)), p.Data[8] != 0)
	case KindSync:
		l.host.Synced()
	default:
		return Unexpected(p, "a transaction")
	}
	return nil
}

// Unexpected is the error for a packet from the leader that is not what was wanted.
func Unexpected(p *Packet, want string) error {
	return fmt.Errorf("zab: the leader sent a packet of kind %d with %d bytes instead of %s", p.Kind, len(p.Data), want)
}

// Forward forwards a client's write. The response is the transaction with the same session and cxid. The leader trusts
// auth, so this side must have authenticated those identities. Call it only after Host.Follows.
func (l *Learner) Forward(session int64, cxid int32, op zk.OpCode, body []byte, auth []zk.ID) {
	b := make([]byte, 0, 8+4+4+len(body))
	b = wire.AppendInt64(b, session)
	b = wire.AppendInt32(b, cxid)
	b = append(wire.AppendInt32(b, int32(op)), body...)
	if auth == nil {
		auth = []zk.ID{}
	}
	l.host.Send(&Packet{Kind: KindRequest, Zxid: -1, Data: b, Auth: auth})
}

// Revalidate asks whether a session is alive, and makes this side its owner. Call it only after Host.Follows.
func (l *Learner) Revalidate(session int64, timeoutMs int32) {
	l.host.Send(&Packet{Kind: KindRevalidate, Zxid: -1, Data: wire.AppendInt32(wire.AppendInt64(nil, session), timeoutMs)})
}

// Sync sends a sync for a session, or for none if that is 0. It is answered after all earlier proposals. Call it only
// after Host.Follows.
func (l *Learner) Sync(session int64) {
	l.Forward(session, 0, zk.OpSync, wire.AppendString(nil, zk.Root), nil)
}

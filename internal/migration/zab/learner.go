package zab

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// Options say who joins.
type Options struct {
	SID   int64 // a server's number that no member has
	Zxid  int64 // of the last transaction that is there; 0: nothing is
	Epoch int64 // the highest that was ever accepted: a leader of an older one is none any more
}

// Host is whose Learner it is. Its methods are called during Receive and may not call back.
type Host interface {
	// Send sends a packet to the leader, in order. It is valid during the call.
	Send(p *Packet)
	// Txn is a committed transaction, as zkdata.TxnDecoder reads one, valid during the call. They come in order, and none
	// twice on one connection; but what a snapshot shows already may come again.
	Txn(zxid int64, data []byte) error
	// Exact says that the state is what the leader's was at the last transaction: before, a snapshot may have shown more.
	Exact(config string) error
	// Follows says that the leader has let the observer in: it may serve, and pass on what clients write.
	Follows()
	// Heard is called for each ping: add(session, timeout) for each session that was heard from since the last. proposed is the
	// leader's last transaction, which need not be committed.
	Heard(proposed int64, add func(session int64, timeoutMs int32))
	// Revalidated answers Revalidate.
	Revalidated(session int64, alive bool)
	// Synced answers the oldest Sync.
	Synced()
}

// ErrStartOver is what Receive returns if the leader can't go on from where the observer is. Join again with nothing.
var ErrStartOver = errors.New("zab: the leader requests truncation of applied transactions: resync from a snapshot")

// ErrOldEpoch is what Receive returns for a leader of an epoch before Options.Epoch.
var ErrOldEpoch = errors.New("zab: the leader is outdated")

// phase is how far a Learner is. They follow one another.
type phase uint8

const (
	phaseJoining  phase = iota // has said who it is
	phaseSyncing               // has said where it is
	phaseLoading               // somebody reads the state that the leader sends
	phaseCatching              // gets what is missing
	phaseLast                  // only what the leader did while it sent its state is still to come
	phaseFollows
)

// Learner is an observer's side of one connection to a leader:
//
//	joining ─LEADERINFO▶ syncing ─DIFF▶ catching ─NEWLEADER▶ last ─UPTODATE▶ follows
//	                         └─SNAP▶ loading ─Loaded▶ ┘
type Learner struct {
	host     Host
	o        Options
	phase    phase
	epoch    int64
	config   string     // that came with NEWLEADER
	proposed []proposal // before the leader counts the observer in; committed one by one
}

type proposal struct {
	zxid int64
	data []byte
}

// Join begins: it sends who comes.
func Join(o Options, host Host) *Learner {
	l := &Learner{host: host, o: o}
	info := wire.AppendInt64(nil, o.SID)
	info = wire.AppendInt32(info, protocolVersion)
	info = wire.AppendInt64(info, 0) // the version of the configuration
	host.Send(&Packet{Kind: KindObserverInfo, Zxid: o.Epoch << 32, Data: info})
	return l
}

// protocolVersion is that of all versions since 3.4.
const protocolVersion = 0x10000

// Epoch is the leader's.
func (l *Learner) Epoch() int64 { return l.epoch }

// Loads says that the leader sends its state now, and not packets: read it with ReadState of package zkdata, then EndOfState,
// and then call Loaded.
func (l *Learner) Loads() bool { return l.phase == phaseLoading }

// EndOfState reads what stands behind the state.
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

// Loaded says that the state was read.
func (l *Learner) Loaded() { l.phase = phaseCatching }

// Receive takes a packet of the leader's. After an error the connection is of no use.
func (l *Learner) Receive(p *Packet) error {
	switch {
	case l.phase == phaseJoining:
		return l.leaderInfo(p)
	case l.phase == phaseSyncing:
		return l.sync(p)
	case p.Kind == KindNewLeader && l.phase == phaseCatching:
		l.phase, l.config = phaseLast, string(p.Data)
		l.host.Send(&Packet{Kind: KindAck, Zxid: p.Zxid})
		return nil
	case p.Kind == KindUpToDate && l.phase == phaseLast:
		// Not before: 3.4 says NEWLEADER first, and then sends its state with what it does meanwhile.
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

// leaderInfo answers the leader's epoch with where this side is.
func (l *Learner) leaderInfo(p *Packet) error {
	if p.Kind != KindLeaderInfo || len(p.Data) != 4 {
		return unexpected(p, "the leader's epoch")
	}
	if v := binary.BigEndian.Uint32(p.Data); v != protocolVersion {
		return fmt.Errorf("zab: the leader uses protocol version 0x%x; 0x%x is supported", v, protocolVersion)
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

// sync takes how the leader brings this side up to date.
func (l *Learner) sync(p *Packet) error {
	switch p.Kind {
	case KindDiff:
		l.phase = phaseCatching
	case KindSnap:
		l.phase = phaseLoading
	case KindTrunc:
		return ErrStartOver
	default:
		return unexpected(p, "a sync packet (DIFF, TRUNC or SNAP)")
	}
	return nil
}

// follow takes what may come at any time from then on.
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
		if len(p.Data) < 8 { // the leader's number
			return unexpected(p, "a reconfig")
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
			return unexpected(p, "a session revalidation")
		}
		l.host.Revalidated(int64(binary.BigEndian.Uint64(p.Data)), p.Data[8] != 0)
	case KindSync:
		l.host.Synced()
	default:
		return unexpected(p, "a transaction")
	}
	return nil
}

func unexpected(p *Packet, want string) error {
	return fmt.Errorf("zab: the leader sent a packet of kind %d with %d bytes instead of %s", p.Kind, len(p.Data), want)
}

// Forward passes on what a client writes, as it has sent it. Its answer is the transaction with the same session and cxid. The
// leader trusts the identities: they are those that this side has checked. Only for who follows.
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

// Revalidate asks whether a session is alive, and makes this side its owner. Only for who follows.
func (l *Learner) Revalidate(session int64, timeoutMs int32) {
	l.host.Send(&Packet{Kind: KindRevalidate, Zxid: -1, Data: wire.AppendInt32(wire.AppendInt64(nil, session), timeoutMs)})
}

// Sync asks, for a session, for everything that was proposed before; 0 is nobody's. Only for who follows.
func (l *Learner) Sync(session int64) {
	l.Forward(session, 0, zk.OpSync, wire.AppendString(nil, zk.Root), nil)
}

package standby

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
)

// link is the connection of one learner. One goroutine reads it, and another writes.
type link struct {
	s      *Standby
	e      Ensemble
	nc     net.Conn
	signal chan struct{} // wakes the writer
	epoch  int64         // constant, because a Zab leader has one epoch
	old    member.Lines  // the servers that may join; constant

	// owned by the reader
	number  uint8
	line    member.Line
	offered int64 // the epoch in LEADERINFO: this ensemble's, or the learner's if that is higher

	// owned by the writer
	sentZxid int64 // the last transaction that was sent
	pingedAt time.Time

	mu sync.Mutex
	// guarded by mu
	phase     phase
	votes     bool // it joined as a follower, so it gets PROPOSAL and COMMIT instead of INFORM
	out       []byte
	peerZxid  int64 // the learner's last zxid, from the phase syncing on
	responses []response
	status    Follower
	failed    error
	closed    bool
}

// response must be sent after transaction zxid, and before the next. Up to 3.5 a ZooKeeper has one queue for the
// requests of all its clients: a response that overtakes that to an earlier request is dropped, and the server hangs.
type response struct {
	zxid   int64
	packet zab.Packet
}

var (
	errEpoch        = errors.New("the ensemble started a new epoch, so it must rejoin")
	errTooFarBehind = errors.New("it is too far behind, and needs a full snapshot")
	errNoLeader     = errors.New("this server has lost contact with its ensemble")
	errReconnected  = errors.New("it reconnected")

	errMembers = errors.New("this ensemble's membership changed, and it needs the new configuration to find its leader")
)

// lead serves a ZooKeeper that joins.
func (s *Standby) lead(nc net.Conn, r *zab.Reader) error {
	l := &link{s: s, e: s.e, nc: nc, old: s.oldServers(), signal: make(chan struct{}, 1)}
	l.e.Read(func(t *tree.Tree, _ *History) { l.epoch = t.LastZxid() >> 32 })
	over := make(chan struct{}, 1)
	l.e.Go(func() {
		if err := l.write(); err != nil {
			l.fail(err)
		}
		l.e.Notify(over)
	})
	err := l.read(r)
	l.mu.Lock()
	l.closed = true
	if l.failed != nil { // the root cause
		err = l.failed
	}
	status := l.status
	l.mu.Unlock()
	s.mu.Lock()
	if s.links[l.number] == l {
		delete(s.links, l.number)
		s.departed[l.number] = status
	}
	s.mu.Unlock()
	_ = nc.Close() // err has the cause
	l.e.Notify(l.signal)
	l.e.Wait(over, s.o.InitTimeout())
	if l.number == 0 {
		return err
	}
	return fmt.Errorf("server %d: %w", l.number, err)
}

// fail ends the link from another goroutine.
func (l *link) fail(err error) {
	l.mu.Lock()
	if l.failed == nil && !l.closed {
		l.failed = err
	}
	l.mu.Unlock()
	_ = l.nc.Close() // the reader reports the error
}

func (l *link) read(r *zab.Reader) error {
	for {
		var p zab.Packet
		if err := r.Read(&p); err != nil {
			return err
		}
		if err := l.receive(&p); err != nil {
			return err
		}
		timeout := max(loadTimeout, l.s.o.InitTimeout())
		if l.status.Follows { // only this goroutine sets it
			timeout = l.s.o.syncTimeout()
		}
		if err := l.nc.SetReadDeadline(l.e.Now().Add(timeout)); err != nil {
			return err
		}
	}
}

// write syncs the learner, and then sends transactions and pings until the link ends.
func (l *link) write() error {
	for {
		l.mu.Lock()
		closed, phase, peerZxid := l.closed, l.phase, l.peerZxid
		l.mu.Unlock()
		switch {
		case closed:
			return nil
		case phase == syncing:
			if err := l.syncLearner(peerZxid); err != nil {
				return err
			}
		}
		more, err := false, error(nil)
		if phase >= syncing {
			more, err = l.advance()
		}
		if err == nil {
			err = l.ping()
		}
		if err == nil {
			err = l.flush()
		}
		if err != nil {
			return err
		}
		if !more && !l.e.Wait(l.signal, pingEvery) {
			return net.ErrClosed
		}
	}
}

// sendLocked buffers a packet for the writer.
func (l *link) sendLocked(p zab.Packet) {
	l.out = p.Append(l.out)
	l.e.Notify(l.signal)
}

// flush writes the buffered packets.
func (l *link) flush() error {
	l.mu.Lock()
	b := l.out
	l.out = nil
	l.mu.Unlock()
	if len(b) == 0 {
		return nil
	}
	return l.s.write(l.nc, b)
}

// deadlineWriter is a link as an io.Writer. After an error its count means nothing.
type deadlineWriter link

// Write implements io.Writer.
func (l *deadlineWriter) Write(b []byte) (int, error) { return len(b), l.s.write(l.nc, b) }

// syncLearner brings a learner whose last transaction is zxid up to date, by DIFF or else by SNAP.
func (l *link) syncLearner(zxid int64) error {
	known, last := false, int64(0)
	l.e.Read(func(t *tree.Tree, h *History) { known, last = h.Has(zxid), t.LastZxid() })
	if known {
		l.sentZxid = zxid
		l.mu.Lock()
		l.sendLocked(zab.Packet{Kind: zab.KindDiff, Zxid: last})
		l.mu.Unlock()
	} else if err := l.snapshot(); err != nil {
		return err
	}
	for {
		more, err := l.advance()
		if err == nil {
			err = l.flush()
		}
		if err != nil {
			return err
		}
		if !more {
			break
		}
	}
	config := l.e.Config()
	l.e.Read(func(t *tree.Tree, _ *History) {
		if handed, _, zxid := t.Handed(); handed != "" && l.sentZxid >= zxid { // else it would vote before it has logged the missing transactions
			config = handed
		}
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.phase, l.status.Whole = awaitAck, !known
	l.sendLocked(zab.Packet{Kind: zab.KindNewLeader, Zxid: l.epoch << 32, Data: []byte(config)})
	return nil
}

func (l *link) snapshot() error {
	v, done := l.e.View()
	defer done()
	l.mu.Lock()
	l.sendLocked(zab.Packet{Kind: zab.KindSnap, Zxid: v.Zxid()})
	l.mu.Unlock()
	if err := l.flush(); err != nil {
		return err
	}
	if err := zkdata.WriteState((*deadlineWriter)(l), v.Foreign); err != nil {
		return err
	}
	l.sentZxid = v.Zxid()
	return l.s.write(l.nc, zab.AppendEndOfState(nil))
}

// advance sends a batch of new transactions, and the responses that follow them. It reports whether there may be more.
func (l *link) advance() (more bool, err error) {
	var txns []txn
	var nextLeader uint8
	l.e.Read(func(t *tree.Tree, h *History) {
		var handed int64
		_, nextLeader, handed = t.Handed()
		if handed != 0 && l.sentZxid >= handed {
			return // later transactions are ZooKeeper's own
		}
		switch last := t.LastZxid(); {
		case isRolledBack(t):
			err = errNoStandby
		case last>>32 != l.epoch:
			err = errEpoch
		case last == l.sentZxid:
		case !h.Has(l.sentZxid):
			err = errTooFarBehind
		default:
			txns = h.after(l.sentZxid)
		}
	})
	if err != nil {
		return false, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range txns {
		if txns[i].rollback && !l.status.Follows { // until UPTODATE it keeps transactions only in memory, and would vote without them
			txns = txns[:i]
			break
		}
		l.sendResponses(txns[i].zxid - 1)
		if txns[i].data != nil {
			l.sendTxn(&txns[i], nextLeader)
		}
		l.sentZxid = txns[i].zxid
	}
	l.sendResponses(l.sentZxid)
	return len(txns) > 0, nil
}

// sendTxn sends a committed transaction. The rollback is a reconfig, and names the next leader; a learner that becomes
// a voter by it disconnects.
func (l *link) sendTxn(x *txn, nextLeader uint8) {
	inform := zab.Packet{Kind: zab.KindInform, Zxid: x.zxid, Data: x.data}
	commit := zab.Packet{Kind: zab.KindCommit, Zxid: x.zxid}
	if x.rollback {
		commit.Kind, commit.Data = zab.KindActivate, wire.AppendInt64(nil, int64(nextLeader))
		inform.Kind, inform.Data = zab.KindInformActive, slices.Concat(commit.Data, x.data)
	}
	if l.phase == serving && !l.votes {
		l.sendLocked(inform)
		return
	}
	l.sendLocked(zab.Packet{Kind: zab.KindProposal, Zxid: x.zxid, Data: x.data})
	l.sendLocked(commit)
}

// sendResponses sends the responses that must precede all transactions after zxid.
func (l *link) sendResponses(zxid int64) {
	for len(l.responses) > 0 && l.responses[0].zxid <= zxid {
		l.sendLocked(l.responses[0].packet)
		l.responses = l.responses[1:]
	}
}

// ping pings the learner when that is due. A server without a leader drops the link, so that the learner finds another.
func (l *link) ping() error {
	now := l.e.Now()
	if now.Sub(l.pingedAt) < pingEvery {
		return nil
	}
	l.pingedAt = now
	if _, known := l.e.Leader(); !known {
		return errNoLeader
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.phase == serving { // it responds with its active sessions
		l.sendLocked(zab.Packet{Kind: zab.KindPing, Zxid: l.sentZxid})
	}
	return nil
}

// respondAfter queues a response to be sent after transaction zxid.
func (l *link) respondAfter(zxid int64, p zab.Packet) {
	l.mu.Lock()
	l.responses = append(l.responses, response{zxid, p})
	l.mu.Unlock()
	l.e.Notify(l.signal)
}

package standby

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// phase is how far the handshake with a learner has come (LearnerHandler):
//
//	awaitInfo ─FOLLOWERINFO, OBSERVERINFO▶ awaitAckEpoch ─ACKEPOCH▶ syncing ─syncLearner▶ awaitAck ─ACK▶ serving
type phase uint8

const (
	awaitInfo     phase = iota
	awaitAckEpoch       // LEADERINFO was sent
	syncing             // the learner gets what it lacks
	awaitAck            // NEWLEADER was sent
	serving
)

// receive handles a packet from the learner. After an error the connection must be closed.
func (l *link) receive(p *zab.Packet) error {
	now := l.e.Now()
	l.mu.Lock()
	l.status.HeardAt = now
	phase := l.phase
	l.mu.Unlock()
	switch {
	case phase == awaitInfo:
		return l.learnerInfo(p)
	case phase == awaitAckEpoch:
		return l.ackEpoch(p)
	case phase == awaitAck && p.Kind == zab.KindAck && p.Zxid == l.offered<<32:
		l.upToDate()
		return nil
	}
	return l.serve(p)
}

// learnerInfo handles FOLLOWERINFO or OBSERVERINFO. Up to 3.4 some learners send only their server ID.
//
// A learner that has accepted a higher epoch follows no leader below that. It is offered its own epoch, so that it
// reports its last zxid.
func (l *link) learnerInfo(p *zab.Packet) (err error) {
	if p.Kind != zab.KindObserverInfo && p.Kind != zab.KindFollowerInfo || len(p.Data) < 8 {
		return unexpected(p, "its server ID")
	}
	sid := int64(binary.BigEndian.Uint64(p.Data))
	if sid < 1 || sid > maxServerID {
		return fmt.Errorf("a ZooKeeper server with myid %d can't be a standby: the ID must be from 1 to %d", sid, maxServerID)
	}
	if l.line, err = oldServer(l.old, sid); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.number, l.offered = uint8(sid), max(p.Zxid>>32, l.epoch)
	l.status = Follower{Number: l.number, Addr: l.nc.RemoteAddr().String(), Since: l.e.Now(), HeardAt: l.e.Now()}
	l.phase, l.votes = awaitAckEpoch, p.Kind == zab.KindFollowerInfo
	l.sendLocked(zab.Packet{Kind: zab.KindLeaderInfo, Zxid: l.offered << 32, Data: wire.AppendInt32(nil, zab.ProtocolVersion)})
	return nil
}

// ackEpoch handles ACKEPOCH, which has the learner's last zxid.
func (l *link) ackEpoch(p *zab.Packet) error {
	if p.Kind != zab.KindAckEpoch {
		return unexpected(p, "its last zxid")
	}
	if err := l.admit(p.Zxid); err != nil {
		return err
	}
	if l.offered > l.epoch {
		return errors.Join(errEpoch, l.e.Begin(l.offered))
	}
	l.register(p.Zxid)
	return l.e.Promised(l.number)
}

// register makes this the current link of its server, and tells the writer to sync from zxid.
func (l *link) register(zxid int64) {
	l.s.noteReturning(l.number)
	l.s.mu.Lock()
	old := l.s.links[l.number]
	l.s.links[l.number] = l
	l.s.mu.Unlock()
	if old != nil {
		old.fail(errReconnected)
	}
	l.mu.Lock()
	l.phase, l.peerZxid = syncing, zxid
	l.mu.Unlock()
	l.e.Notify(l.signal)
}

// upToDate tells a learner that has acknowledged NEWLEADER to serve its clients.
func (l *link) upToDate() {
	l.mu.Lock()
	l.phase, l.status.Follows = serving, true
	l.sendLocked(zab.Packet{Kind: zab.KindUpToDate, Zxid: -1})
	l.s.o.Log.Info("a ZooKeeper standby is following", "number", l.number, "from", l.status.Addr, "whole", l.status.Whole)
	l.mu.Unlock()
	l.s.noteReturned(l.number)
}

// serve handles the packets that may arrive at any time after the handshake.
func (l *link) serve(p *zab.Packet) error {
	d := wire.NewDecoder(p.Data)
	switch p.Kind {
	case zab.KindAck: // of a proposal: only our own log decides
		return nil
	case zab.KindPing: // it has all transactions up to that of our ping, and lists its active sessions with their timeouts
		l.mu.Lock()
		l.status.Zxid = p.Zxid
		l.mu.Unlock()
		for b := p.Data; len(b) >= 12; b = b[12:] {
			l.e.Heard(int64(binary.BigEndian.Uint64(b)))
		}
		return nil
	case zab.KindRevalidate:
		session, timeoutMs := d.Int64(), d.Int32()
		if d.Err() != nil {
			return unexpected(p, "a session")
		}
		return l.revalidate(session, timeoutMs)
	case zab.KindRequest:
		r := &Request{Via: l.number, Session: d.Int64(), Cxid: d.Int32(), Op: zk.OpCode(d.Int32()), Auth: p.Auth}
		if d.Err() != nil {
			return unexpected(p, "a client's request")
		}
		r.Body = p.Data[d.Offset():]
		return l.request(r)
	}
	return unexpected(p, "a request")
}

func unexpected(p *zab.Packet, want string) error {
	return fmt.Errorf("zab: a follower sent a packet of kind %d with %d bytes instead of %s", p.Kind, len(p.Data), want)
}

// revalidate tells the learner whether a session is alive, once that is known. The learner then owns the session.
func (l *link) revalidate(session int64, timeoutMs int32) error {
	return l.e.Submit(&Request{Via: l.number, Session: session, Timeout: timeoutMs}, func(code zk.Code, zxid int64, err error) {
		if err != nil {
			l.fail(err)
			return
		}
		switch code {
		case zk.OK, zk.ErrSessionExpired, zk.ErrAuthFailed:
			alive := wire.AppendBool(wire.AppendInt64(nil, session), code == zk.OK)
			l.respondAfter(zxid, zab.Packet{Kind: zab.KindRevalidate, Zxid: -1, Data: alive})
		default: // the session is about to be ZooKeeper's, so it must not be reported as expired: the client finds another server
		}
	})
}

// request passes on a client's request. The response to a write is the transaction with the same session and cxid.
func (l *link) request(r *Request) error {
	return l.e.Submit(r, func(_ zk.Code, zxid int64, err error) {
		if err != nil {
			l.fail(err)
		} else if r.Op == zk.OpSync {
			l.respondAfter(zxid, zab.Packet{Kind: zab.KindSync})
		}
	})
}

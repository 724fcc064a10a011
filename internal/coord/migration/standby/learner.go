package standby

import (
	"errors"
	"fmt"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/zk"
)

// A link handles its learner's packets.
var _ zab.Leader = (*link)(nil)

// Send implements zab.Leader.
func (l *link) Send(p *zab.Packet) {
	l.out = p.Append(l.out)
	l.e.Notify(l.signal)
}

// Joins implements zab.Leader. A learner that has accepted a higher epoch follows no leader below that. It is offered
// its own epoch, so that it reports its last zxid.
func (l *link) Joins(sid, epoch int64) (offer int64, err error) {
	if sid < 1 || sid > maxServerID {
		return 0, fmt.Errorf("a ZooKeeper server with myid %d can't be a standby: the ID must be from 1 to %d", sid, maxServerID)
	}
	if l.line, err = oldServer(l.old, sid); err != nil {
		return 0, err
	}
	l.number = uint8(sid)
	if epoch > l.epoch {
		l.peerEpoch = epoch
	}
	l.status = Follower{Number: l.number, Addr: l.nc.RemoteAddr().String(), Since: l.e.Now(), HeardAt: l.e.Now()}
	return max(epoch, l.epoch), nil
}

// AckEpoch implements zab.Leader.
func (l *link) AckEpoch(zxid int64) error {
	peerEpoch := l.peerEpoch
	l.deferred = func() error {
		if err := l.admit(zxid); err != nil {
			return err
		}
		if peerEpoch != 0 {
			return errors.Join(errEpoch, l.e.Begin(peerEpoch))
		}
		l.register(zxid)
		return l.e.Promised(l.number)
	}
	return nil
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
	l.wantsSync, l.peerZxid = true, zxid
	l.mu.Unlock()
	l.e.Notify(l.signal)
}

// Follows implements zab.Leader.
func (l *link) Follows() {
	l.status.Follows = true
	l.deferred = func() error {
		l.s.noteReturned(l.number)
		return nil
	}
	l.s.o.Log.Info("a ZooKeeper standby is following", "number", l.number, "from", l.status.Addr, "whole", l.status.Whole)
}

// Alive implements zab.Leader.
func (l *link) Alive(zxid int64) { l.status.Zxid = zxid }

// Heard implements zab.Leader.
func (l *link) Heard(session int64, _ int32) { l.e.Heard(session) }

// Revalidate implements zab.Leader.
func (l *link) Revalidate(session int64, timeoutMs int32) {
	l.deferred = func() error {
		return l.e.Submit(&Request{Via: l.number, Session: session, Timeout: timeoutMs}, func(code zk.Code, zxid int64, err error) {
			if err != nil {
				l.fail(err)
				return
			}
			switch code {
			case zk.OK, zk.ErrSessionExpired, zk.ErrAuthFailed:
				l.respondAfter(zxid, func(h *zab.Handler) { h.Revalidated(session, code == zk.OK) })
			default: // the session is about to be ZooKeeper's, so it must not be reported as expired: the client finds another server
			}
		})
	}
}

// Request implements zab.Leader. The transaction is the response.
func (l *link) Request(session int64, cxid int32, op zk.OpCode, body []byte, auth []zk.ID) error {
	l.deferred = func() error {
		r := &Request{Via: l.number, Session: session, Cxid: cxid, Op: op, Body: body, Auth: auth}
		return l.e.Submit(r, func(_ zk.Code, _ int64, err error) {
			if err != nil {
				l.fail(err)
			}
		})
	}
	return nil
}

// Sync implements zab.Leader.
func (l *link) Sync() {
	l.deferred = func() error {
		return l.e.Barrier(func(zxid int64, err error) {
			if err != nil {
				l.fail(err)
				return
			}
			l.respondAfter(zxid, (*zab.Handler).Synced)
		})
	}
}

package zkmodel

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// protocolVersion is that of Zab 1.0.
const protocolVersion = 0x10000

// handler is a leader's side of one learner's connection (LearnerHandler).
type handler struct {
	l        *leader
	conn     net.Conn
	sid      int64
	observer bool
	zxid     int64 // the learner's last when it joined
	stage    stage // that the learner has reached
	told     stage // that the leader has answered
}

func (l *leader) accept(c net.Conn) {
	defer hangUp(c)
	h := &handler{l: l, conn: c}
	l.p.handle(func() { l.handlers = append(l.handlers, h) })
	r := zab.NewReader(c)
	timeout := initTimeout
	for err := error(nil); err == nil; {
		var packet zab.Packet
		_ = c.SetReadDeadline(time.Now().Add(timeout))
		if err = r.Read(&packet); err != nil {
			break
		}
		l.p.handle(func() {
			if l.p.role != l {
				err = net.ErrClosed
			} else if err = h.receive(&packet); h.told == stageSynced {
				timeout = syncTimeout
			}
		})
	}
	l.p.handle(func() { l.handlers = slices.DeleteFunc(l.handlers, func(o *handler) bool { return o == h }) })
}

func (h *handler) receive(p *zab.Packet) error {
	l, d := h.l, wire.NewDecoder(p.Data)
	switch {
	case h.stage == stageConnected && (p.Kind == zab.KindFollowerInfo || p.Kind == zab.KindObserverInfo):
		h.sid, h.observer = d.Int64(), p.Kind == zab.KindObserverInfo
		if d.Int32(); d.Int64() > l.p.config.version {
			return errors.New("the learner has a later configuration")
		}
		if l.stage == stageConnected {
			l.epoch = max(l.epoch, p.Zxid>>32+1)
		}
	case h.stage == stageIntroduced && p.Kind == zab.KindAckEpoch:
		h.zxid = p.Zxid
		ahead := cmp.Or(cmp.Compare(int64(d.Int32()), l.p.host.disk.currentEpoch), cmp.Compare(p.Zxid, l.p.db.zxid)) > 0
		if ahead && l.stage < stageAccepted {
			return errors.New("the learner is ahead of the leader")
		}
	case h.stage == stageAccepted && p.Kind == zab.KindAck && p.Zxid == l.epoch<<32:
	case h.told == stageSynced:
		return h.serve(p)
	default:
		return fmt.Errorf("unexpected packet %d", p.Kind)
	}
	h.stage++
	l.advance()
	return nil
}

// advance answers the learner's last step, once the leader has a quorum for it.
func (h *handler) advance() {
	if h.told >= min(h.stage, h.l.stage) {
		return
	}
	switch h.told++; h.told {
	case stageIntroduced:
		sendPacket(h.conn, zab.KindLeaderInfo, h.l.epoch<<32, wire.AppendInt32(nil, protocolVersion))
	case stageAccepted:
		h.sync()
	case stageSynced:
		sendPacket(h.conn, zab.KindUpToDate, -1, nil)
	}
}

// sync sends what the learner lacks.
func (h *handler) sync() {
	l := h.l
	kind, zxid, missing := h.plan()
	l.p.logf("syncs learner %d at %#x: %s", h.sid, h.zxid, map[zab.Kind]string{zab.KindDiff: "DIFF", zab.KindTrunc: "TRUNC", zab.KindSnap: "SNAP"}[kind])
	sendPacket(h.conn, kind, zxid, nil)
	if kind == zab.KindSnap {
		var state bytes.Buffer
		if err := zkdata.WriteState(&state, l.p.db.export); err != nil {
			panic(err)
		}
		send(h.conn, zab.AppendEndOfState(state.Bytes()))
	}
	for _, x := range missing {
		sendPacket(h.conn, zab.KindProposal, x.Zxid, x.data)
		sendPacket(h.conn, zab.KindCommit, x.Zxid, nil)
	}
	for _, o := range l.outstanding {
		if !h.observer {
			sendPacket(h.conn, zab.KindProposal, o.Zxid, o.data)
		}
	}
	sendPacket(h.conn, zab.KindNewLeader, l.epoch<<32, l.p.lastSeen.text())
}

// plan chooses between DIFF, TRUNC and SNAP (syncFollower).
func (h *handler) plan() (kind zab.Kind, zxid int64, missing []txn) {
	p := h.l.p
	log, last := p.history[max(0, len(p.history)-p.host.diffLimit):], p.db.zxid
	if len(log) > 0 {
		last = log[len(log)-1].Zxid
	}
	epochStart := uint32(h.zxid) == 0
	i, found := slices.BinarySearchFunc(log, h.zxid, func(x txn, zxid int64) int { return cmp.Compare(x.Zxid, zxid) })
	switch {
	case h.zxid == p.db.zxid:
		return zab.KindDiff, h.zxid, nil
	case h.zxid > last && !epochStart:
		return zab.KindTrunc, last, nil
	case found:
		return zab.KindDiff, last, log[i+1:]
	case i == 0 || i == len(log):
	case epochStart:
		return zab.KindDiff, last, log[i:]
	case log[i].Zxid>>32 == h.zxid>>32:
		return zab.KindTrunc, log[i-1].Zxid, log[i:]
	}
	return zab.KindSnap, p.db.zxid, nil
}

// serve handles a packet of a learner that is up to date.
func (h *handler) serve(p *zab.Packet) error {
	l, d := h.l, wire.NewDecoder(bytes.Clone(p.Data))
	switch p.Kind {
	case zab.KindAck:
		l.ack(h.sid, p.Zxid)
	case zab.KindPing:
		for d.Remaining() > 0 {
			l.heard[d.Int64()] = time.Now()
			d.Int32()
		}
	case zab.KindRevalidate:
		session := d.Int64()
		sendPacket(h.conn, zab.KindRevalidate, -1, wire.AppendBool(wire.AppendInt64(nil, session), l.claim(session, h)))
	case zab.KindRequest:
		r := &request{session: d.Int64(), cxid: d.Int32(), op: zk.OpCode(d.Int32()), auth: p.Auth}
		r.body = bytes.Clone(p.Data[d.Offset():])
		l.execute(r, h, func() { sendPacket(h.conn, zab.KindSync, 0, nil) })
	default:
		return fmt.Errorf("unexpected packet %d", p.Kind)
	}
	return d.Err()
}

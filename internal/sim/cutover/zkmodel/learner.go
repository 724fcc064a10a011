package zkmodel

import (
	"errors"
	"fmt"
	"net"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/sim/bubble"
)

var errRoleChanged = errors.New("a reconfig has changed its role or its leader")

// learner is a Follower or an Observer.
type learner struct {
	p        *process
	observer bool
	conn     net.Conn // nil until it is connected
	epoch    int64

	inMemory  bool    // before NEWLEADER, after SNAP or TRUNC: transactions are saved by a snapshot
	proposed  []txn   // and not committed
	committed []txn   // during the synchronization, and neither logged nor applied
	offered   *config // by NEWLEADER
}

func startLearner(p *process, observer bool) *learner {
	l := &learner{p: p, observer: observer}
	line, _ := p.line(p.vote.Leader)
	go func() {
		err := l.run(line.PeerAddr())
		p.handle(func() { p.resign(l, err) })
	}()
	return l
}

func (l *learner) close() {
	if l.conn != nil {
		hangUp(l.conn)
	}
}

func (l *learner) run(addr string) error {
	c, err := l.p.dial(addr, initTimeout)
	for try := 1; try < leaderConnectTries && err != nil && bubble.Sleep(l.p.ctx, leaderConnectDelay); try++ {
		c, err = l.p.dial(addr, initTimeout)
	}
	if err != nil {
		return err
	}
	l.p.handle(func() { l.introduce(c) })
	r := zab.NewReader(c)
	for timeout := initTimeout; err == nil; {
		_ = c.SetReadDeadline(time.Now().Add(timeout))
		packet, snapshot, readErr := readFromLeader(r)
		if readErr != nil {
			return readErr
		}
		l.p.handle(func() {
			if err = l.receive(packet, snapshot); l.p.serving {
				timeout = syncTimeout
			}
		})
	}
	return err
}

// readFromLeader reads a packet, and the state that follows a SNAP.
func readFromLeader(r *zab.Reader) (p *zab.Packet, snapshot *database, err error) {
	p = new(zab.Packet)
	if err := r.Read(p); err != nil || p.Kind != zab.KindSnap {
		return p, nil, err
	}
	snapshot = emptyDatabase(p.Zxid)
	if err := zkdata.ReadState(r.Reader, snapshot); err != nil {
		return nil, nil, err
	}
	return p, snapshot, zab.EndOfState(r.Reader)
}

func (l *learner) introduce(c net.Conn) {
	l.conn = c
	kind := zab.KindFollowerInfo
	if l.observer {
		kind = zab.KindObserverInfo
	}
	info := wire.AppendInt32(wire.AppendInt64(nil, l.p.id), protocolVersion)
	sendPacket(c, kind, l.p.host.disk.acceptedEpoch<<32, wire.AppendInt64(info, l.p.config.version))
}

func (l *learner) receive(packet *zab.Packet, snapshot *database) error {
	p, d := l.p, wire.NewDecoder(packet.Data)
	switch packet.Kind {
	case zab.KindLeaderInfo:
		return l.acceptEpoch(packet.Zxid >> 32)
	case zab.KindDiff, zab.KindSnap, zab.KindTrunc:
		return l.beginSync(packet, snapshot)
	case zab.KindNewLeader:
		l.newLeader(packet)
	case zab.KindUpToDate:
		return l.upToDate()
	case zab.KindProposal:
		return l.proposal(packet.Data)
	case zab.KindCommit:
		return l.commitOldest(packet.Zxid, noLeader)
	case zab.KindActivate:
		return l.commitOldest(packet.Zxid, d.Int64())
	case zab.KindInform:
		return l.inform(packet.Data, noLeader)
	case zab.KindInformActive:
		return l.inform(packet.Data[8:], d.Int64())
	case zab.KindPing:
		heard := []byte{}
		for session := range p.clients.takeHeard() {
			heard = wire.AppendInt32(wire.AppendInt64(heard, session), p.db.sessions[session])
		}
		sendPacket(l.conn, zab.KindPing, packet.Zxid, heard)
	case zab.KindRevalidate:
		p.clients.revalidated(d.Int64(), d.Bool())
	case zab.KindSync:
		p.clients.synced()
	default:
		return fmt.Errorf("unexpected packet %d", packet.Kind)
	}
	return nil
}

func (l *learner) acceptEpoch(epoch int64) error {
	d := &l.p.host.disk
	current := int32(d.currentEpoch)
	switch {
	case epoch < d.acceptedEpoch:
		return fmt.Errorf("the leader's epoch %d is below the accepted epoch %d", epoch, d.acceptedEpoch)
	case epoch == d.acceptedEpoch:
		current = -1
	}
	l.epoch, d.acceptedEpoch = epoch, epoch
	sendPacket(l.conn, zab.KindAckEpoch, l.p.db.zxid, wire.AppendInt32(nil, current))
	return nil
}

func (l *learner) beginSync(packet *zab.Packet, snapshot *database) error {
	p := l.p
	l.inMemory = packet.Kind != zab.KindDiff
	switch {
	case packet.Kind == zab.KindSnap:
		p.db, p.history = snapshot, nil
	case packet.Kind == zab.KindTrunc && !p.truncate(packet.Zxid):
		return errors.New("it can't truncate its snapshot, and starts over")
	}
	p.db.showConfig(p.config)
	return nil
}

func (l *learner) newLeader(packet *zab.Packet) {
	p := l.p
	if len(packet.Data) > 1 {
		l.offered = new(parseConfig(packet.Data))
		p.setLastSeen(*l.offered)
	}
	if l.inMemory {
		p.takeSnapshot()
		l.inMemory = false
	}
	if !l.observer {
		l.flush()
	}
	p.host.disk.currentEpoch = l.epoch
	sendPacket(l.conn, zab.KindAck, packet.Zxid, nil)
}

func (l *learner) upToDate() error {
	if l.offered != nil && l.p.commitConfig(*l.offered, noLeader) {
		return errRoleChanged
	}
	sendPacket(l.conn, zab.KindAck, l.epoch<<32, nil)
	l.flush()
	l.p.serve(l.epoch)
	if l.observer {
		l.proposed = nil
	}
	for _, x := range l.proposed {
		l.logAndAck(x)
	}
	return nil
}

// flush logs and applies what was committed during the synchronization.
func (l *learner) flush() {
	for _, x := range l.committed {
		l.log(x)
		l.p.apply(x)
	}
	l.committed = nil
}

func (l *learner) log(x txn) {
	if !l.observer || l.p.settings.SyncEnabled {
		l.p.appendLog(x)
	}
}

func (l *learner) logAndAck(x txn) {
	l.log(x)
	sendPacket(l.conn, zab.KindAck, x.Zxid, nil)
}

func (l *learner) proposal(data []byte) error {
	x, err := decodeTxn(data)
	if err != nil || l.observer && l.p.serving {
		return err
	}
	if x.isReconfig() {
		l.p.setLastSeen(x.config())
	}
	if l.proposed = append(l.proposed, x); l.p.serving {
		l.logAndAck(x)
	}
	return nil
}

func (l *learner) commitOldest(zxid, heir int64) error {
	if l.observer && l.p.serving {
		return nil
	}
	if len(l.proposed) == 0 || l.proposed[0].Zxid != zxid {
		l.p.host.ensemble.Failf("ZooKeeper %d is told to commit %#x, which is not its oldest proposal", l.p.id, zxid)
		return net.ErrClosed
	}
	x := l.proposed[0]
	l.proposed = l.proposed[1:]
	return l.commit(x, heir)
}

func (l *learner) inform(data []byte, heir int64) error {
	x, err := decodeTxn(data)
	if err != nil {
		return err
	}
	if l.p.serving {
		l.log(x)
	}
	return l.commit(x, heir)
}

// commit applies a transaction, or keeps it until the synchronization ends. heir comes with an activation.
func (l *learner) commit(x txn, heir int64) error {
	p := l.p
	if heir != noLeader && p.commitConfig(x.config(), heir) {
		if p.serving { // its clients hear no more
			p.stopServing()
			l.applyLast(x)
		}
		return errRoleChanged
	}
	if p.serving || l.inMemory {
		p.apply(x)
	} else {
		l.committed = append(l.committed, x)
	}
	return nil
}

// applyLast applies the reconfig that ends the role.
func (l *learner) applyLast(x txn) {
	l.p.apply(x)
	if l.observer && !l.p.settings.SyncEnabled {
		l.p.takeSnapshot()
	}
}

func (l *learner) submit(r *request) {
	data := wire.AppendInt32(wire.AppendInt32(wire.AppendInt64(nil, r.session), r.cxid), int32(r.op))
	send(l.conn, (&zab.Packet{Kind: zab.KindRequest, Zxid: -1, Data: append(data, r.body...), Auth: r.auth}).Append(nil))
}

func (l *learner) revalidate(session int64, timeoutMs int32) {
	sendPacket(l.conn, zab.KindRevalidate, -1, wire.AppendInt32(wire.AppendInt64(nil, session), timeoutMs))
}

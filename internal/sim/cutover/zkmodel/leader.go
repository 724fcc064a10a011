package zkmodel

import (
	"maps"
	"net"
	"slices"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/wire"
)

// stage is how far a leader, or one of its learners, has come. A leader reaches a stage when a quorum has.
type stage int

const (
	stageConnected  stage = iota
	stageIntroduced       // has said who it is; the leader has chosen its epoch
	stageAccepted         // has accepted that epoch
	stageSynced           // has acknowledged NEWLEADER
)

// leader is ZooKeeper's Leader.
type leader struct {
	p        *process
	listener net.Listener
	handlers []*handler
	stage    stage
	epoch    int64
	began    time.Time
	ticks    int
	deposed  bool // by a reconfig; it commits nothing more

	ahead       *database // with all proposals applied
	outstanding []*proposal
	heard       map[int64]time.Time // by session
	owners      map[int64]*handler  // by session; a nil handler is this server
}

// proposal is a transaction that is not committed yet.
type proposal struct {
	txn
	configs []config // each needs a quorum
	acks    map[int64]bool
	then    []func() // answers to syncs
}

func startLeader(p *process) *leader {
	l := &leader{p: p, epoch: p.host.disk.acceptedEpoch + 1, began: time.Now(), heard: map[int64]time.Time{}, owners: map[int64]*handler{}}
	l.listener = p.listen(QuorumPort, l.accept)
	p.after(TickTime/2, l.tick)
	return l
}

func (l *leader) close() {
	_ = l.listener.Close()
	for _, h := range l.handlers {
		hangUp(h.conn)
	}
}

// reached are this server and the learners that have come to a stage.
func (l *leader) reached(s stage) map[int64]bool {
	sids := map[int64]bool{l.p.id: true}
	for _, h := range l.handlers {
		if h.stage >= s && !h.observer {
			sids[h.sid] = true
		}
	}
	return sids
}

// advance takes the leader, and then each learner, as far as the quorums allow.
func (l *leader) advance() {
	p := l.p
	if l.stage == stageConnected && p.config.hasQuorum(l.reached(stageIntroduced)) {
		l.stage, p.host.disk.acceptedEpoch = stageIntroduced, l.epoch
		if p.config.version == 0 && p.lastSeen.version == 0 {
			p.setLastSeen(config{p.config.lines, l.epoch << 32})
		}
	}
	if l.stage == stageIntroduced && p.config.hasQuorum(l.reached(stageAccepted)) {
		l.stage, p.host.disk.currentEpoch = stageAccepted, l.epoch
	}
	if l.stage == stageAccepted && p.hasAllQuorums(l.reached(stageSynced)) {
		l.stage = stageSynced
		l.start()
	}
	for _, h := range l.handlers {
		h.advance()
	}
}

// start begins the broadcast phase, and commits a configuration that was only proposed (startZkServer).
func (l *leader) start() {
	p := l.p
	l.activate(p.lastSeen, l.reached(stageSynced))
	p.db.zxid = l.epoch << 32
	l.ahead = p.db.clone()
	for session := range p.db.sessions {
		l.heard[session] = time.Now()
	}
	p.serve(l.epoch)
	if !l.deposed {
		p.host.ensemble.Elected(p.host.id, p.db.lookup)
	}
}

// activate commits a configuration, and returns who leads in it.
func (l *leader) activate(c config, acks map[int64]bool) (heir int64) {
	heir = l.p.id
	if !c.isVoter(heir) {
		for _, sid := range slices.Sorted(maps.Keys(acks)) {
			if c.isVoter(sid) {
				heir, l.deposed = sid, true
			}
		}
	}
	l.p.commitConfig(c, heir)
	return heir
}

// tick runs twice per TickTime.
func (l *leader) tick() {
	if l.p.role != l {
		return
	}
	l.p.after(TickTime/2, l.tick)
	if l.stage != stageSynced {
		if time.Since(l.began) > initTimeout {
			l.p.resign(l, "no quorum has joined")
		}
		return
	}
	if l.ticks++; l.ticks%2 == 0 && !l.p.hasAllQuorums(l.reached(stageSynced)) {
		l.p.resign(l, "too few followers")
		return
	}
	for _, h := range l.handlers {
		if h.told >= stageAccepted { // also while the ACK of NEWLEADER is outstanding
			sendPacket(h.conn, zab.KindPing, l.ahead.zxid, nil)
		}
	}
	l.expireSessions()
}

func (l *leader) propose(x txn) {
	p := l.p
	if x.isReconfig() {
		p.setLastSeen(x.config())
	}
	o := &proposal{txn: x, configs: []config{p.config}, acks: map[int64]bool{}}
	if p.lastSeen.version > p.config.version {
		o.configs = append(o.configs, p.lastSeen)
	}
	l.outstanding = append(l.outstanding, o)
	l.broadcast(false, zab.KindProposal, x.Zxid, x.data)
	p.appendLog(x)
	l.ack(p.id, x.Zxid)
}

func (l *leader) broadcast(toObservers bool, kind zab.Kind, zxid int64, data []byte) {
	for _, h := range l.handlers {
		if h.told >= stageAccepted && h.observer == toObservers {
			sendPacket(h.conn, kind, zxid, data)
		}
	}
}

func (l *leader) ack(sid, zxid int64) {
	for _, o := range l.outstanding {
		if o.Zxid == zxid {
			o.acks[sid] = true
		}
	}
	for !l.deposed && len(l.outstanding) > 0 && l.outstanding[0].hasAllQuorums() {
		o := l.outstanding[0]
		l.outstanding = l.outstanding[1:]
		l.commit(o)
	}
}

func (o *proposal) hasAllQuorums() bool {
	return !slices.ContainsFunc(o.configs, func(c config) bool { return !c.hasQuorum(o.acks) })
}

func (l *leader) commit(o *proposal) {
	if o.isReconfig() {
		heir := wire.AppendInt64(nil, l.activate(o.config(), o.acks))
		l.broadcast(false, zab.KindActivate, o.Zxid, heir)
		l.broadcast(true, zab.KindInformActive, o.Zxid, append(heir, o.data...))
	} else {
		l.broadcast(false, zab.KindCommit, o.Zxid, nil)
		l.broadcast(true, zab.KindInform, o.Zxid, o.data)
	}
	l.p.apply(o.txn)
	for _, answer := range o.then {
		answer()
	}
}

// whenCommitted calls answer once all that is proposed now is committed.
func (l *leader) whenCommitted(answer func()) {
	if n := len(l.outstanding); n > 0 {
		l.outstanding[n-1].then = append(l.outstanding[n-1].then, answer)
	} else {
		answer()
	}
}

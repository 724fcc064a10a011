package follow

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// While this ensemble joins (internal/coord/state/tree/join.go), each of its servers is also a follower of ZooKeeper's
// leader, whose ACKs do not count yet. It acknowledges a proposal once the Raft log has it. The proposal gets there
// through our leader's link, or through KindPropose if it is the reconfig or may not commit without our ACKs.

// voter is one such follower connection.
type voter struct {
	f  *Follower
	e  Ensemble
	nc net.Conn

	lines  member.Lines // ZooKeeper's voters before the reconfig
	signal Signal       // wakes the sender

	// owned by the reader
	dec            zkdata.TxnDecoder
	txn            tree.Txn
	last           int64         // the last zxid received
	epoch          int64         // of the leader; 0 before NEWLEADER
	config         string        // from NEWLEADER
	pingedAt       time.Time     // when the last ping arrived
	timeout        time.Duration // for reads
	upToDate       bool          // UPTODATE has arrived: further proposals are new
	sawReconfig    bool          // the reconfig has arrived, so later proposals may not commit without our ACKs
	uncommitted    []int64       // proposals from before UPTODATE that are not committed
	lastIsReconfig bool          // the last of them is the reconfig
	reconfigZxid   int64         // the reconfig, if it was committed before UPTODATE; 0: none

	mu sync.Mutex
	// guarded by mu
	out     []byte
	pending []pendingAck
	closed  bool
}

// pendingAck is a proposal that must be in the Raft log before it is acknowledged.
type pendingAck struct {
	zxid    int64
	after   int64  // the zxid before it at ZooKeeper
	ack     int64  // the zxid to acknowledge then; 0: none
	command []byte // logs the proposal; proposed if nothing else has logged it by at
	at      time.Time
}

// leavesGap reports whether a log in state s, at zxid, lacks transactions before p. The tree does not notice that at
// the start of an epoch, and must keep applying logs as released versions do.
func (p *pendingAck) leavesGap(s tree.Following, zxid int64) bool {
	// A leader that has committed nothing yet gives its snapshot the zxid 0 of its epoch, which no transaction has. The
	// log is complete once our leader's link has synchronized with that epoch.
	if uint32(p.after) == 0 && s.Epoch >= p.after>>32 {
		return false
	}
	return max(zxid, s.Proposed) < p.after
}

// errInDoubt ends a link that can't show whether the reconfig was committed.
var errInDoubt = errors.New("ZooKeeper's leader offers a full snapshot, which does not show whether its membership changed; waiting for a leader that sends transactions. If none does, start its servers with -Dzookeeper.snapshotSizeFactor=100")

// Vote acts as a ZooKeeper follower whenever this ensemble is joining, until the server is closed.
func (f *Follower) Vote() {
	for signal := NewSignal(); f.e.Wait(signal, idle); {
		s, last := f.state()
		if !s.Joining {
			continue
		}
		lines, _ := member.ParseConfig(s.Source) // it was written here
		for _, line := range lines.Voters() {
			nc, err := f.o.Dial(line.PeerAddr())
			if err != nil {
				continue // only the leader has its port open
			}
			v := &voter{f: f, e: f.e, nc: nc, lines: lines, signal: NewSignal(), last: last, timeout: maxReadTimeout}
			err = v.run(zab.Options{SID: int64(Number(f.o.Number, lines)), Zxid: v.last, Epoch: s.Epoch})
			f.updateStatus(func(a *Status) { a.Votes = false })
			f.o.Log.Info("this server no longer votes in the ZooKeeper ensemble",
				"leader", line.PeerAddr(), "error", err)
			break
		}
	}
}

// state returns the replicated following state and the last zxid.
func (f *Follower) state() (s tree.Following, zxid int64) {
	f.e.Read(func(t *tree.Tree) {
		s, _ = t.Following()
		zxid = t.LastZxid()
	})
	return s, zxid
}

func (v *voter) run(o zab.Options) error {
	over := NewSignal()
	v.e.Go(func() {
		v.send()
		_ = v.nc.Close() // the reader reports the error
		v.e.Notify(over)
	})
	err := v.read(o)
	v.mu.Lock()
	v.closed = true
	v.mu.Unlock()
	_ = v.nc.Close() // err has the cause
	v.e.Notify(v.signal)
	v.e.Wait(over, joinTimeout)
	return err
}

// read joins the leader, and then handles its packets until the link ends.
func (v *voter) read(o zab.Options) error {
	r := zab.NewReader(v.nc)
	err := v.join(r, o)
	for err == nil {
		var p zab.Packet
		if err = v.next(r, &p); err == nil {
			err = v.receive(&p)
		}
	}
	return err
}

func (v *voter) next(r *zab.Reader, p *zab.Packet) error {
	if err := v.nc.SetReadDeadline(v.e.Now().Add(v.timeout)); err != nil {
		return err
	}
	return r.Read(p)
}

// join makes the handshake, up to DIFF, TRUNC or SNAP. The sender has nothing to write before that.
func (v *voter) join(r *zab.Reader, o zab.Options) error {
	var p zab.Packet
	exchange := func(question *zab.Packet) error {
		if _, err := v.nc.Write(question.Append(nil)); err != nil {
			return err
		}
		return v.next(r, &p)
	}
	if err := exchange(o.Info(zab.KindFollowerInfo)); err != nil {
		return err
	}
	if p.Kind != zab.KindLeaderInfo || p.Zxid>>32 < o.Epoch {
		return zab.Unexpected(&p, "the epoch of a leader")
	}
	// The epoch does not count: the leader has a majority without this server.
	if err := exchange(&zab.Packet{Kind: zab.KindAckEpoch, Zxid: o.Zxid, Data: wire.AppendInt32(nil, -1)}); err != nil {
		return err
	}
	switch p.Kind {
	case zab.KindDiff:
		return nil
	case zab.KindTrunc: // the leader has none of the later proposals
		v.last = p.Zxid
		return v.e.Propose((&tree.Command{Kind: tree.KindPropose, Offset: uint64(p.Zxid)}).Append(nil), nil)
	case zab.KindSnap:
		if s, _ := v.f.state(); s.Change != 0 {
			return errInDoubt
		}
		v.last = p.Zxid
		discard := tree.NodeSink(func(*tree.Foreign) {}) // our leader's link loads it
		return errors.Join(zkdata.ReadState(r.Reader, discard), zab.EndOfState(r.Reader))
	}
	return zab.Unexpected(&p, "a sync packet (DIFF, TRUNC or SNAP)")
}

// receive handles a packet that comes after the handshake.
func (v *voter) receive(p *zab.Packet) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch p.Kind {
	case zab.KindProposal:
		v.proposed(p.Zxid, p.Data)
	case zab.KindCommit: // during the sync, one follows each proposal that is already committed
		if n := len(v.uncommitted) - 1; !v.upToDate && n >= 0 && v.uncommitted[n] == p.Zxid {
			if v.uncommitted = v.uncommitted[:n]; v.lastIsReconfig {
				v.reconfigZxid = p.Zxid
			}
		}
	case zab.KindNewLeader: // it is acknowledged once everything before it is logged
		v.epoch, v.config = p.Zxid>>32, string(p.Data)
		v.pending = append(v.pending, pendingAck{zxid: v.last, ack: p.Zxid})
		v.e.Notify(v.signal)
	case zab.KindUpToDate:
		if v.epoch == 0 || v.upToDate {
			return zab.Unexpected(p, "a transaction")
		}
		v.beginVoting()
	case zab.KindActivate:
		if len(p.Data) < 8 {
			return zab.Unexpected(p, "the next leader")
		}
		v.activated(p.Zxid)
	case zab.KindPing:
		v.timeout, v.pingedAt = readTimeoutAt(v.pingedAt, v.e.Now(), v.timeout), v.e.Now()
		if v.upToDate { // the leader drops a connection whose first packet after the sync is not the ACK of NEWLEADER
			v.queue(&zab.Packet{Kind: zab.KindPing, Zxid: p.Zxid, Data: []byte{}}) // null would be an error
		}
	case zab.KindSync, zab.KindRevalidate:
	default:
		return fmt.Errorf("zab: the leader sent a packet of kind %d to a voter", p.Kind)
	}
	return nil
}

// send writes buffered packets, and gets pending proposals logged and acknowledged, until the link ends.
func (v *voter) send() {
	for {
		s, zxid := v.f.state()
		if !s.Joining {
			return
		}
		v.mu.Lock()
		for len(v.pending) > 0 && max(zxid, s.Proposed) >= v.pending[0].zxid {
			if ack := v.pending[0].ack; ack != 0 {
				v.queue(&zab.Packet{Kind: zab.KindAck, Zxid: ack})
			}
			v.pending = v.pending[1:]
		}
		wait, propose := idle, []byte(nil)
		if len(v.pending) > 0 {
			wait = logPoll
			if t := &v.pending[0]; t.command != nil && !v.e.Now().Before(t.at) && !t.leavesGap(s, zxid) {
				propose, t.at = t.command, v.e.Now().Add(proposeAgain)
			}
		}
		b, closed := v.out, v.closed
		v.out = nil
		v.mu.Unlock()
		if closed {
			return
		}
		if len(b) > 0 {
			if _, err := v.nc.Write(b); err != nil {
				return
			}
		}
		if propose != nil && v.e.Propose(propose, func(zk.Code, error) { v.e.Notify(v.signal) }) != nil ||
			!v.e.Wait(v.signal, wait) {
			return
		}
	}
}

// queue gives a packet to the sender. The caller holds mu.
func (v *voter) queue(p *zab.Packet) {
	v.out = p.Append(v.out)
	v.e.Notify(v.signal)
}

// proposed has the sender acknowledge a proposal once it is logged.
func (v *voter) proposed(zxid int64, data []byte) {
	c := pendingAck{zxid: zxid, after: v.last, ack: zxid, at: v.e.Now().Add(linkGrace)}
	change := false
	if err := v.dec.Decode(&v.txn, data); err == nil {
		change = v.txn.HandsOver(v.lines)
		v.sawReconfig = v.sawReconfig || change
		if v.sawReconfig || !v.upToDate { // the leader may need our ACK to commit it
			one := tree.Command{Kind: tree.KindImport, Txn: &v.txn}
			c.command = (&tree.Command{Kind: tree.KindPropose, Offset: uint64(v.last), Data: one.Append(nil)}).Append(nil)
		}
	}
	if v.sawReconfig {
		c.at = v.e.Now()
	}
	if !v.upToDate {
		c.ack = 0 // the ACK of NEWLEADER covers it
		v.uncommitted = append(v.uncommitted, zxid)
		v.lastIsReconfig = change
	}
	v.last = zxid
	v.pending = append(v.pending, c)
	v.e.Notify(v.signal)
}

// beginVoting handles UPTODATE: a quorum has acknowledged NEWLEADER, and agreed to the members in it.
func (v *voter) beginVoting() {
	v.queue(&zab.Packet{Kind: zab.KindAck, Zxid: v.epoch << 32})
	v.upToDate = true
	v.f.updateStatus(func(a *Status) { a.Votes = true })
	v.f.o.Log.Info("this server now votes in the ZooKeeper ensemble", "leader", v.nc.RemoteAddr())
	for _, zxid := range v.uncommitted { // the leader needs an ACK for each
		v.pending = append(v.pending, pendingAck{zxid: zxid, ack: zxid})
	}
	// The leader has found the reconfig in its log, and a quorum has accepted its history. A leader that was restarted
	// with its original zoo.cfg commits the transaction, too, but keeps its members.
	if now, _ := member.ParseConfig(v.config); v.reconfigZxid != 0 && v.lines.ReplacedBy(now) {
		v.activated(v.reconfigZxid)
	}
}

// activated records that the reconfig is committed.
func (v *voter) activated(zxid int64) {
	v.f.handover.Store(v.epoch)
	for i := range v.pending { // the old voters have these, too: log them so that the histories match
		if c := v.pending[i].command; c != nil {
			_ = v.e.Propose(c, nil) // a closed server notices by itself
		}
	}
	_ = v.e.Propose((&tree.Command{Kind: tree.KindElect, Offset: uint64(zxid)}).Append(nil), nil) // a closed server notices by itself
}

// Committed takes the configuration that a ZooKeeper server reports. If it has the new members, the reconfig was
// committed, and that is recorded.
func (f *Follower) Committed(config string) error {
	s, _ := f.state()
	if s.Change == 0 {
		return nil
	}
	old, _ := member.ParseConfig(s.Source)
	now, _ := member.ParseConfig(config)
	if !old.ReplacedBy(now) {
		return nil
	}
	if err := f.e.Propose((&tree.Command{Kind: tree.KindElect, Offset: uint64(s.Change)}).Append(nil), nil); err != nil {
		return fmt.Errorf("ZooKeeper's membership has changed: %w", err)
	}
	return nil
}

const (
	// logPoll is how often a voter checks whether the Raft log has a pending proposal.
	logPoll = 2 * time.Millisecond
	// linkGrace is how long a voter waits for our leader's link to log a proposal before it does so itself.
	linkGrace = 100 * time.Millisecond
	// proposeAgain is how long a voter waits before it proposes a transaction again that the log was not ready for.
	proposeAgain = 5 * time.Millisecond
)

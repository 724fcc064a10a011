package follow

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/zab"
	"gopherwood/internal/migration/zkdata"
	"gopherwood/internal/planted"
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// While this ensemble joins (internal/state/tree/join.go), each of its servers is a follower of ZooKeeper's leader, too, whose word does
// not count yet. It says that it has a transaction when the ensemble's log has it: by the link of the one that leads, or by
// KindPropose if it is the change of members, or may never be committed without this side.

// voter is one such connection.
type voter struct {
	f  *Follower
	e  Ensemble
	nc net.Conn

	lines member.Lines // ZooKeeper's voters before the change
	bell  *Bell        // of the sender

	// owned by the reader
	dec      zkdata.TxnDecoder
	txn      tree.Txn
	last     int64         // the last transaction that this side was told of
	epoch    int64         // of the leader
	pingedAt time.Time     // when the last ping came
	patience time.Duration // how long nothing may come
	steady   bool          // what comes is new
	changes  bool          // the change of members has come, so that what is behind it may never be committed without this side
	open     []int64       // transactions that came before that and are not committed
	isChange bool          // the last of them is the change of members
	change   int64         // the change of members among those that came before that and are; 0: none

	mu sync.Mutex
	// guarded by mu
	v      *zab.Voter
	out    []byte
	todo   []claimed
	closed bool
}

// claimed is what this side has to have before it says so.
type claimed struct {
	zxid    int64
	ack     int64  // what it says then; 0: nothing
	command []byte // that brings it about, if nothing else does by at
	at      time.Time
}

// errDoubt ends a link that can't end the doubt.
var errDoubt = errors.New("ZooKeeper's leader offers a full snapshot, which does not show whether its membership changed; waiting for a leader that sends transactions. If none does, start its servers with -Dzookeeper.snapshotSizeFactor=100")

// Vote takes this server's part in deciding at ZooKeeper while it is asked for, until the server is closed.
func (f *Follower) Vote() {
	for f.e.Wait(f.ballots, idle) {
		s, last := f.joins()
		if !s.Joining {
			continue
		}
		lines, _ := member.ParseConfig(s.Source) // it was written here
		for _, id := range lines.IDs() {
			if lines[id].Observer {
				continue
			}
			nc, err := f.o.Dial(lines[id].PeerAddr())
			if err != nil {
				continue // only the leader has its port open
			}
			v := &voter{f: f, e: f.e, nc: nc, lines: lines, bell: NewBell(), last: last, patience: silence}
			err = v.run(zab.Options{SID: int64(Number(f.o.Number, lines)), Zxid: v.last, Epoch: s.Epoch})
			f.note(func(a *Account) { a.Votes = false })
			f.o.Log.Info("this server no longer votes in the ZooKeeper ensemble", "leader", lines[id].PeerAddr(), "error", err)
			break
		}
	}
}

// joins is where the state is.
func (f *Follower) joins() (s tree.Following, zxid int64) {
	f.e.Read(func(t *tree.Tree) {
		s, _ = t.Following()
		zxid = t.LastZxid()
	})
	return s, zxid
}

func (v *voter) run(o zab.Options) error {
	v.mu.Lock()
	v.v = zab.JoinToVote(o, v)
	v.mu.Unlock()
	over := NewBell()
	v.e.Go(func() {
		v.send()
		_ = v.nc.Close() // the reader says what was wrong
		v.e.Ring(over)
	})
	err := v.read()
	v.mu.Lock()
	v.closed = true
	v.mu.Unlock()
	_ = v.nc.Close() // err says what was wrong
	v.e.Ring(v.bell)
	v.e.Wait(over, joinTimeout)
	return err
}

func (v *voter) read() error {
	r := zab.NewReader(v.nc)
	for {
		if err := v.nc.SetReadDeadline(v.e.Now().Add(v.patience)); err != nil {
			return err
		}
		var p zab.Packet
		if err := r.Read(&p); err != nil {
			return err
		}
		if p.Kind == zab.KindPing {
			v.patience, v.pingedAt = patienceAt(v.pingedAt, v.e.Now(), v.patience), v.e.Now()
		}
		v.mu.Lock()
		err := v.v.Receive(&p)
		loads := v.v.Loads()
		v.mu.Unlock()
		if err != nil {
			return err
		}
		if !loads {
			continue
		}
		if s, _ := v.f.joins(); s.Change != 0 {
			return errDoubt
		}
		if err := errors.Join(zkdata.ReadState(r.Reader, nowhere{}), zab.EndOfState(r.Reader)); err != nil { // the leader's link has it
			return err
		}
		v.mu.Lock()
		v.last = p.Zxid
		v.v.Loaded()
		v.mu.Unlock()
	}
}

// nowhere is where a state goes that nobody needs.
type nowhere struct{}

// Session implements tree.ForeignSink.
func (nowhere) Session(int64, int32) error { return nil }

// Node implements tree.ForeignSink.
func (nowhere) Node(*tree.Foreign) error { return nil }

// send sends what there is, and sees to it that what has to be here is, until the link ends.
func (v *voter) send() {
	for {
		s, zxid := v.f.joins()
		if !s.Joining {
			return
		}
		v.mu.Lock()
		for len(v.todo) > 0 && (max(zxid, s.Proposed) >= v.todo[0].zxid || planted.AckedBeforeLogged.On()) {
			if ack := v.todo[0].ack; ack != 0 {
				v.v.Ack(ack)
			}
			v.todo = v.todo[1:]
		}
		wait, propose := idle, []byte(nil)
		if len(v.todo) > 0 {
			wait = havePoll
			if t := &v.todo[0]; t.command != nil && !v.e.Now().Before(t.at) {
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
		if propose != nil && v.e.Propose(propose, func(zk.Code, error) { v.e.Ring(v.bell) }) != nil {
			return
		}
		if !v.e.Wait(v.bell, wait) {
			return
		}
	}
}

// Send implements zab.Ballot.
func (v *voter) Send(p *zab.Packet) {
	v.out = p.Append(v.out)
	v.e.Ring(v.bell)
}

// Proposed implements zab.Ballot.
func (v *voter) Proposed(zxid int64, data []byte) {
	c := claimed{zxid: zxid, ack: zxid, at: v.e.Now().Add(ownLink)}
	change := false
	if err := v.dec.Decode(&v.txn, data); err == nil {
		change = v.txn.HandsOver(v.lines)
		v.changes = v.changes || change
		if v.changes || !v.steady { // the leader may need this side to commit it
			one := tree.Command{Kind: tree.KindImport, Txn: &v.txn}
			c.command = (&tree.Command{Kind: tree.KindPropose, Offset: uint64(v.last), Data: one.Append(nil)}).Append(nil)
		}
	}
	if v.changes {
		c.at = v.e.Now()
	}
	if !v.steady {
		c.ack = 0 // the answer to NEWLEADER says it
		v.open = append(v.open, zxid)
		v.isChange = change
	}
	v.last = zxid
	v.todo = append(v.todo, c)
	v.e.Ring(v.bell)
}

// Committed implements zab.Ballot.
func (v *voter) Committed(zxid int64) {
	if !v.steady && len(v.open) > 0 && v.open[len(v.open)-1] == zxid {
		if v.open = v.open[:len(v.open)-1]; v.isChange {
			v.change = zxid
		}
	}
}

// Forget implements zab.Ballot.
func (v *voter) Forget(zxid int64) {
	v.last = zxid
	_ = v.e.Propose((&tree.Command{Kind: tree.KindPropose, Offset: uint64(zxid)}).Append(nil), nil) // a closed server notices by itself
}

// NewLeader implements zab.Ballot.
func (v *voter) NewLeader(zxid int64) {
	v.epoch = zxid >> 32
	v.todo = append(v.todo, claimed{zxid: v.last, ack: zxid})
	v.e.Ring(v.bell)
}

// UpToDate implements zab.Ballot.
func (v *voter) UpToDate(config string) {
	v.steady = true
	v.f.note(func(a *Account) { a.Votes = true })
	v.f.o.Log.Info("this server now votes in the ZooKeeper ensemble", "leader", v.nc.RemoteAddr())
	for _, zxid := range v.open { // the leader counts those one by one
		v.todo = append(v.todo, claimed{zxid: zxid, ack: zxid})
	}
	// A leader has found the change, and a majority has agreed to all that it has. One that was restarted with its original
	// zoo.cfg commits the transaction, too, but keeps its members.
	if now, _ := member.ParseConfig(config); v.change != 0 && v.lines.ReplacedBy(now) {
		v.Activated(v.change)
	}
}

// Activated implements zab.Ballot.
func (v *voter) Activated(zxid int64) {
	v.f.note(func(a *Account) { a.Handover = v.epoch })
	for i := range v.todo { // its old voters have that, too, and with it they lack nothing
		if c := v.todo[i].command; c != nil {
			_ = v.e.Propose(c, nil) // a closed server notices by itself
		}
	}
	_ = v.e.Propose((&tree.Command{Kind: tree.KindElect, Offset: uint64(zxid)}).Append(nil), nil) // a closed server notices by itself
}

var _ zab.Ballot = (*voter)(nil)

// Committed says that the members that somebody has at ZooKeeper are the new ones: so the change was committed.
func (f *Follower) Committed(config string) error {
	s, _ := f.joins()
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
	// havePoll is how often a voter looks whether the log has what it is asked for.
	havePoll = 2 * time.Millisecond
	// ownLink is how long what the leader's link will bring is waited for, before a voter brings it itself.
	ownLink = 100 * time.Millisecond
	// proposeAgain is how long a voter waits before it proposes a transaction again that the log was not ready for.
	proposeAgain = 5 * time.Millisecond
)

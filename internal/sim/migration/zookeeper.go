package migration

import (
	"encoding/binary"
	"fmt"
	"slices"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// zooKeeper is the ensemble that has the say at first.
type zooKeeper struct {
	w       *world
	servers []*zkServer
	tickUs  int64
	diskUs  int64 // that a write to its disks takes
	digests bool  // it is a 3.6 or later
	strange int   // after so many transactions there is one that nobody else knows; 0: never
	early   bool  // it is a 3.4: NEWLEADER comes before what its state shows too early

	leader   *zkServer // nil: none
	term     int       // of leaders: what an earlier one had under way means nothing
	epoch    int64
	prepared *tree.Tree // with everything that is proposed
	im       *tree.Importer
	sessions map[int64]any // and whose they are: a handler, a client's own server, or nil
	turnAt   int64         // when the request that was submitted last has its turn
	syncs    []pendingSync
	handlers []*handler

	acked map[string]bool // what its own clients were told is done
	next  int             // of their writes

	handover
}

// zkServer is one of its servers. What is in its log survives it.
type zkServer struct {
	id        uint64
	up        bool
	log       []*zkTxn
	committed int // of the log: what a leader has told
	ackAt     int64
	activated bool // it knows that its ensemble has handed over, and so votes for nobody
}

// zkTxn is a transaction, with the servers that have it.
type zkTxn struct {
	tree.Txn
	raw  []byte
	acks map[uint64]bool
	ours map[int64]bool // which of our servers have said that they have it
	tell func()         // the client, once it is committed
}

// pendingSync is answered when a transaction is committed.
type pendingSync struct {
	zxid int64
	to   *handler
}

func newZooKeeper(w *world) *zooKeeper {
	z := &zooKeeper{w: w, tickUs: 2e6, digests: w.IntN(2) == 0, acked: map[string]bool{}}
	z.diskUs = []int64{1000, 1000, 20_000}[w.IntN(3)]
	if w.IntN(4) == 0 {
		z.strange = 1 + w.IntN(1000)
	}
	z.early = !z.digests && w.IntN(2) == 0
	for i := range []int{3, 3, 5, 1}[w.IntN(4)] {
		z.servers = append(z.servers, &zkServer{id: uint64(i + 1), up: true})
	}
	z.elect()
	return z
}

func (z *zooKeeper) alive() (n int) {
	for _, s := range z.servers {
		if s.up && !s.activated {
			n++
		}
	}
	return n
}

func (z *zooKeeper) hasMajority() bool { return 2*z.alive() > len(z.servers) }

// elect makes the server with the longest log the leader: what is in it is committed by that.
func (z *zooKeeper) elect() {
	if z.leader != nil || !z.hasMajority() {
		return
	}
	var best *zkServer
	for _, s := range z.servers {
		if s.up && !s.activated && (best == nil || lastZxid(s.log) > lastZxid(best.log)) {
			best = s
		}
	}
	if hasChange(best.log) && !z.agreed() { // it takes a majority of ours, too
		z.w.after(z.w.soon(300_000), z.elect)
		return
	}
	z.leader, z.epoch = best, z.epoch+1
	z.term++
	z.sessions, z.syncs, z.turnAt = map[int64]any{}, nil, z.w.nowUs
	z.prepared, z.im = empty()
	for _, x := range best.log {
		apply(z.im, &x.Txn)
		switch x.Type {
		case zk.OpCreateSession:
			z.sessions[x.Session] = nil
		case zk.OpCloseSession:
			delete(z.sessions, x.Session)
		}
	}
	for _, s := range z.servers {
		if s.up {
			s.log = slices.Clone(best.log)
		}
		s.ackAt = 0
	}
	best.committed = len(best.log)
	if z.establishes = hasChange(best.log); z.establishes {
		best.committed = 0
		for best.committed < len(best.log) && best.log[best.committed].Zxid <= z.wasCommitted {
			best.committed++
		}
	}
	z.w.say("ZooKeeper's server %d leads epoch %d, with %d transactions", best.id, z.epoch, len(best.log))
	z.watchMajority(z.term)
	z.ping(z.term)
}

// empty is a ZooKeeper's tree before its first transaction.
func empty() (*tree.Tree, *tree.Importer) {
	t := tree.New(tree.Options{})
	im := t.Import(0)
	for _, path := range []string{"/zookeeper", "/zookeeper/quota"} {
		if err := im.Node(&tree.Foreign{Path: path, Data: []byte{}, ACL: zk.OpenACL()}); err != nil {
			panic(err)
		}
	}
	return t, im
}

// apply brings a tree up to date.
func apply(im *tree.Importer, x *tree.Txn) {
	once := *x
	once.HasDigest = false
	if err := im.Apply(&once); err != nil {
		panic(err)
	}
}

// fromLog is the tree after all transactions of a log.
func fromLog(log []*zkTxn) *tree.Importer {
	_, im := empty()
	for _, x := range log {
		apply(im, &x.Txn)
	}
	return im
}

func lastZxid(log []*zkTxn) int64 {
	if len(log) == 0 {
		return 0
	}
	return log[len(log)-1].Zxid
}

// watchMajority has the leader give up within a tick after it has lost its majority.
func (z *zooKeeper) watchMajority(term int) {
	z.w.after(z.w.Int64N(z.tickUs)+1, func() {
		switch {
		case z.term != term || z.leader == nil:
		case !z.hasMajority():
			z.w.say("ZooKeeper's leader %d has no majority and gives up", z.leader.id)
			z.depose(false)
		default:
			z.watchMajority(term)
		}
	})
}

func (z *zooKeeper) ping(term int) {
	z.w.after(z.tickUs/2, func() {
		if z.term != term || z.leader == nil {
			return
		}
		for _, h := range slices.Clone(z.handlers) {
			h.ping(lastZxid(z.leader.log))
		}
		z.ping(term)
	})
}

// depose ends a leader's time.
func (z *zooKeeper) depose(killed bool) {
	z.leader = nil
	z.term++
	for _, h := range z.handlers {
		h.line.hangUp(killed)
	}
	z.handlers = nil
	z.w.after(z.w.soon(300_000), z.elect)
}

// kill ends a server's process.
func (z *zooKeeper) kill(s *zkServer) {
	if !s.up {
		return
	}
	z.w.say("ZooKeeper's server %d is killed", s.id)
	if s.up = false; s == z.leader {
		z.depose(true)
	}
}

func (z *zooKeeper) start(s *zkServer) {
	if s.up {
		return
	}
	z.w.say("ZooKeeper's server %d is started", s.id)
	s.up = true
	if l := z.leader; l != nil && !s.activated && !z.establishes {
		s.log = slices.Clone(l.log)
		for _, x := range s.log {
			x.acks[s.id] = true
		}
		z.commit()
		return
	}
	z.w.after(z.w.soon(300_000), z.elect)
}

// request is what a client wants, on its way to its turn.
type request struct {
	session int64
	cxid    int32
	op      zk.OpCode
	body    func(x *tree.Txn) zk.Code // what it does, or why not
	owner   any
	tell    func()
}

// submit gives a request its turn, behind those before it.
func (z *zooKeeper) submit(r request) {
	term := z.term
	z.turnAt = max(z.turnAt, z.w.nowUs+z.w.soon(200))
	z.w.after(z.turnAt-z.w.nowUs, func() {
		if z.term == term && z.leader != nil {
			z.prepare(&r)
		}
	})
}

// prepare makes a transaction of a request (PrepRequestProcessor).
func (z *zooKeeper) prepare(r *request) {
	x := &zkTxn{acks: map[uint64]bool{}, ours: map[int64]bool{}, tell: r.tell}
	last := lastZxid(z.leader.log)
	x.Session, x.Cxid, x.Zxid, x.TimeMs, x.Type = r.session, r.cxid, last+1, z.w.nowUs/1000, r.op
	if last>>32 < z.epoch {
		x.Zxid = z.epoch<<32 + 1
	}
	code := zk.OK
	owner, known := z.sessions[r.session]
	switch {
	case r.op == zk.OpCreateSession:
		z.sessions[r.session] = r.owner
		x.Timeout = 10_000
	case r.op == zk.OpCloseSession:
		delete(z.sessions, r.session)
		x.Closed = []string{}
	case r.op == zk.OpReconfig:
		code = r.body(&x.Txn)
	case !known:
		code = zk.ErrSessionExpired
	case owner != nil && owner != r.owner:
		code = zk.ErrSessionMoved
	default:
		z.sessions[r.session] = r.owner
		code = r.body(&x.Txn)
	}
	if code != zk.OK {
		x.Type, x.Err, x.Ops = zk.OpError, code, nil
	}
	apply(z.im, &x.Txn)
	x.HasDigest, x.Digest = z.digests, z.im.Sum()
	x.raw = zkdata.AppendTxn(nil, &x.Txn)
	if len(z.leader.log) == z.strange-1 {
		binary.BigEndian.PutUint32(x.raw[typeAt:], 999)
	}
	z.leader.log = append(z.leader.log, x)
	for _, h := range z.handlers {
		h.propose(x)
	}
	for _, s := range z.servers {
		z.propose(s, x)
	}
}

// typeAt is where a transaction has its type: behind session, cxid, zxid and time.
const typeAt = 8 + 4 + 8 + 8

// propose has a server write a transaction, and tell the leader.
func (z *zooKeeper) propose(s *zkServer, x *zkTxn) {
	if !s.up {
		return
	}
	term := z.term
	s.ackAt = max(s.ackAt, z.w.nowUs+z.w.soon(z.diskUs))
	z.w.after(s.ackAt-z.w.nowUs, func() {
		if z.term != term || !s.up {
			return
		}
		if s != z.leader && lastZxid(s.log) < x.Zxid {
			s.log = append(s.log, x)
		}
		z.w.after(z.w.soon(300), func() { // the acknowledgement may arrive after its sender's end
			if z.term == term && z.leader != nil {
				x.acks[s.id] = true
				z.commit()
			}
		})
	})
}

// commit tells of what a majority has.
func (z *zooKeeper) commit() {
	l := z.leader
	for ; l.committed < len(l.log) && !z.establishes && !z.over; l.committed++ {
		x := l.log[l.committed]
		if 2*len(x.acks) <= len(z.servers) || hasChange(l.log[:l.committed+1]) && len(x.ours) < 2 {
			return
		}
		z.wasCommitted = x.Zxid
		if x.Type == zk.OpReconfig {
			z.handsOver(x)
		}
		for _, h := range z.handlers {
			h.inform(x)
		}
		if x.tell != nil {
			x.tell()
		}
		z.syncs = slices.DeleteFunc(z.syncs, func(p pendingSync) bool {
			if p.zxid <= x.Zxid {
				p.to.synced()
				return true
			}
			return false
		})
	}
}

// write is a write of one of ZooKeeper's own clients.
func (z *zooKeeper) write() {
	if z.leader == nil {
		return
	}
	const session = 0x0100_0000_0000_0001
	if _, ok := z.sessions[session]; !ok {
		z.submit(request{session: session, op: zk.OpCreateSession, owner: "a client"})
	}
	z.next++
	name := fmt.Sprintf("theirs %d", z.next)
	body := func(x *tree.Txn) zk.Code { return z.sequential(x, name) }
	z.submit(request{session: session, cxid: int32(z.next), op: zk.OpCreate, owner: "a client", body: body, tell: func() { z.acked[name] = true }})
}

// sequential makes a new node with data: who does it twice has two.
func (z *zooKeeper) sequential(x *tree.Txn, data string) zk.Code {
	stat, _ := z.prepared.Exists(zk.Root, nil)
	cversion := (stat.Cversion + stat.NumChildren) / 2 // what is stored
	x.Ops = []tree.TxnOp{{Type: x.Type, Path: fmt.Sprintf("/n%010d", cversion), Data: []byte(data), ACL: zk.OpenACL(), ParentCversion: cversion + 1}}
	return zk.OK
}

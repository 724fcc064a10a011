package follow

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// link is one connection to ZooKeeper's leader.
type link struct {
	f      *Follower
	e      Ensemble
	nc     net.Conn
	term   uint64 // in which this server leads
	line   member.Line
	lines  member.Lines // of ZooKeeper's servers, as far as they are known
	signal Signal       // wakes the sender
	from   position     // the state when the link began

	switching Signal // wakes a cutover

	// owned by the reader
	learner *zab.Learner
	joined  bool     // the peer has answered as the leader
	loading *loading // the snapshot being received; nil after a DIFF
	dec     zkdata.TxnDecoder
	txn     tree.Txn

	uncommitted [][]byte      // transactions from a leader that may lack a quorum, which may never be committed
	exact       bool          // the leader has a quorum (UPTODATE)
	follows     bool          // the state is complete, and further transactions are new
	timeout     time.Duration // for reads
	pingedAt    time.Time     // when the last ping arrived

	queue jobQueue  // jobs for the Raft log
	fwd   forwarder // owned by the sender, except where noted

	mu sync.Mutex
	// guarded by mu
	out          []byte
	zxid         int64     // of the last transaction received
	receivedAt   time.Time // when it was received
	failed       error
	closed       bool
	endedAt      time.Time // once it is closed
	closedByPeer bool      // the leader closed the connection
}

func newLink(f *Follower, nc net.Conn, term uint64, s position, line member.Line, lines member.Lines) *link {
	l := &link{f: f, e: f.e, nc: nc, term: term, line: line, lines: lines, from: s, signal: NewSignal(), switching: NewSignal(), timeout: joinTimeout, queue: jobQueue{todo: NewSignal(), room: NewSignal()}}
	l.learner = zab.Join(zab.Options{SID: int64(Number(f.o.Number, lines)), Zxid: s.zxid, Epoch: s.follows.Epoch}, l)
	return l
}

// Number maps one of our server IDs to the ID that it uses in ZooKeeper: unused there, and distinct for each of our
// servers. It is also the top byte of our clients' session IDs.
func Number(ours uint64, theirs member.Lines) uint64 {
	free := uint64(maxSID)
	for n := ours % (maxSID / 2); ; free-- {
		if _, taken := theirs[free]; taken {
			continue
		}
		if n == 0 {
			return free
		}
		n--
	}
}

// maxSID is the highest server ID whose session IDs are not mistaken for TTLs.
const maxSID = 254

// run reads until the link ends.
func (l *link) run() error {
	l.e.Go(l.send)
	l.e.Go(l.runQueue)
	err := l.read()
	l.mu.Lock()
	l.closed, l.endedAt = true, l.e.Now()
	failed := l.failed
	l.closedByPeer = errors.Is(err, io.EOF) // a reset may have discarded received data
	l.mu.Unlock()
	l.f.link.Store(nil)
	l.queue.close(l.e)
	l.e.Notify(l.signal)
	_ = l.nc.Close() // failed or err has the cause
	return errors.Join(failed, err)
}

func (l *link) read() error {
	r := zab.NewReader((*deadlineReader)(l))
	for {
		var p zab.Packet
		if err := r.Read(&p); err != nil {
			return err
		}
		if l.isDeposed() {
			return nil
		}
		if err := l.learner.Receive(&p); err != nil {
			return err
		}
		if !l.joined {
			l.joined, l.timeout = true, joinTimeout
			l.f.link.Store(l)
			l.f.updateStatus(func(a *Status) { a.Leader, a.Links = l.line.PeerAddr(), a.Links+1 })
		}
		if l.learner.Loads() {
			if err := l.load(r, p.Zxid); err != nil {
				return err
			}
			l.learner.Loaded()
		}
	}
}

// deadlineReader reads from a link with a timeout, because a dead host sends nothing.
type deadlineReader link

// Read implements io.Reader.
func (l *deadlineReader) Read(b []byte) (int, error) {
	if err := l.nc.SetReadDeadline(l.e.Now().Add(l.timeout)); err != nil {
		return 0, err
	}
	return l.nc.Read(b)
}

// Send implements zab.Host.
func (l *link) Send(p *zab.Packet) {
	l.mu.Lock()
	l.out = p.Append(l.out)
	l.mu.Unlock()
	l.e.Notify(l.signal)
}

// send writes buffered packets and forwards requests until the link ends.
func (l *link) send() {
	var b []byte
	for {
		l.mu.Lock()
		b, l.out = l.out, b[:0]
		closed := l.closed
		l.mu.Unlock()
		if closed {
			return
		}
		if len(b) > 0 {
			if _, err := l.nc.Write(b); err != nil {
				return // the reader drains what was received, and then reports the error
			}
		}
		more, wait := l.forwardPending(), idle
		if len(l.fwd.waiting) > 0 {
			wait = claimPoll
		}
		if !more && !l.e.Wait(l.signal, wait) {
			l.fail(nil)
			return
		}
	}
}

// backlog returns the number of bytes waiting to be sent.
func (l *link) backlog() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.out)
}

// fail ends the link from the sender.
func (l *link) fail(err error) {
	l.mu.Lock()
	if !l.closed {
		l.failed = err
	}
	l.mu.Unlock()
	_ = l.nc.Close() // the reader reports the error
}

// Txn implements zab.Host.
func (l *link) Txn(zxid int64, data []byte) error {
	if err := l.dec.Decode(&l.txn, data); err != nil {
		return err
	}
	l.mu.Lock()
	l.zxid, l.receivedAt = zxid, l.e.Now()
	l.mu.Unlock()
	l.f.updateStatus(func(a *Status) {
		a.HeardAt, a.Txns = l.e.Now(), a.Txns+1
		if l.txn.HasDigest {
			a.Digests++
		}
	})
	if l.loading != nil {
		return l.loading.apply(&l.txn)
	}
	c := &tree.Command{Kind: tree.KindImport, Txn: &l.txn}
	if !l.exact {
		l.uncommitted = append(l.uncommitted, c.Append(nil))
		return nil
	}
	err := l.proposeAsync(c.Append(nil)) // including the reconfig that makes this ensemble the source of truth
	if err == nil && l.txn.Type == zk.OpReconfig && l.follows {
		err = errMembers // the voters are recorded when a link begins
	}
	return err
}

// errMembers ends a link so that the next one records the new membership.
var errMembers = errors.New("ZooKeeper's membership has changed")

// Exact implements zab.Host. Transactions from here on are new.
func (l *link) Exact(config string) error {
	if l.loading != nil { // here, and not only in stage, so that the link does not count as following
		if err := l.checkSnapshot(); err != nil {
			return err
		}
	}
	l.fwd.legacy.Store(config == "") // up to 3.4
	source := sourceOf(config, l.lines, member.ParseContacts(l.from.follows.Source))
	if isHandedOver(l.from.follows.Source, config, l.f.o.Number) { // a snapshot may come from a leader that has committed the reconfig
		source = l.from.follows.Source
	}
	l.lines = member.ParseContacts(source)
	l.exact = true
	for _, b := range l.uncommitted {
		if err := l.proposeAsync(withoutVoidHandover(b, config)); err != nil {
			return err
		}
	}
	l.uncommitted = nil
	c := tree.Command{Kind: tree.KindFollow, Term: l.term, Epoch: l.learner.Epoch(), Source: source}
	state := l.loading
	l.loading = nil
	return l.queue.add(l.e, 0, func() error {
		if state != nil {
			return l.stage(state, &c)
		}
		return l.proposeAndWait(c.Append(nil))
	})
}

// withoutVoidHandover returns a KindImport in which a handover that the leader does not know of is replaced by the
// leader's members. A ZooKeeper that is restarted with its original zoo.cfg commits a reconfig in its log like any
// other
// transaction, and goes on with the members of that file, which it also shows in /zookeeper/config.
func withoutVoidHandover(command []byte, config string) []byte {
	var c tree.Command
	if c.Decode(command) != nil || c.Txn.Type != zk.OpReconfig {
		return command
	}
	if lines, _ := member.ParseConfig(config); len(lines) == 0 || !c.Txn.HandsOver(lines) {
		return command
	}
	c.Txn.Ops[0].Data = []byte(config)
	return c.Append(nil)
}

// Follows implements zab.Host.
func (l *link) Follows() {
	l.follows, l.timeout = true, maxReadTimeout // until the ping interval is known
	l.f.updateStatus(func(a *Status) { a.Follows, a.Problem, a.Stale, a.HeardAt = true, "", "", l.e.Now() })
	l.f.o.Log.Info("following ZooKeeper", "leader", l.line.PeerAddr(), "epoch", l.learner.Epoch())
	_ = l.queue.add(l.e, 0, func() error { // after the job that begins the link
		l.fwd.started.Store(true)
		l.e.Notify(l.signal)
		return nil
	})
}

// readTimeoutAt returns the read timeout after a ping, given the time of the previous one. ZooKeeper's own servers
// likewise give up after syncLimit ticks.
func readTimeoutAt(last, now time.Time, before time.Duration) time.Duration {
	if last.IsZero() {
		return before
	}
	return min(max(missedPings*now.Sub(last), minReadTimeout), maxReadTimeout)
}

// Heard implements zab.Host.
func (l *link) Heard(proposed int64, add func(session int64, timeoutMs int32)) {
	now, next := l.e.Now(), time.Time{}
	if !l.pingedAt.IsZero() {
		next = now.Add(now.Sub(l.pingedAt))
	}
	l.timeout, l.pingedAt = readTimeoutAt(l.pingedAt, now, l.timeout), now
	l.f.updateStatus(func(a *Status) { a.HeardAt, a.NextPing, a.Proposed = now, next, proposed })
	for id, timeoutMs := range l.e.Heard() {
		add(id, timeoutMs)
	}
}

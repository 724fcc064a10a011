package server

import (
	"maps"
	"sync"
	"time"

	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// A client comes back to its session while the leader may have proposed the session's end a moment before, and that may
// still be in flight. No client may be told that it has a session, and lose it at once to one that gets its locks. So the
// leader first revalidates the session, which takes no write, and only then is the takeover proposed.
//
// A leader that follows ZooKeeper does not. Then the takeover that is answered is one that was
// proposed after the leader knew of another: such an end comes before it in the log. Mostly that takes two takeovers. One
// is enough if the client was at some server a moment ago and gave up waiting.

// returns is when sessions were last taken over, as far as that is recent.
type returns struct {
	recentNs int64 // constant: for how long the leader is sure to keep a session that was taken over, with much to spare

	mu   sync.Mutex
	atNs map[int64]int64 // by session: Nanos() when a takeover was applied here
	next int64           // when to look for old ones
}

// note notes a takeover, and forgets old ones now and then.
func (r *returns) note(id, nowNs int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if nowNs > r.next {
		r.next = nowNs + r.recentNs
		maps.DeleteFunc(r.atNs, func(_, at int64) bool { return nowNs-at > r.recentNs })
	}
	r.atNs[id] = nowNs
}

// isRecent says whether the session was taken over lately.
func (r *returns) isRecent(id, nowNs int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.atNs[id]
	return ok && nowNs-at <= r.recentNs
}

// reclaim makes sure that the leader knows of the client's return.
func (o *opening) reclaim(cmd *tree.Command) error {
	c, s := o.c, o.c.srv
	if !o.attach {
		return nil
	}
	var err error
	for try, again := 0, true; again && err == nil && try < revalidateTries; try++ {
		again, err = o.revalidate()
	}
	if err == nil {
		err = o.refuseIfSuperseded()
	}
	if err != nil || o.revalidated || s.returns.isRecent(cmd.Session, s.Nanos()) {
		return err
	}
	b := newBarrier(s)
	if err := s.rep.Propose(cmd.Append(nil), b); err != nil {
		return err
	}
	if err := c.awaitStep(b); err != nil {
		return err
	}
	return o.refuseIfSuperseded()
}

// refuseIfSuperseded ends a handshake that a later one of its session has overtaken on this server. Its takeover could
// bring the session back here after the client has left, and so let a stale write of the later connection through.
func (o *opening) refuseIfSuperseded() error {
	if later := o.c.srv.sessionConn(o.id); later != nil && later.helloNs > o.c.helloNs {
		return o.c.refuse(reasonQuiet)
	}
	return nil
}

// revalidate asks the leader, and then for a barrier, which arrives after the answer and proves that the leader has not been
// deposed. again says that the barrier may have waited for an election, so that the answer is missing or old.
//
// The barrier is needed in any case, because a proposal can't be withdrawn: one made without a quorum would commit when the
// partition heals, and take the session from the server that its client has found meanwhile.
func (o *opening) revalidate() (again bool, err error) {
	c, s := o.c, o.c.srv
	timeoutMs, known := o.lookUp()
	number, answer := s.outcomes.expect()
	defer s.outcomes.forget(number)
	changes := s.LeaderChanges.Load()
	o.askedNs = s.Nanos()
	if known && o.timeoutMs <= timeoutMs {
		s.rep.ToLeader(leadership.RevalidateMessage(number, o.id))
	}
	b := newBarrier(s)
	s.rep.ReadIndex(b)
	if err := c.awaitStep(b); err != nil {
		return false, err
	}
	took, changed := time.Duration(s.Nanos()-o.askedNs), s.LeaderChanges.Load() != changes
	o.revalidated = len(answer) > 0 && !changed
	return changed || !o.revalidated && took > impatience || took > ms(o.timeoutMs)/4, nil
}

func (o *opening) lookUp() (timeoutMs int32, known bool) {
	o.c.srv.Mu.RLock()
	defer o.c.srv.Mu.RUnlock()
	return o.c.srv.Tree.SessionTimeout(o.id, o.passwd)
}

// begin precedes the proposal. A connection that may be answered before that is applied is its session's from now on: if
// another one takes the session over after the answer, the client may have gone there, and none of the requests that it has
// sent here must be carried out.
func (o *opening) begin() {
	c := o.c
	c.mu.Lock()
	if c.opening, o.proposedNs = o, c.srv.Nanos(); o.revalidated {
		c.session = o.id
	}
	c.mu.Unlock()
	if o.revalidated {
		o.register()
		if _, known := o.lookUp(); !known { // a revalidation does not hold up a close
			c.kill(reasonEndedInResume)
		}
	}
}

// inspectLocked looks after an opening whose command is in flight. If that is slow to commit, it makes room for other
// handshakes, and answers a client whose session is revalidated: that client would give up after a part of its timeout, and
// find the next server as slow. The takeover then heads the connection's queue like a sync, so only pings overtake it.
//
// A revalidation holds for the session's timeout from when it was asked for, and a client trusts an answer for two thirds.
func (o *opening) inspectLocked(age time.Duration) {
	c, s := o.c, o.c.srv
	if age-time.Duration(o.proposedNs) <= impatience {
		return
	}
	if !o.left.Load() {
		s.Go(o.leave) // it locks the next connection
	}
	switch since, timeout := age-time.Duration(o.askedNs), ms(o.timeoutMs); {
	case !o.revalidated || c.dead:
	case since > timeout:
		c.killLocked(reasonTakeoverLate)
	case since <= timeout/3 && !s.contact.stall.exceeds(c.stallLimit, age):
		o.placeholder = s.newRequest(c, classSync, &wire.RequestHeader{Type: opTakeover}, o.proposedNs)
		c.pushLocked(o.placeholder)
		c.opening, c.timeoutMs = nil, o.timeoutMs
		c.movedNs.Store(0)
		o.beginLeaseLocked()
		o.acceptLocked()
		s.stats.Sent.Add(1)
		c.wakeLocked()
	}
}

const reasonTakeoverLate = "the takeover of its session timed out waiting for a quorum"
const reasonEndedInResume = "its session ended while it was being resumed"

// opTakeover marks the request that stands for a takeover in a queue. It has no reply.
const opTakeover = zk.OpCreateSession

func (r *request) isTakeover() bool { return r.op == opTakeover && r.class == classSync }

// releaseLocked lets the requests go on that a client has sent after an early answer. The loop calls it.
func (o *opening) releaseLocked(code zk.Code) {
	c := o.c
	switch {
	case code != 0:
		c.killLocked(reasonEndedInResume)
	case c.movedNs.Load() != 0:
		c.killLocked(reasonMoved)
	default:
		o.placeholder.ready = true
		c.drainLocked()
		c.srv.loop.touch(c)
	}
}

// leave gives up the opening's place among those in flight, once.
func (o *opening) leave() {
	if !o.left.Swap(true) {
		o.c.srv.openings.Leave()
	}
}

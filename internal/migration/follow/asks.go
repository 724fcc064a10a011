package follow

import (
	"fmt"
	"sync"

	"gopherwood/internal/migration/zab"
	"gopherwood/internal/planted"
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// asks is what a link passes on to ZooKeeper, and the answers that are no transactions.
type asks struct {
	// owned by the sender
	claims
	next    uint64 // the ask to be passed on next
	fresh   uint64 // the first ask that no older link can have passed on
	cmd     tree.Command
	open    bool // what older links have passed on is settled
	barrier bool // the sync that shows it is under way

	mu sync.Mutex
	// guarded by mu
	started     bool
	paused      bool // a switch is at its end: nothing can be done there any more, and the leader shall end the link in peace
	old         bool // the ensemble is one of 3.4, which ends the link for what it does not know
	settled     bool
	claimed     []int64       // sessions that ZooKeeper has confirmed
	certain     []int64       // of which this server still led after that
	revalidates []uint64      // asks that wait for the answer to a REVALIDATE, in order; 0: nobody does
	syncs       []uint64      // likewise for a sync; 0: the barrier; probes: a switch
	idle        chan struct{} // closed when the switch's is answered
}

// start lets the sender begin.
func (a *asks) start() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.started = true
}

func (a *asks) pause(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.paused = on
}

func (a *asks) setOld(old bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.old = old
}

func (a *asks) isOld() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.old
}

// settle says that nothing of older links can come any more.
func (a *asks) settle() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.settled = true
}

// passed is an ask with what has to be known of its session.
type passed struct {
	tree.Ask
	timeoutMs int32
}

// pass passes on what clients ask for. It says whether there may be more at once.
func (l *link) pass() (more bool) {
	a := &l.asks
	a.mu.Lock()
	started, settled, certain := a.started, a.settled, a.certain
	if started = started && !a.paused && l.backlog() <= maxOut; started {
		a.certain = nil
	}
	a.mu.Unlock()
	if !started {
		return false
	}
	var free []uint64
	var all []passed
	var f tree.Following
	var on bool
	l.e.Read(func(t *tree.Tree) {
		f, on = t.Following()
		add := func(ask tree.Ask) {
			s, _ := t.Session(ask.Session)
			all = append(all, passed{ask, s.TimeoutMs})
		}
		free = a.release(t, certain)
		for _, n := range free {
			t.Asks(n, func(ask tree.Ask) bool {
				if ask.N == n { // else it is answered
					add(ask)
				}
				return false
			})
		}
		t.Asks(a.next, func(ask tree.Ask) bool {
			add(ask)
			return len(all) < len(free)+asksAtOnce
		})
	})
	if !on {
		return false
	}
	if f.Term != l.term { // what is there may be another leader's to pass on
		l.fail(errDeposed)
		return false
	}
	if f.Wrong != 0 {
		l.fail(fmt.Errorf("digest mismatch with ZooKeeper after transaction 0x%x; resyncing from a full snapshot", f.Wrong))
		return false
	}
	if !a.open && planted.AskedTwice.On() {
		a.open = true
	}
	if !a.open {
		if !a.barrier {
			l.claimAll(all)
			return len(all) == asksAtOnce
		}
		if a.open = settled; !a.open {
			return false
		}
		a.fresh, a.next = a.next, 0 // from the first
		return true
	}
	for i := range all {
		if err := l.passOn(&all[i], f.Link); err != nil {
			l.fail(err)
			return false
		}
		a.next = max(a.next, all[i].N+1)
	}
	return len(all) > 0
}

// claimAll makes the sessions of asks the link's. When it has all of them it sends the sync behind which nothing of an older
// link's can become a transaction any more.
func (l *link) claimAll(all []passed) {
	a := &l.asks
	for i := range all {
		p := &all[i]
		if k := p.Kind; k != tree.KindCreateSession && k != tree.KindAttachSession && a.of(p.Session).open == 0 && p.timeoutMs != 0 { // those can be asked twice
			l.claim(p, 0)
		}
		a.next = all[i].N + 1
	}
	if len(all) < asksAtOnce {
		a.barrier = true
		l.sync(0, 0)
	}
}

// revalidate asks whether a session is alive. Answers come in the order of the questions.
func (l *link) revalidate(session int64, timeoutMs int32, ask uint64) {
	l.asks.mu.Lock()
	defer l.asks.mu.Unlock()
	l.asks.revalidates = append(l.asks.revalidates, ask)
	l.learner.Revalidate(session, timeoutMs)
}

// sync asks for everything that was proposed before.
func (l *link) sync(session int64, ask uint64) {
	l.asks.mu.Lock()
	defer l.asks.mu.Unlock()
	l.asks.syncs = append(l.asks.syncs, ask)
	l.learner.Sync(session)
}

// passOn sends one ask.
func (l *link) passOn(p *passed, number uint32) error {
	c := &l.asks.cmd
	if err := c.Decode(p.Command); err != nil {
		return err
	}
	own := l.asks.of(p.Session)
	switch {
	case c.Kind == tree.KindCreateSession:
		own.ours = p.N >= l.asks.fresh // else an older link may still create it, and have it
	case l.hold(p, own):
		return nil
	case c.Kind == tree.KindAttachSession:
		if c.Timeout > 0 {
			p.timeoutMs = c.Timeout
		}
		l.claim(p, p.N)
		return nil
	}
	own.last = p.N
	if c.Kind == tree.KindSync {
		l.sync(p.Session, p.N)
		return nil
	}
	if l.asks.isOld() && !forOld(c) {
		return l.propagate((&tree.Command{Kind: tree.KindAnswer, Offset: p.N, Code: zk.ErrUnimplemented}).Append(nil))
	}
	op, body, err := request(c)
	if err != nil {
		return err
	}
	l.learner.Forward(p.Session, tree.AskCxid(number, p.N), op, body, c.Auth)
	return nil
}

// probes stands in the place of an ask.
const probes = ^uint64(0)

// probe asks a question that is answered when nothing is under way at ZooKeeper, behind all that was. One switch does so at a
// time.
func (a *asks) probe(l *link) (idle chan struct{}) {
	idle = make(chan struct{})
	a.mu.Lock()
	a.idle = idle
	a.mu.Unlock()
	l.sync(0, probes)
	return idle
}

// Revalidated implements zab.Host.
func (l *link) Revalidated(session int64, alive bool) {
	code := zk.OK
	if !alive {
		code = zk.ErrSessionExpired
	}
	if _, ok := l.answer(&l.asks.revalidates, code); ok {
		l.claimed(session)
	}
}

// claimed notes that ZooKeeper knows a session as this link's. If this server still leads after that, whatever an older link
// has said came before.
func (l *link) claimed(session int64) {
	a := &l.asks
	a.mu.Lock()
	a.claimed = append(a.claimed, session)
	first := len(a.claimed) == 1
	a.mu.Unlock()
	if !first {
		return // one question will do for all
	}
	var those []int64
	l.ifLeads(func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		those, a.claimed = a.claimed, nil
	}, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.certain = append(a.certain, those...)
	})
}

// ifLeads has the log say whether this server still leads, behind all that has come before, and then calls do. If it does not
// the link ends. before is called when the question is asked.
func (l *link) ifLeads(before, do func()) {
	c := tree.Command{Kind: tree.KindAnswer, Term: l.term}
	question := c.Append(nil)
	_ = l.log.add(l.e, 0, func() error {
		before()
		return l.e.Propose(question, func(code zk.Code, err error) {
			if err != nil || code != zk.OK {
				l.fail(errDeposed)
				return
			}
			do()
			l.e.Ring(l.bell)
		})
	})
}

// Synced implements zab.Host.
func (l *link) Synced() {
	switch n, ok := l.answer(&l.asks.syncs, zk.OK); {
	case !ok:
	case n == 0:
		l.ifLeads(func() {}, l.asks.settle)
	case n == probes:
		l.asks.mu.Lock()
		if l.asks.idle != nil {
			close(l.asks.idle)
			l.asks.idle = nil // an older switch may have asked, too
		}
		l.asks.mu.Unlock()
		l.e.Ring(l.switching)
	}
}

// answer takes the oldest of a queue and tells the ensemble, if it is an ask.
func (l *link) answer(queue *[]uint64, code zk.Code) (ask uint64, ok bool) {
	a := &l.asks
	a.mu.Lock()
	if len(*queue) > 0 {
		ask, ok = (*queue)[0], true
		*queue = (*queue)[1:]
	}
	a.mu.Unlock()
	if ask != 0 && ask != probes {
		_ = l.propagate((&tree.Command{Kind: tree.KindAnswer, Offset: ask, Code: code}).Append(nil))
	}
	return ask, ok
}

var _ zab.Host = (*link)(nil)

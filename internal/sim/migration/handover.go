package migration

import (
	"fmt"
	"slices"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// handover is what the model of ZooKeeper knows of a change of its members to ours. From the transaction that brings it on, a majority
// of both has to have what is committed; after it, nothing more is.
type handover struct {
	establishes  bool  // a leader has found the change in its log, and commits that only with a majority of ours
	stubborn     bool  // a majority ignores the change (reconfigEnabled=false), and may elect a leader of its own
	doubts       int   // how often a leader has established itself with it
	over         bool  // it was committed: this ensemble has nothing to say any more
	wasCommitted int64 // the last transaction that anybody has committed
	tell         func(*zkServer)
}

func isChange(x *zkTxn) bool { return x.Type == zk.OpReconfig }

func hasChange(log []*zkTxn) bool { return slices.ContainsFunc(log, isChange) }

// newMembers are the members after the change.
func (z *zooKeeper) newMembers(version int64) string {
	all := z.lines()
	for id, l := range all {
		l.Observer = true
		all[id] = l
	}
	for i := range uint64(3) {
		l := member.Line{ID: follow.Number(i+1, z.lines())}
		l.SetPeerAddr(fmt.Sprintf("ours%d:2888", i+1))
		all[l.ID] = l
	}
	return all.Config(version)
}

// reconfigure is what the operator asks for. It is refused unless a majority of the new voters is there.
func (z *zooKeeper) reconfigure() {
	ready := 0
	for _, h := range z.handlers {
		if h.votes != 0 && h.follows {
			ready++
		}
	}
	if z.leader == nil || ready < 2 || hasChange(z.leader.log) {
		return
	}
	z.submit(request{op: zk.OpReconfig, owner: "the operator", body: func(x *tree.Txn) zk.Code {
		x.Ops = []tree.TxnOp{{Type: zk.OpReconfig, Path: "/zookeeper/config", Data: []byte(z.newMembers(x.Zxid)), Version: -1}}
		return zk.OK
	}})
}

// agreed says whether a majority of ours takes part in an election.
func (z *zooKeeper) agreed() bool {
	return z.tell != nil && z.w.votesOfOurs != nil && z.w.votesOfOurs() >= 2
}

// handsOver is told that the change is committed: each server that hears of it votes for nobody any more.
func (z *zooKeeper) handsOver(x *zkTxn) {
	z.w.say("ZooKeeper hands over with transaction 0x%x", x.Zxid)
	z.over = true
	term := z.term
	for _, s := range z.servers {
		if s == z.leader || z.w.IntN(4) > 0 { // the news may get lost with the leader
			z.w.after(z.w.soon(2000), func() { z.activate(s) })
		}
	}
	z.w.after(z.w.soon(50_000), func() {
		if z.term == term {
			z.depose(false)
		}
	})
}

// activate has a server know that its ensemble has handed over, and ask ours who leads.
func (z *zooKeeper) activate(s *zkServer) {
	if s.up && !s.activated && !(z.stubborn && 2*s.id <= uint64(len(z.servers))+1) {
		s.activated = true
		z.tell(s)
	}
}

// syncVoter brings one of ours up to date that is about to vote.
func (h *handler) syncVoter(zxid int64) {
	z := h.z
	log := z.leader.log
	from := slices.IndexFunc(log, func(x *zkTxn) bool { return x.Zxid == zxid }) + 1
	switch {
	case from > 0:
		h.send(&zab.Packet{Kind: zab.KindDiff, Zxid: lastZxid(log)})
	case zxid > lastZxid(log), zxid>>32 < z.epoch && zxid > 0:
		for from < len(log) && log[from].Zxid < zxid {
			from++
		}
		last := int64(0)
		if from > 0 {
			last = log[from-1].Zxid
		}
		h.send(&zab.Packet{Kind: zab.KindTrunc, Zxid: last})
	default:
		h.line.hangUp(false)
		return
	}
	for i, x := range log {
		if i < from {
			continue
		}
		h.send(&zab.Packet{Kind: zab.KindProposal, Zxid: x.Zxid, Data: x.raw})
		if z.establishes || i < z.leader.committed {
			h.send(&zab.Packet{Kind: zab.KindCommit, Zxid: x.Zxid})
		}
	}
	h.follows = true
	h.send(&zab.Packet{Kind: zab.KindNewLeader, Zxid: z.epoch << 32, Data: []byte(h.members())})
}

// members are what the leader proposes to agree to.
func (h *handler) members() string {
	if hasChange(h.z.leader.log) {
		return h.z.newMembers(1)
	}
	return h.z.lines().Config(1)
}

func (h *handler) propose(x *zkTxn) {
	if h.votes != 0 && h.follows {
		h.send(&zab.Packet{Kind: zab.KindProposal, Zxid: x.Zxid, Data: x.raw})
	}
}

// voted takes an acknowledgement.
func (h *handler) voted(zxid int64) {
	z := h.z
	if zxid == z.epoch<<32 && !h.agreed {
		h.agreed = true
		if !z.establishes {
			h.send(&zab.Packet{Kind: zab.KindUpToDate, Zxid: -1})
			return
		}
		z.establish()
		return
	}
	for _, x := range z.leader.log {
		if x.Zxid == zxid {
			x.ours[h.votes] = true
		}
	}
	z.commit()
}

// establish completes the change that a leader has found, once a majority of ours has all that it has.
func (z *zooKeeper) establish() {
	var those []*handler
	for _, h := range z.handlers {
		if h.votes != 0 && h.agreed {
			those = append(those, h)
		}
	}
	if len(those) < 2 {
		return
	}
	z.establishes = false
	z.doubts++
	l := z.leader
	for ; l.committed < len(l.log); l.committed++ {
		z.wasCommitted = l.log[l.committed].Zxid
	}
	for _, h := range slices.Clone(z.handlers) {
		if h.agreed {
			h.line.uptodate = true
			h.send(&zab.Packet{Kind: zab.KindUpToDate, Zxid: -1})
		}
	}
	z.handsOver(l.log[slices.IndexFunc(l.log, isChange)])
}

// asks has a server that votes for nobody look for its leader among ours, until a majority of the old voters has promised to follow
// no other.
func (o *ours) asks(z *zkServer) {
	w := o.w
	again := func() { w.after(w.soon(200_000), func() { o.asks(z) }) }
	s := o.servers[w.IntN(len(o.servers))]
	if !z.up || !s.up || s.isBlind() {
		again()
		return
	}
	w.spawn(func() {
		if err := s.f.Committed(o.z.newMembers(1)); err != nil {
			return // its server has ended
		}
	})
	f, on := s.tree.Following()
	switch {
	case on && f.Elected:
		s.propose((&tree.Command{Kind: tree.KindPromise, Via: uint8(z.id)}).Append(nil), nil)
		again()
	case on:
		again()
	}
}

// votesOfOurs is how many of our servers take part in an election of ZooKeeper's.
func (o *ours) votesOfOurs() (n int) {
	for _, s := range o.servers {
		if f, _ := s.tree.Following(); s.up && !s.isBlind() && f.Joining {
			n++
		}
	}
	return n
}

// knows has a server of ZooKeeper's that has not heard of the change hear of it from ours, if they have the say by it.
func (o *ours) knows() {
	for _, s := range o.servers {
		if s.up && !s.isBlind() && s.tree.Members() != "" {
			for _, z := range o.z.servers {
				o.z.activate(z)
			}
			return
		}
	}
}

// handOver has ZooKeeper hand over, while servers of both sides die and come back.
func (d *disturber) handOver() {
	w, z, o := d.w, d.z, d.o
	z.tell = o.asks
	w.votesOfOurs = o.votesOfOurs
	join := func(on uint64) {
		if s := o.leader; s != nil {
			s.propose((&tree.Command{Kind: tree.KindJoin, Term: o.term, Offset: on}).Append(nil), nil)
		}
	}
	z.stubborn = w.IntN(8) == 0
	for d.tries = 1; w.failed == ""; d.tries++ {
		if d.tries > maxTries {
			w.fail("the handover has failed %d times", maxTries)
			return
		}
		d.heal()
		join(1)
		w.run(3_000_000)
		z.reconfigure()
		for range w.IntN(4) {
			w.run(w.soon(3_000))
			d.killOne()
		}
		w.run(w.soon(1_000_000))
		d.heal()
		for range 60 { // s until the doubt ends
			w.run(1_000_000)
			o.knows()
			f, on := o.servers[0].tree.Following()
			switch {
			case !on && z.stubborn:
				w.fail("this ensemble has the say, and a majority of the old voters has promised nothing")
				return
			case !on:
				return
			case f.Elected && z.stubborn: // for good: the operator has to see to it
				return
			}
			if f.Change == 0 && !f.Elected && z.leader != nil && !hasChange(z.leader.log) {
				break
			}
			if !f.Joining && !f.Elected && f.Change == 0 {
				join(1) // whoever is asked for a vote has to give one
			}
		}
		if f, on := o.servers[0].tree.Following(); on && (f.Change != 0 || f.Elected) {
			w.fail("the doubt does not end: %+v", f)
		}
	}
}

// killOne kills a server of either side.
func (d *disturber) killOne() {
	switch w := d.w; w.IntN(4) {
	case 0:
		if l := d.z.leader; l != nil {
			d.z.kill(l)
		}
	case 1:
		d.z.kill(d.z.servers[w.IntN(len(d.z.servers))])
	case 2:
		if s := d.o.leader; s != nil {
			s.kill()
		}
	case 3:
		d.o.servers[w.IntN(len(d.o.servers))].kill()
	}
}

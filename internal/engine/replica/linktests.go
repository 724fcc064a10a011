package replica

import (
	"time"

	"gopherwood/internal/platform/member"
)

// linkTests tests a follower's links to the other voters while it may be about to take over from a running leader. They
// carry only small messages until then. It belongs to the loop goroutine.
type linkTests struct {
	links map[member.ID]*linkTest // nil while none are wanted
}

type linkTest struct {
	running bool
	next    time.Time
}

func (l *linkTests) tick(r *Replica) {
	if !r.node.MayTakeOver() {
		l.links = nil
		return
	}
	if l.links == nil {
		l.links = make(map[member.ID]*linkTest)
	}
	for _, m := range r.node.State().Members() {
		if m.Learner || m.ServerID == r.cfg.ServerID {
			continue
		}
		test := l.links[m.RaftID]
		if test == nil {
			test = new(linkTest)
			l.links[m.RaftID] = test
			r.node.LinkTested(m.RaftID, false) // until it has passed
		}
		if test.running || r.timing.Now.Before(test.next) || !r.transport.Connected(m.ServerID) {
			continue
		}
		test.running = true
		r.tasks.Go(func() {
			passed := !r.transport.LosesLargePackets(r.ctx, m.ServerID)
			r.call(func() {
				if l.links[m.RaftID] == test {
					test.running, test.next = false, r.timing.Now.Add(linkTestEvery)
					r.node.LinkTested(m.RaftID, passed)
				}
			}, nil)
		})
	}
}

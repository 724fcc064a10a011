package standby

import (
	"bufio"
	"errors"
	"net"
	"sync"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/state/tree"
)

// elect serves an election connection. Of two servers, the one with the higher ID connects. The old server is dialed at
// its configured address: it may have connected from another, on which it does not listen.
func (s *Standby) elect(nc net.Conn, r *bufio.Reader) error {
	g, err := zab.ReadGreeting(r)
	if err != nil {
		return err
	}
	line, err := oldServer(s.oldServers(), g.SID)
	if err != nil || s.completeCallback(g.SID, nc.RemoteAddr()) {
		return err
	}
	callsBack := g.SID < s.e.Number()
	if s.o.Users != nil || s.o.Closed != nil {
		// A server that is called back need not authenticate, and does not until it knows this server as a member. This
		// server then authenticates on the callback, which also authenticates the other.
		if err := s.authenticate(nc, r); err != nil && (!callsBack || errors.Is(err, sasl.ErrRefused) || s.o.Closed != nil) {
			return err
		}
	}
	s.countElection(line.ID, +1)
	defer s.countElection(line.ID, -1)
	if callsBack {
		if line.Unspecified() {
			line.Host, _, _ = net.SplitHostPort(nc.RemoteAddr().String()) // it is a TCP address
		}
		own := zab.Greeting{SID: s.e.Number(), Addrs: []string{nc.LocalAddr().String()}}
		_ = nc.Close() // as it expects
		if nc, err = s.greet(line, own); err != nil {
			return err
		}
		defer s.untrack(nc)
		r = bufio.NewReader(nc)
	}
	_, err = s.answer(line.ID, nc, r, false)
	return err
}

// answer names the leader to a peer that has asked once, and again whenever the leader changes: the peer needs votes
// from several servers, and waits long before it asks again. With unasked it sends a vote first, to which an outdated
// server responds.
func (s *Standby) answer(id uint64, nc net.Conn, r *bufio.Reader, unasked bool) (heard bool, err error) {
	asked := make(chan zab.Vote, 1)
	signal, over := make(chan struct{}, 1), make(chan struct{}, 1)
	s.mu.Lock()
	s.voters[signal] = true
	s.mu.Unlock()
	s.e.Go(func() {
		if a, known := s.currentVote(); !unasked || known && s.write(nc, a.AppendBare(nil)) == nil {
			s.sendVotes(nc, asked, signal)
		}
		_ = nc.Close() // the reader reports the error
		s.e.Notify(over)
	})
	err = nc.SetReadDeadline(time.Time{}) // it may send no vote for days
	for err == nil {
		var v zab.Vote
		if v, err = zab.ReadVote(r); err == nil && s.e.Joins() {
			err = s.observeVote(&v)
		}
		if heard = heard || err == nil; err != nil || v.Role != zab.RoleLooking && !s.isOutdated(&v) {
			continue
		}
		if v.Role == zab.RoleLooking && id <= maxServerID && !s.isLinked(uint8(id)) {
			s.noteReturning(uint8(id))
		}
		select {
		case <-asked: // superseded
		default:
		}
		asked <- v
		s.e.Notify(signal)
	}
	_ = nc.Close() // err has the cause
	s.mu.Lock()
	delete(s.voters, signal)
	s.mu.Unlock()
	close(asked)
	s.e.Notify(signal)
	s.e.Wait(over, s.o.InitTimeout())
	return heard, err
}

// isLinked reports whether an old server has a link to this one.
func (s *Standby) isLinked(number uint8) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.links[number] != nil
}

// sendVotes answers the peer's latest vote until asked is closed.
func (s *Standby) sendVotes(nc net.Conn, asked <-chan zab.Vote, signal chan struct{}) {
	var question *zab.Vote
	var told, last zab.Vote // the last vote sent since the peer's, and the last one overall
	logFence := sync.OnceFunc(func() {
		s.o.Log.Warn("fencing an old ZooKeeper server that has its configuration from before the cutover",
			"address", nc.RemoteAddr())
	})
	for {
		select {
		case v, ok := <-asked:
			if !ok {
				return
			}
			question, told = &v, zab.Vote{}
		default:
		}
		if a, known := s.currentVote(); known && question != nil && !isSameVote(&a, &told) {
			outdated := !s.e.Joins() && s.isOutdated(question)
			switch {
			case outdated:
				if a.Config = s.fence(question); a.Config != nil {
					logFence()
				}
			case a.Config == nil:
				a.Config = question.Config
			}
			if !outdated || a.Config != nil {
				if told = a; s.write(nc, a.Append(nil)) != nil {
					return
				}
			}
			// An outdated server responds to each vote, and so does one that is looking and does not count this one as a voter.
			var pause time.Duration
			if outdated {
				pause = callEvery
			} else if isSameVote(&a, &last) {
				pause = repeatPause
			}
			if last = a; pause > 0 && !s.e.Wait(make(chan struct{}, 1), pause) {
				return
			}
		}
		if !s.e.Wait(signal, leaderPoll) {
			return
		}
	}
}

func isSameVote(a, b *zab.Vote) bool {
	return a.Role == b.Role && a.Leader == b.Leader && a.Round == b.Round && a.Zxid == b.Zxid
}

// write has a timeout, in case the old server stops reading.
func (s *Standby) write(nc net.Conn, b []byte) error {
	err := nc.SetWriteDeadline(s.e.Now().Add(s.o.InitTimeout()))
	if err == nil {
		_, err = nc.Write(b)
	}
	return err
}

// observeVote takes part in a ZooKeeper election.
func (s *Standby) observeVote(v *zab.Vote) error {
	s.mu.Lock()
	better := s.votes.Observe(v)
	s.mu.Unlock()
	if better {
		s.LeaderChanged()
	}
	return s.e.Members(string(v.Config))
}

// currentVote returns this server's vote for peers that are LOOKING; false if it has none yet.
func (s *Standby) currentVote() (zab.Vote, bool) {
	if s.e.Joins() {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.votes.Vote()
	}
	leader, known := s.e.Leader()
	// ZooKeeper only compares the votes with each other, so all servers here must send the same.
	a := zab.Vote{Role: zab.RoleFollowing, Leader: leader, Round: 1, Epoch: 1}
	if leader == s.e.Number() {
		a.Role = zab.RoleLeading
	}
	s.e.Read(func(t *tree.Tree, _ *History) {
		if members := t.Members(); members != "" { // the peer may not know yet that they have changed
			a.Config = []byte(members)
		}
	})
	return a, known
}

// LeaderChanged signals that the leader has changed or is lost, or that this ensemble is joining. It does not block.
func (s *Standby) LeaderChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for signal := range s.voters { // in any order
		s.e.Notify(signal)
	}
}

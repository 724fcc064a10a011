package standby

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"time"

	"gopherwood/internal/migration/zab"
	"gopherwood/internal/sasl"
	"gopherwood/internal/state/tree"
)

// elect tells a ZooKeeper who leads. Of two servers the one with the higher number calls; where it comes from is where it is.
func (s *Standby) elect(nc net.Conn, r *bufio.Reader) error {
	g, err := zab.ReadGreeting(r)
	if err != nil {
		return err
	}
	callsBack := g.SID < s.e.Number()
	if s.o.Users != nil || s.o.Closed != nil {
		// Who is called back need not log in, and does not while it doesn't know that it has this server in its ensemble: then this one
		// proves who it is, and gets the other's proof with that.
		if err := s.check(nc, r); err != nil && (!callsBack || errors.Is(err, sasl.ErrRefused) || s.o.Closed != nil) {
			return err
		}
	}
	if !callsBack {
		return s.answer(nc, r)
	}
	host, _, err := net.SplitHostPort(nc.RemoteAddr().String())
	if err != nil {
		return err
	}
	_, port, err := net.SplitHostPort(g.Addrs[0])
	if err != nil {
		return fmt.Errorf("server %d says that it is at %q: %w", g.SID, g.Addrs[0], err)
	}
	own := zab.Greeting{SID: s.e.Number(), Addrs: []string{nc.LocalAddr().String()}}
	_ = nc.Close() // as it expects
	back, err := s.o.Dial(net.JoinHostPort(host, port))
	if err != nil {
		return err
	}
	defer s.leave(back)
	if !s.enter(back) {
		return net.ErrClosed
	}
	if _, err := back.Write(own.Append(nil)); err != nil {
		return err
	}
	if s.o.Prove != nil {
		if err := s.o.Prove(back); err != nil {
			return err
		}
	}
	return s.answer(back, bufio.NewReader(back))
}

// answer says who leads to whoever has asked for it once, and again when another server does: who asks hears several servers, and
// waits long before it asks again.
func (s *Standby) answer(nc net.Conn, r *bufio.Reader) error {
	asked := make(chan zab.Vote, 1)
	bell, over := make(chan struct{}, 1), make(chan struct{}, 1)
	s.mu.Lock()
	s.voters[bell] = true
	s.mu.Unlock()
	s.e.Go(func() {
		s.tell(nc, asked, bell)
		_ = nc.Close() // the reader says what was wrong
		s.e.Ring(over)
	})
	err := nc.SetReadDeadline(time.Time{}) // it may have no more questions for days
	for err == nil {
		var v zab.Vote
		if v, err = zab.ReadVote(r); err == nil && s.e.Joins() {
			err = s.hear(&v)
		}
		if err == nil && v.Role == zab.RoleLooking {
			select {
			case <-asked: // superseded
			default:
			}
			asked <- v
			s.e.Ring(bell)
		}
	}
	_ = nc.Close() // err says what was wrong
	s.mu.Lock()
	delete(s.voters, bell)
	s.mu.Unlock()
	close(asked)
	s.e.Ring(bell)
	s.e.Wait(over, writeTimeout)
	return err
}

// tell answers the last question until there are no more.
func (s *Standby) tell(nc net.Conn, asked <-chan zab.Vote, bell chan struct{}) {
	var question *zab.Vote
	told := zab.Vote{}
	for {
		select {
		case v, ok := <-asked:
			if !ok {
				return
			}
			question, told = &v, zab.Vote{}
		default:
		}
		if a, known := s.word(); known && question != nil && (a.Role != told.Role || a.Leader != told.Leader || a.Round != told.Round || a.Zxid != told.Zxid) {
			told = a
			if a.Config == nil {
				a.Config = question.Config
			}
			if nc.SetWriteDeadline(s.e.Now().Add(writeTimeout)) != nil {
				return
			}
			if _, err := nc.Write(a.Append(nil)); err != nil {
				return
			}
		}
		if !s.e.Wait(bell, leaderPoll) {
			return
		}
	}
}

// hear takes part in an election of ZooKeeper's.
func (s *Standby) hear(v *zab.Vote) error {
	s.mu.Lock()
	better := s.polls.Hear(v)
	s.mu.Unlock()
	if better {
		s.LeaderChanged()
	}
	return s.e.Members(string(v.Config))
}

// word is what this server says to those who look for a leader; false: nothing yet.
func (s *Standby) word() (zab.Vote, bool) {
	if s.e.Joins() {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.polls.Vote()
	}
	leader, known := s.e.Leader()
	// It compares only the answers with each other: all servers here have to give the same.
	a := zab.Vote{Role: zab.RoleFollowing, Leader: leader, Round: 1, Epoch: 1}
	if leader == s.e.Number() {
		a.Role = zab.RoleLeading
	}
	s.e.Look(func(t *tree.Tree, _ *History) {
		if members := t.Members(); members != "" { // who asks may not know yet that they have changed
			a.Config = []byte(members)
		}
	})
	return a, known
}

// LeaderChanged says that another server leads, or none, or that this ensemble joins. It does not wait.
func (s *Standby) LeaderChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for bell := range s.voters { // in any order
		s.e.Ring(bell)
	}
}

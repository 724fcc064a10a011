package standby

import (
	"bufio"
	"errors"
	"syscall"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// Each server keeps a connection to each old server's election port, and reconnects as soon as the port is open.
//
// A standby server that has lost its leader backs off its votes, up to a minute; on a new connection it votes at once.
//
// An old server that was restarted with its original configuration does not ask at all. Its election takes at least
// 200 ms, and until then it adopts any configuration of a higher version that it hears of, and so becomes an observer again.
// With reconfigEnabled=false it only begins its election anew. Once it has a leader it ignores configurations.

// KeepCalling stays connected to the old servers for as long as they may follow, until the server is closed.
func (s *Standby) KeepCalling() {
	for signal := make(chan struct{}, 1); s.e.Wait(signal, callEvery); {
		if !s.shouldCall() {
			continue
		}
		lines := s.oldServers()
		for _, id := range lines.IDs() {
			if int64(id) < s.e.Number() && s.beginCall(id) { // ZooKeeper would hang up on a lower ID
				s.e.Go(func() { s.call(lines[id]) })
			}
		}
	}
}

// shouldCall reports whether the old servers should follow this server's leader now.
func (s *Standby) shouldCall() (calls bool) {
	s.e.Read(func(t *tree.Tree, _ *History) {
		f, follows := t.Following()
		_, may := t.Standby()
		calls = may && (!follows || f.Elected || f.Returned)
	})
	if !calls || s.o.Closed != nil {
		return false
	}
	_, known := s.e.Leader()
	return known
}

// beginCall counts a connection to an old server's election port, unless there is one.
func (s *Standby) beginCall(id uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.elections[id] > 0 {
		return false
	}
	s.elections[id]++
	return true
}

func (s *Standby) countElection(id uint64, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.elections[id] += n
}

// call serves one connection to an old server's election port.
func (s *Standby) call(line member.Line) {
	defer s.countElection(line.ID, -1)
	nc, err := s.greet(line, zab.Greeting{SID: s.e.Number()})
	heard := false
	if err == nil {
		heard, err = s.answer(line.ID, nc, bufio.NewReader(nc), true)
		s.untrack(nc)
	}
	if timeout, ok := errors.AsType[interface {
		error
		Timeout() bool
	}](err); heard || errors.Is(err, syscall.ECONNREFUSED) || ok && timeout.Timeout() {
		return
	}
	if s.hungUpAgain(line.ID) {
		s.e.Wait(make(chan struct{}, 1), callRetry) // it may log each attempt
	}
}

// hungUpAgain records a connection that ended without a vote, and reports whether the previous one did so just before.
// A single one is no reason to pause: a standby that has a leader is silent until it stops, and may be back in less
// than a second.
func (s *Standby) hungUpAgain(id uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, now := s.hungUp[id], s.e.Now()
	s.hungUp[id] = now
	return now.Sub(last) < 2*callRetry
}

// isOutdated reports whether a vote comes from a server in whose configuration old servers are the voters.
func (s *Standby) isOutdated(v *zab.Vote) bool {
	theirs, _ := member.ParseConfig(string(v.Config))
	return len(theirs.Voters()) > 0 && !s.oldServers().ReplacedBy(theirs)
}

// fence returns the configuration to send to an outdated server, or nil. A server that has had a leader of its own
// since the cutover may hold the only copy of writes, and is left alone.
func (s *Standby) fence(v *zab.Vote) []byte {
	if !s.e.Fences() {
		return nil
	}
	var epoch int64
	var handed bool
	s.e.Read(func(t *tree.Tree, _ *History) { epoch, handed = t.LastZxid()>>32, t.Members() != "" })
	if v.Epoch > epoch || !handed && beginsAfter(v.Epoch, epoch) { // the leader that completes a reconfig may have a new epoch
		return nil
	}
	lines, version := member.ParseConfig(s.e.Lines())
	if _, theirs := member.ParseConfig(string(v.Config)); version <= theirs {
		version = epoch << 32 // below that of any rollback
	}
	if len(lines) == 0 {
		return nil
	}
	return []byte(lines.Config(version))
}

package standby

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/zab"
)

// ErrNoCall is wrapped by the error of AskToCall if the old server was reached, and its call has not arrived.
var ErrNoCall = errors.New("it did not connect")

// awaited is a call that an old server was asked for.
type awaited struct {
	bell chan struct{}
	from net.Addr // guarded by Standby.mu
}

// electionAddr is "host:port" of a server's election port.
func electionAddr(l member.Line) string {
	return net.JoinHostPort(l.Host, strconv.Itoa(l.ElectionPort()))
}

// greet connects to an old server's election port.
func (s *Standby) greet(line member.Line, g zab.Greeting) (net.Conn, error) {
	nc, err := s.o.Dial(electionAddr(line))
	if err != nil {
		return nil, err
	}
	if !s.enter(nc) {
		return nil, errors.Join(net.ErrClosed, nc.Close())
	}
	if len(g.Addrs) == 0 {
		g.Addrs = []string{nc.LocalAddr().String()}
	}
	if err = nc.SetWriteDeadline(s.e.Now().Add(callTimeout)); err == nil {
		_, err = nc.Write(g.Append(nil))
	}
	if err == nil && s.o.Prove != nil {
		err = s.o.Prove(nc)
	}
	if err != nil {
		s.leave(nc)
		return nil, err
	}
	return nc, nil
}

// AskToCall has an old server connect to this one, at the quorum or election port of own, and returns the address that it
// came from. That tests the old server's name resolution, the firewalls and TLS, and changes nothing there: ZooKeeper calls
// back whoever greets it with a lower number than its own.
func (s *Standby) AskToCall(old, own member.Line, election bool) (net.Addr, error) {
	g := zab.Greeting{SID: -callerBase - 2*s.e.Number(), Addrs: []string{own.PeerAddr()}}
	if election { // ZooKeeper makes one call at a time to each number
		g = zab.Greeting{SID: g.SID - 1, Addrs: []string{electionAddr(own)}}
	}
	call, sid := &awaited{bell: make(chan struct{}, 1)}, int64(old.ID)
	s.mu.Lock()
	s.awaited[sid] = append(s.awaited[sid], call)
	s.mu.Unlock()
	nc, err := s.greet(old, g)
	if err == nil {
		s.e.Go(func() { // it hangs up before it calls, and with TLS it waits for this side to do the same
			_, _ = io.Copy(io.Discard, nc)
			_ = nc.Close()
		})
		s.e.Wait(call.bell, callTimeout)
		s.leave(nc)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaited[sid] = without(s.awaited[sid], call)
	if err == nil && call.from == nil {
		err = fmt.Errorf("%w within %v", ErrNoCall, callTimeout)
	}
	return call.from, err
}

func without(all []*awaited, one *awaited) (rest []*awaited) {
	for _, a := range all {
		if a != one {
			rest = append(rest, a)
		}
	}
	return rest
}

// called reports whether an old server's greeting is a call that it was asked for.
func (s *Standby) called(sid int64, from net.Addr) (asked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range s.awaited[sid] {
		if call.from == nil {
			call.from, asked = from, true
			s.e.Ring(call.bell)
		}
	}
	return asked
}

package standby

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/platform/member"
)

// ErrNoCall is wrapped by the error of AskToCall if the old server was reached, but did not connect back.
var ErrNoCall = errors.New("it did not connect")

// callback is a connection that an old server was asked to make.
type callback struct {
	signal chan struct{}
	from   net.Addr // guarded by Standby.mu
}

// greet connects to an old server's election port.
func (s *Standby) greet(line member.Line, g zab.Greeting) (net.Conn, error) {
	nc, err := s.o.Dial(line.ElectionAddr())
	if err != nil {
		return nil, err
	}
	if !s.track(nc) {
		return nil, errors.Join(net.ErrClosed, nc.Close())
	}
	if len(g.Addrs) == 0 {
		g.Addrs = []string{nc.LocalAddr().String()}
	}
	if err = nc.SetWriteDeadline(s.e.Now().Add(callTimeout)); err == nil {
		_, err = nc.Write(g.Append(nil))
	}
	if err == nil && s.o.Login != nil {
		err = s.o.Login(nc)
	}
	if err != nil {
		s.untrack(nc)
		return nil, err
	}
	return nc, nil
}

// AskToCall makes an old server connect to this one, at the quorum or election port of own, and returns the source
// address. That tests the old server's name resolution, the firewalls and TLS, and changes nothing there: ZooKeeper
// connects back to any peer that greets it with a lower ID than its own.
func (s *Standby) AskToCall(old, own member.Line, election bool) (net.Addr, error) {
	g := zab.Greeting{SID: -callerBase - 2*s.e.Number(), Addrs: []string{own.PeerAddr()}}
	if election { // ZooKeeper makes one connection at a time to each ID
		g = zab.Greeting{SID: g.SID - 1, Addrs: []string{own.ElectionAddr()}}
	}
	call, sid := &callback{signal: make(chan struct{}, 1)}, int64(old.ID)
	s.mu.Lock()
	s.callbacks[sid] = append(s.callbacks[sid], call)
	s.mu.Unlock()
	nc, err := s.greet(old, g)
	if err == nil {
		s.e.Go(func() { // it closes before it connects back, and with TLS it waits for this side to close, too
			_, _ = io.Copy(io.Discard, nc)
			_ = nc.Close()
		})
		s.e.Wait(call.signal, callTimeout)
		s.untrack(nc)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callbacks[sid] = slices.DeleteFunc(s.callbacks[sid], func(c *callback) bool { return c == call })
	if err == nil && call.from == nil {
		err = fmt.Errorf("%w within %v", ErrNoCall, callTimeout)
	}
	return call.from, err
}

// completeCallback reports whether an old server's greeting is a requested callback, and wakes those waiting for it.
func (s *Standby) completeCallback(sid int64, from net.Addr) (asked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range s.callbacks[sid] {
		if call.from == nil {
			call.from, asked = from, true
			s.e.Notify(call.signal)
		}
	}
	return asked
}

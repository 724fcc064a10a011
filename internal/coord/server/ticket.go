package server

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/sock"
	"gopherwood/zk"
)

// admittee is a connection as package admission sees it.
type admittee conn

// Identity implements admission.Client.
func (c *admittee) Identity() (session int64, address netip.Addr) { return c.session, c.remote.Addr() }

// AwaitTurn implements admission.Client.
func (c *admittee) AwaitTurn() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	alive := (*conn)(c).waitLocked(waitTurn)
	c.turn = false
	return alive
}

// GrantTurn implements admission.Client.
func (c *admittee) GrantTurn() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turn = true
	(*conn)(c).wakeLocked()
}

// WhileUnread is whileWaiting for a client whose pings are behind a request that has to wait. It may have died, so its
// session is kept alive for only one more timeout.
func (c *admittee) WhileUnread() func() bool {
	c.mu.Lock()
	untilNs := c.srv.Nanos() + int64(ms(c.timeoutMs))
	c.mu.Unlock()
	return func() bool {
		if c.srv.Nanos() < untilNs {
			return (*conn)(c).keepWaiting()
		}
		return !(*conn)(c).isDead()
	}
}

// QueuedBytes is how much input waits in the kernel.
func (c *admittee) QueuedBytes() (n int64) {
	if raw := c.sender.raw; raw != nil {
		_ = raw.Control(func(fd uintptr) { n = int64(sock.Queued(fd)) }) // the next read reports a closed socket
	}
	return n
}

// mayOpen says whether a connection gets its session now. Who is turned away is held up for a random moment first, so
// that many who were do not come back as one (their libraries wait for different times, but some for none).
func (c *conn) mayOpen(renew bool) bool {
	if c.srv.tokens.Take(c.srv.Nanos()/1e6, renew) {
		return true
	}
	c.srv.stats.Rejected.Add(1)
	c.srv.Sleep(rand.N(turnAwayWithin))
	return false
}

// awaitTurn waits for a request's turn, and reports whether that took too long for it to be carried out.
func (r *run) awaitTurn(h *wire.RequestHeader) (late bool, err error) {
	s := r.c.srv
	if !s.turns.TryEnter() {
		start := s.Nanos()
		if !s.turns.Enter((*admittee)(r.c)) {
			return false, errEnded
		}
		waited := time.Duration(s.Nanos() - start)
		s.stats.Throttled.Add(1, waited)
		if s.cfg.Throttle.OpWait > 0 && waited > s.cfg.Throttle.OpWait && h.Type != zk.OpCloseSession {
			s.turns.Leave()
			s.stats.ThrottledOps.Add(1)
			return true, nil
		}
	}
	s.turns.Hold(&r.ticket)
	return false, nil
}

// refuseEncoded answers the write that r has just encoded if it must not be proposed, and reports whether it did.
func (r *run) refuseEncoded(h *wire.RequestHeader) bool {
	s, cmd := r.c.srv, &r.enc.cmd
	if denied := s.quotas.FirstDenied(cmd.Ops, cmd.Auth, r.release); denied >= 0 {
		s.auditWrite(cmd, &tree.Result{Code: zk.ErrNoAuth})
		r.refuseOp(h, denied, zk.ErrNoAuth)
		return true
	}
	if failed := r.admitEphemerals(); failed >= 0 {
		r.refuseOp(h, failed, refuseAtLimit(r.c, cmd.Ops[failed].Path, "ephemeral znodes"))
		return true
	}
	failed, usedUp := s.memory.AdmitWrite(&r.ticket, (*admittee)(r.c), cmd, r.release)
	if failed < 0 {
		return false
	}
	code, name := zk.ErrQuotaExceeded, "QUOTAEXCEEDED"
	if s.cfg.MemorySystemError {
		code, name = zk.ErrSystem, "SYSTEMERROR"
	}
	if usedUp {
		name += ", because this client has no room left in the reserve for locks"
	}
	s.noisy.warn("refused a write with "+name+": "+admission.ErrMemoryFull.Error(),
		"client", r.c, "path", truncatePath(cmd.Ops[failed].Path))
	r.refuseOp(h, failed, code)
	return true
}

package server

import (
	"syscall"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/sock"
	"gopherwood/zk"
)

// A request that exceeds a quota's rate stays at the front of its connection's inbox until it is due. The reader waits
// between two bursts, so it holds nothing that other connections need, and the session's requests keep their order.

// delay is the wait of that request. The reader owns it.
type delay struct {
	c *conn // constant

	limiter  *admission.Limiter // that it waits for; nil: it does not wait
	dueNs    int64
	expected int64 // bytes that are charged for its reply while it waits
	served   bool  // it has waited, and must not be charged again

	attendNs int64 // when the reader next looks for pings; 0: no request has waited yet
	pingedNs int64 // guarded by c.mu: when it last sent a ping's reply
}

// begin charges a request to the quotas of its paths, and reports whether it has to wait. Each operation of a multi
// counts as a request.
func (w *delay) begin(frame []byte) bool {
	c, s := w.c, w.c.srv
	if w.served {
		w.served = false
		return false
	}
	var h wire.RequestHeader
	d := wire.NewDecoder(frame)
	c.xids.decode(&d, &h)
	nowNs := s.Nanos()
	w.dueNs = nowNs
	path, hasPath := requestPath(h.Type, frame[d.Offset():])
	if h.Type == zk.OpMulti || h.Type == zk.OpMultiRead {
		multi := s.multiReads.Get().(*wire.MultiRequest)
		defer s.multiReads.Put(multi)
		multi.DecodeWith(&d, s.cfg.KeeperExtensions)
		for i := range multi.Ops {
			op := &multi.Ops[i]
			w.charge(op.Path, len(op.Path)+len(op.Data), nowNs)
		}
	} else if hasPath {
		w.charge(path, len(frame), nowNs)
	}
	l := w.limiter
	if l != nil && showsTree.of(h.Type) { // or all readers that wait would be due at once
		w.expected = l.LastReply.Load()
		l.Take(nowNs, 0, w.expected)
	}
	return l != nil
}

// charge counts one operation, and extends the delay if its quota requires that.
func (w *delay) charge(path string, bytes int, nowNs int64) {
	l := w.c.srv.quotas.Limiter(path)
	if l == nil {
		return
	}
	l.Requests.Add(1)
	l.Bytes.Add(int64(bytes))
	if dueNs := l.Take(nowNs, 1, int64(bytes)); dueNs > w.dueNs {
		w.limiter, w.dueNs = l, dueNs
	}
}

// chargeReply counts what a read has seen of a znode. That delays the requests after it.
func chargeReply(c *conn, path string) {
	if !c.srv.quotas.HasLimiters() {
		return
	}
	if l := c.srv.quotas.Limiter(path); l != nil {
		l.Bytes.Add(int64(c.looked))
		l.LastReply.Store(int64(c.looked))
		l.Take(c.srv.Nanos(), 0, int64(c.looked))
	}
}

// await waits until the request is due, or its quota has changed. The session stays alive meanwhile.
func (w *delay) await() error {
	c, s := w.c, w.c.srv
	w.limiter.Throttled.Add(1)
	defer func() {
		w.limiter.Take(s.Nanos(), 0, -w.expected)
		w.served, w.limiter, w.expected = !w.limiter.Replaced.Load(), nil, 0
	}()
	if socket, ok := c.nc.(syscall.Conn); ok && w.attendNs == 0 {
		_ = sock.GiveUpAfter(socket, ms(c.timeoutMs)) // or a backlog would keep the session of a host that has gone
	}
	for nowNs := s.Nanos(); nowNs < w.dueNs && !w.limiter.Replaced.Load(); nowNs = s.Nanos() {
		if nowNs >= w.attendNs && !w.attend(nowNs) {
			return c.refuse(reasonQuiet)
		}
		if !s.Sleep(min(max(time.Duration(w.dueNs-nowNs), minDelay), delayPoll)) || !c.keepWaiting() {
			return errEnded
		}
	}
	return nil
}

// attend answers the client's pings, and reports whether it is still there. It also sends a ping's reply unasked, which
// clients accept at any time: pings may be behind more requests than the inbox takes, and the C client sends none while
// it waits for a reply.
func (w *delay) attend(nowNs int64) bool {
	c := w.c
	w.attendNs = nowNs + int64(pingPollEvery)
	c.answerPings()
	c.mu.Lock()
	if time.Duration(nowNs-max(w.pingedNs, c.stats.lastNs)) > ms(c.timeoutMs)/unreadPingDivisor && !c.closing {
		c.answerPingLocked(int64(zk.XidPing))
	}
	c.mu.Unlock()
	c.flushNow()
	return !c.hasGivenUp()
}

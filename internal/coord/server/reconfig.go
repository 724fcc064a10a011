package server

import (
	"slices"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/task"
	"gopherwood/zk"
)

// A client's reconfig, on the server that it is connected to: this server checks whether the client may, asks the
// leader again and again until it is answered (package leadership), and keeps the session's later requests waiting meanwhile.

// outcomes are what the leader answers to the requests of this server's clients.
type outcomes struct {
	last    atomic.Uint64 // begins at the time of the start, so that it is no number of an earlier one
	waiting sync.Map      // of chan zk.Code, by number
}

// expect gives a request its number, and the channel that its outcome comes on.
func (o *outcomes) expect() (number uint64, outcome chan zk.Code) {
	number, outcome = o.last.Add(1), make(chan zk.Code, 1)
	o.waiting.Store(number, outcome)
	return number, outcome
}

func (o *outcomes) forget(number uint64) { o.waiting.Delete(number) }

// take takes the leader's answer, if that is what the datagram is. The loop calls it.
func (o *outcomes) take(runner *task.Runner, data []byte) {
	number, code, ok := leadership.ParseOutcome(data)
	if !ok {
		return
	}
	waiter, _ := o.waiting.Load(number)
	if ch, waits := waiter.(chan zk.Code); waits && len(ch) == 0 { // or else an answer is there already
		task.Post(runner, ch, code)
	}
}

// reconfig handles a client's request on its reader, which waits for the outcome.
func (r *run) reconfig(h *wire.RequestHeader, body []byte) error {
	var req wire.ReconfigRequest
	if err := wire.Decode(body, &req); err != nil {
		return r.malformed(h, err)
	}
	c := r.c
	r.release()
	c.flushWait()
	c.mu.Lock()
	alive := c.waitLocked(waitIdle) // everything before it is answered
	c.mu.Unlock()
	if !alive {
		return errEnded
	}
	code := c.srv.reconfigure(c, &req, body)
	c.srv.auditReconfig(c, code)
	if code != zk.OK {
		r.decided(h, code, moreReplies)
		return nil
	}
	get := wire.ReadRequest{Path: leadership.ConfigPath}
	r.hold()
	c.execute(zk.OpGetData, c.xids.of(h), get.Append(nil), state.SuperAuth, readAtAnyCost)
	c.note(h.Type, h.Xid, r.startNs, 0)
	r.release()
	return nil
}

// reconfigure carries a request to the leader and waits for the outcome, and then until it can be read here.
func (s *Server) reconfigure(c *conn, req *wire.ReconfigRequest, body []byte) zk.Code {
	switch {
	case !s.cfg.Reconfig:
		s.noisy.warn("a client requested reconfig, which is disabled; set reconfigEnabled=true (--reconfig) on every server to allow it", "client", c)
		return zk.ErrReconfigDisabled
	case s.migration.IsFollowing():
		s.noisy.warn("a client requested reconfig while ZooKeeper is the source of truth; send it to a ZooKeeper server", "client", c)
		return zk.ErrReconfigDisabled
	case s.cfg.alone():
		return zk.ErrUnimplemented
	}
	s.Mu.RLock()
	may := s.Tree.Permits(leadership.ConfigPath, zk.PermWrite, c.auth)
	config := slices.Clone(configOf(s.Tree))
	s.Mu.RUnlock()
	if !may {
		if code := leadership.CheckReconfig(req, config, s.cfg.leastVotes()); code != zk.OK {
			return code
		}
		return zk.ErrNoAuth
	}
	number, outcome := s.outcomes.expect()
	defer s.outcomes.forget(number)
	late := s.Nanos() + int64(s.cfg.ReconfigTimeout)
	message := leadership.ReconfigMessage(number, body)
	for {
		s.rep.ToLeader(slices.Clone(message))
		c.heard.Store(true) // its pings wait behind this
		answer, ok := task.Receive(&s.Runner, outcome, reconfigRetry)
		if ok && answer == zk.OK {
			break
		}
		switch {
		case ok && answer != leadership.AskAgain:
			return answer
		case ok && !s.Sleep(reconfigRetry), s.Closed(), c.isDead(): // its session's next connection waits for this one's end
			return zk.ErrConnectionLoss
		case s.Nanos() > late:
			s.log.Warn("a reconfig timed out; it may still take effect", "client", c, "waited", s.cfg.ReconfigTimeout)
			return zk.ErrOperationTimeout
		}
	}
	b := newBarrier(s)
	s.rep.ReadIndex(b)
	for s.Nanos() < late {
		if _, ok := task.Receive(&s.Runner, b.done, reconfigRetry); ok {
			return zk.OK
		}
		if s.Closed() || c.isDead() {
			return zk.ErrConnectionLoss
		}
	}
	return zk.ErrOperationTimeout
}

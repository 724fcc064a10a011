package server

import (
	"errors"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// stintBursts is how many bursts the server answers before it lets other processes have the processor.
const stintBursts = 8

// burst handles every whole request in the inbox and sends the replies that are ready: one read of the socket, one hold
// of the tree's lock, one write, however many requests the client has pipelined. want is the size of the frame that is
// there in part, for fill.
func (c *conn) burst() (want int, err error) {
	r := run{c: c, startNs: c.srv.Nanos()}
	want, err = r.all()
	r.release()
	if r.received > 0 {
		if backlog := r.account(); backlog > c.srv.cfg.MaxOutBytes && err == nil {
			err = r.drain() // replies to writes pile up too
		} else {
			c.flushWait()
		}
		if c.srv.Runtime == nil {
			c.srv.stint.Piece()
		}
	}
	return want, err
}

// run is the work of one burst. While it holds the tree's read lock it also holds the connection's mu.
type run struct {
	c        *conn
	startNs  int64
	held     bool
	left     int              // reads until the lock is let go
	ticket   admission.Ticket // of the request at hand, until that is queued
	received int
	reads    int
	size     metrics.Span // bytes of the replies to reads
	seen     metrics.NamespaceSpan
	enc      *encoder
	ops      opCounts

	// of the last read that was answered; lastBody is the inbox's
	lastOp   zk.OpCode
	lastXid  int32
	lastBody []byte
}

func (r *run) all() (want int, err error) {
	c := r.c
	if !c.heard.Load() && len(c.in.bytes()) > 0 {
		c.heard.Store(true)
	}
	for !c.stop {
		frame, size, err := wire.SplitFrame(c.in.bytes(), c.srv.cfg.MaxFrame)
		if err != nil {
			return 0, err
		}
		if frame == nil {
			return size, c.srv.large.Expect(size)
		}
		if (c.srv.quotas.HasLimiters() || c.delay.served) && c.delay.begin(frame) {
			return 0, nil
		}
		c.in.pos += size
		r.received++
		err = r.request(frame)
		if !r.ticket.IsEmpty() { // the request was refused, or has failed
			r.release()
			r.ticket.Return(nil)
		}
		if err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// request handles one request.
func (r *run) request(frame []byte) error {
	d := wire.NewDecoder(frame)
	var h wire.RequestHeader
	r.c.xids.decode(&d, &h)
	if err := d.Err(); err != nil {
		return &badRequest{"it sent a request without a header", err}
	}
	c := r.c
	if h.Type != zk.OpPing && c.movedNs.Load() != 0 {
		r.release()
		return c.refuse(reasonMoved)
	}
	body := frame[d.Offset():]
	r.ops.count(c.srv, slotOf(h.Type), r.startNs)
	if c.untilSample--; c.untilSample < 0 {
		c.sample(h.Type, body)
	}
	class := classOf(h.Type)
	if class != classAuth && !c.admitted {
		if c.admitted = c.srv.cfg.Security.isAdmitted(c.auth); !c.admitted {
			r.turnAway(&h)
			return nil
		}
	}
	if c.dialect == dialectUndecided && class != classAuth && h.Type != zk.OpPing {
		c.srv.keeper.greet(r, h.Type, body)
	}
	if class == classUnknown {
		class = c.srv.keeper.classOf(h.Type)
	}
	if c.readOnly && (class == classWrite || class == classSync || class == classReconfig) {
		return r.refuseWrite(&h)
	}
	switch class {
	case classRead:
		if h.Type == zk.OpGetAllChildrenNumber {
			if answered, err := r.readCount(&h, body); answered {
				return err
			}
		}
		if c.srv.cfg.LinearizableReads && !c.readOnly && showsTree.of(h.Type) {
			return r.barrierRead(&h, body)
		}
		return r.read(&h, body)
	case classWrite:
		return r.write(&h, body)
	case classSync:
		return r.sync(&h, body)
	case classAuth:
		if h.Type == zk.OpSASL {
			return r.sasl(&h, body)
		}
		return r.auth(&h, body)
	case classReconfig:
		return r.reconfig(&h, body)
	}
	c.srv.noisy.info("rejected an unimplemented operation and closed the connection", "client", c, "type", int32(h.Type))
	r.decided(&h, zk.ErrUnimplemented, lastReply)
	return nil
}

// hold takes the tree's read lock and the connection's mu, in this order.
func (r *run) hold() {
	r.c.srv.Mu.RLock()
	r.c.mu.Lock()
	r.held, r.left = true, maxReadRun
}

// release lets go of both.
func (r *run) release() {
	if !r.held {
		return
	}
	r.c.settleLocked()
	r.c.mu.Unlock()
	r.c.srv.Mu.RUnlock()
	r.held = false
}

// account adds the burst to the counters, and returns the bytes of replies that wait for the client.
func (r *run) account() (backlog int) {
	s := r.c.srv
	lat := time.Duration(s.Nanos() - r.startNs)
	s.stats.Received.Add(int64(r.received))
	s.stats.Sent.Add(int64(r.reads))
	r.ops.settle(s, lat)
	if r.reads > 0 && s.slow.Is(lat) {
		r.slowBurst(lat)
	}
	r.size.Flush(&s.stats.Replies)
	r.seen.Flush()
	if r.enc != nil {
		s.encoders.Put(r.enc)
	}
	r.c.mu.Lock()
	r.c.stats.received += int64(r.received)
	if r.reads > 0 {
		r.c.stats.lastLatNs = int64(lat)
		r.c.stats.maxLatNs = max(r.c.stats.maxLatNs, int64(lat))
		r.c.stats.sumLatNs += int64(lat) * int64(r.reads)
	}
	backlog = r.c.backlogLocked() - r.c.eventBytes - r.c.newEventBytes
	r.c.mu.Unlock()
	return backlog
}

// enqueue puts a request that somebody else will answer into the queue, when there is room for it.
// taken is false without an error if it was answered instead, because it had waited too long for its turn.
func (r *run) enqueue(h *wire.RequestHeader, q *request, size int) (taken bool, err error) {
	c := r.c
	r.release()
	late, err := r.awaitTurn(h)
	if late {
		r.decided(h, zk.ErrThrottledOp, moreReplies)
	} else if err == nil {
		if err = c.srv.large.Take(&r.ticket, size); err == nil {
			err = r.push(q, size)
		}
	}
	if late || err != nil {
		c.srv.freeRequest(q)
		return false, err
	}
	q.ticket, r.ticket = r.ticket, admission.Ticket{}
	return true, nil
}

func (r *run) push(q *request, size int) error {
	c := r.c
	c.mu.Lock()
	defer c.mu.Unlock()
	alive := c.waitLocked(waitRoom)
	// A write behind a sync waits until the sync is answered. It would be applied as soon as it is committed, and reads
	// between the two would then see it too early; and a sync's answer must come first anyway.
	if alive && q.class == classWrite {
		alive = c.waitLocked(waitNoSync)
	}
	if !alive {
		return errEnded
	}
	c.pushLocked(q)
	if q.class == classWrite {
		c.queue.longestWrite = max(c.queue.longestWrite, size)
	}
	c.srv.outstanding.Add(1)
	return nil
}

// write proposes a write.
func (r *run) write(h *wire.RequestHeader, body []byte) error {
	c := r.c
	if !c.srv.memory.Reserve(&r.ticket, (*admittee)(c), len(body), r.release) {
		return errEnded
	}
	if r.enc == nil {
		r.enc = c.srv.encoders.Get().(*encoder)
	}
	if c.local && h.Type == zk.OpCloseSession {
		return r.closeLocal(h)
	}
	if len(body) > c.srv.cfg.MaxEntry {
		return r.writeLong(h, body)
	}
	return r.propose(h, body, c.srv.rep.Propose)
}

// propose makes a command of a write, and gives it to do.
func (r *run) propose(h *wire.RequestHeader, body []byte, do func([]byte, replica.Waiter) error) error {
	c := r.c
	data, err := r.enc.command(c.srv, c.asker(), h.Type, body, r.release)
	if err != nil {
		return r.malformed(h, err)
	}
	if r.refuseEncoded(h) {
		return nil
	}
	if c.local && c.srv.cfg.LocalUpgrade && wantsEphemeral(&r.enc.cmd) {
		if err := c.upgrade(); err != nil {
			return err
		}
		if data, err = r.enc.command(c.srv, c.asker(), h.Type, body, r.release); err != nil {
			return r.malformed(h, err)
		}
	}
	q := c.srv.newRequest(c, classWrite, h, r.startNs)
	if taken, err := r.enqueue(h, q, len(body)); !taken {
		return err
	}
	if h.Type == zk.OpCloseSession {
		c.stop, c.saidGoodbye = true, true
		c.lease.closed.Store(true)
	}
	if err = do(data, q); err != nil { // q gets no Done
		r.ticket = q.ticket
		c.srv.outstanding.Add(-1)
	}
	return err
}

// sync asks for a barrier. The reply waits for it and for the writes before it.
func (r *run) sync(h *wire.RequestHeader, body []byte) error {
	var req wire.PathRequest
	if err := wire.Decode(body, &req); err != nil {
		return r.malformed(h, err)
	}
	q := r.c.srv.newRequest(r.c, classSync, h, r.startNs)
	q.body = wire.AppendString(q.body, req.Path)
	if taken, err := r.enqueue(h, q, len(body)); !taken {
		return err
	}
	r.c.srv.migration.Barrier(r.c.session, q)
	return nil
}

// auth adds an identity to the connection, at once: requests that were sent later have it, those before do not.
func (r *run) auth(h *wire.RequestHeader, body []byte) error {
	var req wire.AuthPacket
	if err := wire.Decode(body, &req); err != nil {
		return r.malformed(h, err)
	}
	c := r.c
	r.release()
	ids, err := c.srv.authenticate(c, &req)
	if err == nil {
		err = c.addIdentities(ids)
	}
	if errors.Is(err, errEnsemble) { // not answered, so that it goes on to the next of its servers, as with ZooKeeper
		c.srv.stats.AuthFails.Add(1)
		c.kill("it expects a different ensemble (ensembleAuthName)")
		return errEnded
	}
	if err != nil {
		c.srv.stats.AuthFails.Add(1)
		c.srv.noisy.warn("client authentication failed; closing the connection", "client", c, "scheme", printable(req.Scheme), "error", err)
		r.decided(h, zk.ErrAuthFailed, lastReply)
		return nil
	}
	r.decided(h, zk.OK, moreReplies)
	return nil
}

// malformed answers a record that is none of its operation's, and ends the connection: its sender cannot be trusted
// further.
func (r *run) malformed(h *wire.RequestHeader, err error) error {
	r.c.srv.noisy.warn("closed a client's connection: it sent a malformed request", "client", r.c, "type", int32(h.Type), "error", err)
	r.decided(h, zk.ErrMarshalling, lastReply)
	return nil
}

// finality says whether a connection goes on after a reply.
type finality bool

const (
	moreReplies finality = false
	lastReply   finality = true
)

// decided sends a reply that consists of a code, in its turn.
func (r *run) decided(h *wire.RequestHeader, code zk.Code, f finality) {
	r.decidedWith(h, code, nil, f)
}

// refuseOp answers the write that r has just encoded with the failure of one of its operations.
func (r *run) refuseOp(h *wire.RequestHeader, failed int, code zk.Code) {
	if h.Type == zk.OpMulti {
		r.decidedWith(h, zk.OK, failedMulti(len(r.enc.cmd.Ops), failed, code), moreReplies)
	} else {
		r.decided(h, code, moreReplies)
	}
}

// decidedWith sends a reply that is there already, a code and a record, in its turn. Like a request it waits for room
// if it has to wait for its turn.
func (r *run) decidedWith(h *wire.RequestHeader, code zk.Code, record []byte, f finality) {
	c := r.c
	q := c.srv.newRequest(c, classUnknown, h, r.startNs)
	q.code, q.body, q.last = code, append(q.body, record...), bool(f)
	r.release()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stop = c.stop || q.last
	alive := c.waitLocked(waitRoom)
	if alive && c.queue.head != nil {
		c.pushLocked(q)
		return
	}
	if alive {
		c.answerDecided(q)
		c.stats.sent++
		c.srv.stats.Sent.Add(1)
	}
	c.srv.freeRequest(q)
}

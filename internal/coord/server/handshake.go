package server

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/migration"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/sock"
	"gopherwood/zk"
)

// A connection starts with a ConnectRequest, or with a four-letter word. A session is created or taken over by a
// command, so every server knows whose it is. The answer is sent when that was applied here, unless the leader has
// revalidated the session and the command is slow to commit (reclaim.go).

// errEnded is returned by handshake when the connection has had its last reply.
var errEnded = errors.New("ended in the handshake")

// handshake reads the first frame and makes the session. nil: requests follow, unless c.stop.
func (c *conn) handshake() error {
	frame, err := c.firstFrame()
	if err != nil || c.stop {
		return err
	}
	var req wire.ConnectRequest
	if err := wire.Decode(frame, &req); err != nil {
		return &badRequest{"its first frame is not a ConnectRequest", err}
	}
	c.srv.stats.Received.Add(1)
	if c.srv.Blocks.Covers(c.auth) {
		c.srv.stats.Rejected.Add(1)
		return c.refuse(admission.ErrBlocked.Error())
	}
	c.takesReadOnly, c.helloNs = req.ReadOnly, c.srv.Nanos()
	if c.srv.cfg.KeeperExtensions && req.SessionID == 0 { // ClickHouse never resumes a session
		c.dialect = dialectUndecided
	}
	o := &opening{
		c: c, hasReadOnly: req.HasReadOnly, attach: req.SessionID != 0, id: req.SessionID,
		timeoutMs: c.srv.cfg.grant(req.TimeOut),
	}
	if err := o.open(&req); err != nil {
		return err
	}
	c.mu.Lock()
	alive := c.waitLocked(waitSession)
	c.stop = c.closing
	c.mu.Unlock()
	if !alive {
		return errEnded
	}
	c.heard.Store(true)
	c.flushWait()
	return nil
}

// open answers a request for a session, or proposes the command whose Done will.
func (o *opening) open(req *wire.ConnectRequest) error {
	c := o.c
	if c.srv.IsReadOnly() {
		return o.openReadOnly(req)
	}
	if !c.srv.ServesWithin(c.srv.cfg.ElectionGrace) {
		c.srv.stats.Rejected.Add(1)
		return c.refuse("no leader is known, or this server has not caught up with it yet")
	}
	if err := c.limitStall(req.TimeOut); err != nil {
		return err
	}
	if !c.mayOpen(o.attach) {
		return c.refuse("too many sessions are being opened (connection_throttle_tokens)")
	}
	c.srv.stats.Connects.Add(1)
	if err := c.catchUp(req.LastZxidSeen); err != nil {
		return err
	}
	if err := c.srv.requireBaseLevel(); err != nil {
		return err
	}
	if c.srv.cfg.LocalSessions {
		if done, err := o.openLocal(req); done || err != nil {
			return err
		}
	}
	return o.propose(req)
}

// firstFrame reads the ConnectRequest's frame; it is gone from the inbox at the next fill. A four-letter word is
// answered here.
func (c *conn) firstFrame() ([]byte, error) {
	for {
		b := c.in.bytes()
		if len(b) >= wire.FrameHeaderSize {
			if answer := c.srv.words[string(b[:wire.FrameHeaderSize])]; answer != nil {
				return nil, c.word(answer)
			}
		}
		if certs.IsTLS(b) {
			return nil, &badRequest{"it uses TLS on a plaintext port (secureClientPort, client.portUnification)", beginning(b)}
		}
		frame, size, err := wire.SplitFrame(b, maxHello)
		if err != nil {
			return nil, err
		}
		if wide := wire.AsksXid64(frame); wide && len(b) > size {
			c.in.pos += size + 1
			return c.widen(b[wire.FrameHeaderSize : size+1])
		} else if wide {
			size++
		} else if frame != nil {
			c.in.pos += size
			return frame, nil
		}
		if err := c.fill(size); err != nil {
			if len(b) == 0 && errors.Is(err, io.EOF) { // a port scan, a load balancer's probe
				return nil, c.refuse(reasonQuiet)
			}
			return nil, err
		}
	}
}

// Asker is the sender of a four-letter word.
type Asker struct {
	IDs              []zk.ID // its address, then its certificate's identities
	Remote, Local    net.Addr
	TLS, Certificate bool
}

// word answers a four-letter word, after which the connection ends.
func (c *conn) word(answer func(Asker) []byte) error {
	c.srv.stats.Received.Add(1)
	a := Asker{IDs: c.auth, Remote: c.nc.RemoteAddr(), Local: c.nc.LocalAddr()}
	if t, ok := c.stream.(*certs.Conn); ok {
		a.TLS, a.Certificate = true, len(t.ConnectionState().PeerCertificates) > 0
	}
	text := answer(a)
	c.mu.Lock()
	c.state = stateCommand
	out := c.outLocked()
	out.b = append(out.b, text...)
	c.closeLocked()
	c.mu.Unlock()
	c.stop = true
	c.srv.stats.Sent.Add(1)
	return nil
}

// refuse ends the connection without an answer.
func (c *conn) refuse(reason string) error {
	c.kill(reason)
	return errEnded
}

// catchUp makes sure that this server has seen what its client has: ZooKeeper sends a client away that is ahead of it
// (ZooKeeperServer.processConnectRequest). A barrier may bring this server there first.
func (c *conn) catchUp(zxid int64) error {
	if zxid <= c.srv.lastZxid() {
		return nil
	}
	if c.srv.LeaderID.Load() == 0 {
		return c.refuse("no leader is known, and it has seen a newer zxid than this server")
	}
	b := newBarrier(c.srv)
	c.srv.migration.Barrier(0, b)
	switch err := b.awaitInHandshake(c); {
	case err != nil:
		return err
	case c.isDead(): // it must not end a newer connection of its session
		return errEnded
	case zxid > b.zxid:
		c.srv.noisy.info("rejected a client that has seen a newer zxid than this server; it must try another server",
			"client", c, "seen", hex(zxid), "here", hex(b.zxid))
		return c.refuse(reasonQuiet)
	}
	return nil
}

// opening is a request for a session, and the waiter of the command that creates it or takes it over.
type opening struct {
	c           *conn
	hasReadOnly bool
	attach      bool
	id          int64
	timeoutMs   int32
	passwd      [16]byte

	revalidated bool        // by the leader (reclaim.go); constant once the command is proposed
	askedNs     int64       // for that; likewise
	proposedNs  int64       // likewise
	placeholder *request    // in the queue of a client that was answered before the command was applied; guarded by c.mu
	left        atomic.Bool // Server.openings
}

// propose proposes the session's command.
func (o *opening) propose(req *wire.ConnectRequest) error {
	c, s := o.c, o.c.srv
	if c.hasGivenUp() { // it may have a connection here again, which would be ended for this one
		return io.EOF
	}
	cmd := tree.Command{Kind: tree.KindCreateSession, Timeout: o.timeoutMs}
	if o.attach {
		cmd.Kind = tree.KindAttachSession
		if old := s.sessionConn(o.id); old != nil && !c.follow(old) { // even if the password turns out wrong
			return errEnded
		}
		if len(req.Passwd) != len(o.passwd) {
			c.mu.Lock()
			o.answerInvalid()
			c.mu.Unlock()
			return nil
		}
		copy(o.passwd[:], req.Passwd)
	} else {
		o.id = s.newSessionID()
		o.passwd = s.newPassword(o.id)
	}
	cmd.Session, cmd.Passwd = o.id, o.passwd
	if !s.openings.Enter((*admittee)(c)) {
		return errEnded
	}
	if c.hasGivenUp() { // it may be served by another server by now, and its session would be taken from there
		o.leave()
		return io.EOF
	}
	err := o.reclaim(&cmd)
	if err == nil {
		o.begin()
		err = s.rep.Propose(cmd.Append(nil), o)
	}
	if err != nil {
		o.leave()
	}
	return err
}

// hasGivenUp says whether the client has hung up, or was disconnected, while it waited for its session. Its reader would
// notice only later.
func (c *conn) hasGivenUp() (gone bool) {
	if c.isDead() {
		return true
	}
	if c.sender.raw == nil || c.srv.Nanos()-c.acceptNs < int64(impatience) {
		return false
	}
	return c.sender.raw.Control(func(fd uintptr) { gone = sock.HasHungUp(fd) }) != nil || gone
}

// Done implements replica.Waiter: the session's command was applied. The reader is woken and sends the answer.
func (o *opening) Done(result any, err error) {
	c, s := o.c, o.c.srv
	if err == nil && s.migration.Hold(o, result) {
		return
	}
	o.leave()
	if err != nil {
		c.kill("its session could not be opened: " + err.Error())
		return
	}
	s.contact.stall.reset()
	s.stats.ops[slotCreateSession].Add(1)
	if o.attach {
		s.stats.Reopened.Add(1)
	}
	res := result.(*tree.Result)
	if res.Code == zk.ErrSessionMoved { // it is well, and ZooKeeper is to have it: nobody may tell the client that it has ended
		c.kill(migration.ReasonReturned)
		return
	}
	if res.Code == 0 && !o.takeOver(res) {
		return
	}
	if res.Code == 0 && !s.loop.hasConfig && s.lacksConfig() { // it came before the ensemble was formed
		s.loop.early = append(s.loop.early, o)
		return
	}
	o.finish(res.Code)
}

// finish answers a request for a session.
func (o *opening) finish(code zk.Code) {
	c, s := o.c, o.c.srv
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opening = nil; c.dead || c.closing {
		return
	}
	switch {
	case o.placeholder != nil:
		o.releaseLocked(code)
		c.wakeLocked()
		return
	case code == 0 && o.revalidated && time.Duration(s.Nanos()-o.askedNs) > ms(o.timeoutMs):
		c.killLocked(reasonTakeoverLate)
		return
	case code != 0:
		s.noisy.info("a client's session has expired or is unknown, or its password is wrong",
			"client", c, "session", hex(o.id), "code", code)
		o.answerInvalid()
	default:
		o.beginLeaseLocked()
		o.acceptLocked()
	}
	s.loop.sent++
	c.wakeLocked()
}

// beginLeaseLocked starts the connection's lease with what the handshake has proven.
func (o *opening) beginLeaseLocked() {
	c, s := o.c, o.c.srv
	askedNs := o.proposedNs // the timeout starts when the leader, or ZooKeeper, handles the command
	switch {
	case o.revalidated:
		askedNs = o.askedNs
	case o.attach && !s.migration.IsFollowing(): // its expiry may be in flight, so the response waits for a probe
		askedNs -= int64(ms(c.timeoutMs))
	}
	c.lease.provenNs.Store(askedNs)
	c.lease.begin(c.timeoutMs)
}

// takeOver makes the connection the session's. false: it died while it waited.
func (o *opening) takeOver(res *tree.Result) bool {
	c := o.c
	c.mu.Lock()
	dead := c.dead
	if c.opening = nil; !dead && o.placeholder == nil {
		c.session, c.timeoutMs = o.id, res.Session.TimeoutMs
		c.movedNs.Store(0) // see begin
	}
	c.mu.Unlock()
	if !dead {
		o.register()
	}
	return !dead
}

// register makes the connection the one of its session on this server.
func (o *opening) register() {
	if old := o.c.srv.setSessionConn(o.id, o.c); old != nil {
		old.kill(reasonQuiet)
	}
}

// acceptLocked tells the client that it has the session, which the connection knows already.
func (o *opening) acceptLocked() {
	c := o.c
	c.state = stateOpen
	r := wire.ConnectResponse{TimeOut: c.timeoutMs, SessionID: c.session, Passwd: o.passwd[:], ReadOnly: c.readOnly}
	o.answer(&r)
}

// answerInvalid says that the session is not to be had; the connection then ends (ZooKeeperServer.finishSessionInit).
func (o *opening) answerInvalid() {
	o.answer(&wire.ConnectResponse{Passwd: make([]byte, 16)})
	o.c.closeLocked()
}

func (o *opening) answer(r *wire.ConnectResponse) {
	if r.HasReadOnly = o.hasReadOnly; o.c.xids.wide {
		r.ProtocolVersion = wire.ProtocolXid64
	}
	out := o.c.outLocked()
	b, mark := wire.BeginFrame(out.b)
	out.b = endFrame(r.Append(b), mark)
}

// newSessionID is the low byte of the server's number in the high byte, as in ZooKeeper
// (SessionTrackerImpl.initializeNextSessionId), and a number that no incarnation of this server gives out again: the
// start of the process in ms, times 65,536, counted up. What the byte leaves out of the server's number is mixed into
// that, so that servers 1 and 257 that start at once don't give out the same.
func (s *Server) newSessionID() int64 {
	const low = 1<<56 - 1
	n := uint64(s.nextSession.Add(1)) & low
	id := s.cfg.ID
	if at := s.migration.NumberThere(); at != 0 {
		id = at
	}
	return int64(id<<56 | n ^ id>>8<<48)
}

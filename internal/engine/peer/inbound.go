package peer

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sock"
)

// inbound is the messages connection from one server. Owned by the goroutine that serves it.
type inbound struct {
	conn    net.Conn
	hello   hello
	reverse bool          // see reverse.go
	up      chan struct{} // closed after PeerUp
	done    chan struct{} // closed after PeerDown

	delivered atomic.Uint64 // messages
	renewed   atomic.Bool   // the same process has replaced the connection, so it is not down

	// Guarded by Transport.mu.
	ending bool
	urgent net.Conn // the latest; nil: there was none

	urgentReaders sync.WaitGroup
}

// acceptLoop takes connections until the listener is closed.
func (t *Transport) acceptLoop(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			if t.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			t.log.Error("peer: cannot accept connections", "err", err)
			concurrent.Sleep(t.ctx, acceptPause)
			continue
		}
		t.accept(conn)
	}
}

// accept starts to serve a connection.
func (t *Transport) accept(conn net.Conn) {
	if err := t.admit(conn); err != nil {
		conn.Close()
		t.logRefusal(conn, hello{}, err)
		return
	}
	t.wg.Go(func() {
		defer t.dismiss(conn)
		t.serveInbound(conn)
	})
}

// admit notes an accepted connection, unless there are too many.
func (t *Transport) admit(conn net.Conn) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return ErrClosed
	}
	if len(t.accepted) >= t.cfg.MaxInbound {
		return fmt.Errorf("peer: connection limit reached (%d peer connections)", len(t.accepted))
	}
	t.accepted[conn] = struct{}{}
	return nil
}

// dismiss closes an admitted connection and forgets it.
func (t *Transport) dismiss(conn net.Conn) {
	t.mu.Lock()
	delete(t.accepted, conn)
	t.mu.Unlock()
	conn.Close()
}

// serveInbound greets an accepted connection and serves its purpose to the end.
func (t *Transport) serveInbound(conn net.Conn) {
	tcp, first := conn, t.cfg.HandshakeTimeout
	tune(tcp, 0) // a stranger has timeouts of its own
	if t.cfg.StrangerTimeout != nil {
		first = max(first, t.cfg.StrangerTimeout())
	}
	conn = sock.Wrap(conn)
	if err := conn.SetDeadline(time.Now().Add(first)); err != nil {
		return
	}
	conn, err := t.protect(conn)
	if err != nil {
		t.logRefusal(conn, hello{}, err)
		return
	}
	unread, taken := t.offer(conn)
	if taken {
		return
	}
	tune(tcp, keepAliveIdle+keepAliveInterval)
	h, err := t.receiveHello(unread)
	if err == nil {
		h, err = t.answerVersionQuery(conn, h)
	}
	if err == nil {
		err = t.checkName(conn, h)
	}
	if err == nil {
		err = t.checkHello(h)
	}
	if err == nil && h.purpose != purposeReverse {
		err = t.checkInstance(h, remoteIP(tcp))
	}
	switch {
	case err != nil:
	case h.purpose == purposeSnapshot:
		err = t.serveSnapshot(conn, h)
	case h.purpose == purposeUrgent:
		err = t.serveUrgent(conn, h)
	case h.purpose == purposeEcho:
		t.serveEcho(conn, h)
	case h.purpose == purposeReverse:
		tune(tcp, t.cfg.SnapshotIdle)
		err = t.serveReverse(conn, h)
	default:
		err = t.serveMessages(&inbound{conn: conn, hello: h, reverse: isReverse(tcp)})
	}
	if err == nil {
		return
	}
	t.logRefusal(conn, h, err)
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		if refused.Refusal != RefusedLogin {
			_, _ = conn.Write(t.answer(h, refused)) // who is refused may be gone
		}
		linger(conn)
	}
}

// checkHello returns a *RefusedError for a connection that is not for this server.
func (t *Transport) checkHello(h hello) error {
	refused := h.check(t.cfg.ServerID, *t.own.Load())
	if !t.cfg.Service.fits(h.service) {
		refused = refuseService(t.cfg.ServerID, t.cfg.Service, h.from, h.service)
	}
	if refused == nil {
		return nil
	}
	astray := h.unlisted && h.instance.Moving // perhaps a staging copy, which says nothing about this ensemble
	if r := refused.Refusal; t.cfg.Foreign != nil && !astray && (r == RefusedCluster || r == RefusedService) {
		t.cfg.Foreign(Caller{Server: h.from, Cluster: h.clusterID, Member: h.member, Lineage: h.lineage}, refused)
	}
	return refused
}

// answer is this server's greeting in response to h; refused is nil when it accepts.
func (t *Transport) answer(h hello, refused *RefusedError) []byte {
	o := offer{service: t.cfg.Service, lineage: t.lineage()}
	if h.instance.ID != 0 {
		o.instance = t.cfg.Instance.ID
	}
	return appendExtendedAnswer(refused, o)
}

func (t *Transport) lineage() string {
	if t.cfg.Lineage == nil {
		return ""
	}
	return t.cfg.Lineage()
}

// offer gives a connection that is no peer's to who may want it. same has what is still to be read of the greeting.
func (t *Transport) offer(conn net.Conn) (same net.Conn, taken bool) {
	if t.cfg.Strangers == nil {
		return conn, false
	}
	first := make([]byte, strangerBytes)
	n, err := io.ReadFull(conn, first)
	same = sock.Unread(conn, bytes.Clone(first[:n]))
	if err != nil {
		return same, false
	}
	if string(first) != greetingMagic[:strangerBytes] && conn.SetDeadline(time.Time{}) == nil && t.cfg.Strangers(same, first) {
		return same, true
	}
	return same, conn.SetDeadline(time.Now().Add(t.cfg.HandshakeTimeout)) != nil
}

// strangerBytes are enough to tell a peer's connection from others.
const strangerBytes = 4

// serveMessages delivers a peer's messages until the connection ends. An error is one of the handshake.
func (t *Transport) serveMessages(in *inbound) error {
	conn, h := in.conn, in.hello
	in.up, in.done = make(chan struct{}), make(chan struct{})
	defer close(in.done)
	old, refused := t.enter(in)
	if refused != nil {
		return refused
	}
	defer t.leave(in)
	if p := (*t.peers.Load())[h.from]; p != nil && !in.reverse {
		p.dropUnusedReverse() // before the answer, after which the peer offers a new one
	}
	_, err := conn.Write(t.answer(h, nil))
	if err == nil {
		err = conn.SetDeadline(time.Time{})
	}
	if old != nil {
		// The peer started again, or gave up a connection whose end has not arrived here.
		same := h.instance == old.hello.instance && h.identity == old.hello.identity
		old.renewed.Store(err == nil && same)
		old.conn.Close()
		<-old.done
	}
	if err != nil {
		return err
	}
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		t.reached.Store(new(local.String()))
	}
	t.log.Info("peer: up", "from", member.Number(h.from), "raft", h.raftID.String(), "addr", conn.RemoteAddr())
	t.cfg.Handler.PeerUp(h.from, h.raftID)
	close(in.up)
	if p := (*t.peers.Load())[h.from]; p != nil {
		p.showedUp()
	}
	err = t.deliver(conn, in)
	if t.endUrgent(in); in.renewed.Load() {
		return nil
	}
	t.cfg.Handler.PeerDown(h.from, h.raftID)
	level := slog.LevelInfo
	if errors.Is(err, ErrMalformed) || errors.Is(err, errChecksum) {
		level = slog.LevelError
	}
	t.log.Log(t.ctx, level, "peer: down", "from", member.Number(h.from), "raft", h.raftID.String(), "addr", conn.RemoteAddr(), "err", err)
	return nil
}

// deliver reads messages until the connection ends or something on it is not a message.
func (t *Transport) deliver(conn net.Conn, in *inbound) error {
	counted, stop := withReceipts(conn)
	defer stop()
	r := newFrameReader(counted)
	if t.cfg.Receiving != nil {
		r.receiving = func() { t.cfg.Receiving(in.hello.raftID) }
	}
	for {
		m, err := r.next()
		if err != nil {
			return err
		}
		in.delivered.Add(1)
		t.locate(m, conn.RemoteAddr())
		t.cfg.Handler.Deliver(m)
	}
}

// locate says where the sender of a probe or a join is, if it listens on all its addresses and names none: where it is
// dialled already, by name or with success, or else where its connection comes from.
func (t *Transport) locate(m *Message, remote net.Addr) {
	var told []Member
	switch m.Kind {
	case KindProbe:
		told = m.Probe.Members
	case KindJoin:
		told = []Member{m.Join.Member}
	default:
		return
	}
	for i := range told {
		if told[i].RaftID != m.From || told[i].PeerAddr == "" || !member.Nowhere(told[i].PeerAddr) {
			continue
		}
		if p := (*t.peers.Load())[m.From.Server()]; p != nil && (p.connected() || !member.IsIP(p.address())) {
			told[i].PeerAddr = p.whereabouts().addr
		} else if tcp, ok := remote.(*net.TCPAddr); ok {
			if _, port, err := net.SplitHostPort(told[i].PeerAddr); err == nil {
				told[i].PeerAddr = net.JoinHostPort(tcp.IP.String(), port)
			}
		}
	}
	if m.Kind == KindJoin {
		m.Join.Member = told[0]
	}
}

// enter makes in the connection from its server and returns the one that it takes over from.
func (t *Transport) enter(in *inbound) (old *inbound, refused *RefusedError) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// Again, because the identity may have changed since; from here on SetIdentity finds in.
	if refused := in.hello.check(t.cfg.ServerID, *t.own.Load()); refused != nil {
		return nil, refused
	}
	old = t.inbound[in.hello.from]
	// A proxy may keep the connection of a server that has vanished, and whose successor now answers at its address.
	p := (*t.peers.Load())[in.hello.from]
	successor := p != nil && in.hello.instance.ID != 0 && p.connected() && p.hasAnswered(in.hello.instance.ID)
	if old != nil && !successor && t.isMember(old.hello.raftID) && !t.isMember(in.hello.raftID) {
		return nil, &RefusedError{Refusal: RefusedTwin, Reason: fmt.Sprintf("server %d is already connected, from %v; give each server a unique id, or wait a few seconds if it has just lost its disk",
			member.Number(in.hello.from), old.conn.RemoteAddr())}
	}
	t.inbound[in.hello.from] = in
	t.instances.admit(in)
	return old, nil
}

func (t *Transport) leave(in *inbound) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.inbound[in.hello.from] == in {
		delete(t.inbound, in.hello.from)
	}
}

// logRefusal tells of a connection that was not taken, but not of each one of a row.
func (t *Transport) logRefusal(conn net.Conn, h hello, err error) {
	if err == io.EOF || sock.IsReset(err) || errors.Is(err, syscall.EPIPE) { // an abandoned attempt, or a port check
		t.log.Debug("peer: a connection was closed before its handshake", "addr", conn.RemoteAddr())
		return
	}
	if refusalOf(err) == RefusedInstance && t.instances.isRecent(h) {
		return
	}
	if t.ctx.Err() == nil && t.tellRefusal(refusalKey{server: h.from, refusal: refusalOf(err)}) {
		t.log.Warn("peer: refused a connection", "addr", conn.RemoteAddr(), "from", member.Number(h.from), "err", err)
	}
}

// tellRefusal says whether a refusal is worth a line.
func (t *Transport) tellRefusal(key refusalKey) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if last, ok := t.refusals[key]; ok && now.Sub(last) < logAgainAfter {
		return false
	}
	if len(t.refusals) >= maxRefusalsKept {
		clear(t.refusals)
	}
	t.refusals[key] = now
	return true
}

// linger ends a connection so that what was written last arrives: closing it with bytes unread would make the kernel
// throw away both directions.
func linger(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // conn is closed next in any case
	}
	_ = conn.SetReadDeadline(time.Now().Add(lingerTimeout))
	_, _ = io.Copy(io.Discard, conn)
}

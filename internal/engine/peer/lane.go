package peer

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sock"
)

// lane is the queue in front of one connection to a peer. Whoever has dialled the connection calls serve:
//
//	Send ─ append ─► pending ─┐ swap   writing ─ one Write ─► conn
//	                  ▲       └──────────►│
//	                  └───── spare ◄──────┘
//
// len(pending) + writing <= MaxPendingBytes. pending is empty while conn is nil.
type lane struct {
	// Constant.
	t      *Transport
	server uint16

	mu       sync.Mutex
	filled   sync.Cond // pending is no longer empty, or conn is another
	conn     net.Conn  // after the handshake; nil while there is none
	receipts *receipts // of conn
	cause    error     // why the last conn ended
	pending  []byte    // frames
	writing  int       // bytes that the writer took from pending and has not written yet
	spare    []byte
	// smallWrites counts, of the writes from large buffers, those in a row that were small.
	smallWrites int
}

func (l *lane) init(t *Transport, server uint16) { l.t, l.server, l.filled.L = t, server, &l.mu }

// attach makes conn the connection that send uses.
func (l *lane) attach(conn net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn, l.cause, l.receipts = conn, nil, newReceipts()
}

// end drops the connection, if there is one.
func (l *lane) end(cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropLocked(l.conn, cause)
}

func (l *lane) send(m *Message) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil {
		return false
	}
	before := len(l.pending)
	l.pending = appendFrame(l.pending, m)
	size := len(l.pending) - before
	if size > frameHeaderBytes+MaxMessageBytes {
		l.t.log.Error("peer: message is too long to be sent", "to", member.Number(l.server), "kind", m.Kind, "bytes", size)
	} else if len(l.pending)+l.writing <= l.t.cfg.MaxPendingBytes {
		l.receipts.expect(size)
		if before == 0 && l.writing == 0 && confirmsRead(m) {
			l.pending = slices.Delete(l.pending, 0, sock.TryWrite(l.conn, l.pending))
		}
		if before == 0 && len(l.pending) > 0 {
			l.filled.Signal()
		}
		return true
	}
	l.pending = l.pending[:before]
	return false
}

// confirmsRead says whether m is a step of raft's ReadIndex, for which a linearizable read waits. Send writes these to
// an idle connection itself: waking the writer takes longer than the write, and there is nothing to batch them with.
func confirmsRead(m *Message) bool {
	if m.Kind != KindRaft {
		return false
	}
	switch m.Raft.GetType() {
	case pb.MsgReadIndex, pb.MsgReadIndexResp:
		return true
	case pb.MsgHeartbeat, pb.MsgHeartbeatResp:
		return len(m.Raft.GetContext()) > 0
	}
	return false
}

func (l *lane) connected() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn != nil
}

// drop ends conn and forgets what was queued for it, if it still is the connection.
func (l *lane) drop(conn net.Conn, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropLocked(conn, cause)
}

func (l *lane) dropLocked(conn net.Conn, cause error) {
	if conn == nil || l.conn != conn {
		return
	}
	l.conn, l.cause = nil, cause
	l.pending = nil
	l.filled.Signal()
	conn.Close()
}

// serve writes what is queued until the connection ends, and returns why it did. For ask, see receipts.supervise.
func (l *lane) serve(conn net.Conn, ask func(context.Context) bool) error {
	ctx, cancel := context.WithCancel(l.t.ctx)
	var watchers sync.WaitGroup
	r := l.receipts
	watchers.Go(func() { l.drop(conn, r.read(conn)) })
	watchers.Go(func() {
		if err := r.supervise(ctx, max(l.t.cfg.HandshakeTimeout/2, stalledTimeout), ask); err != nil {
			l.drop(conn, err)
		}
	})
	for {
		buf := l.take(conn)
		if buf == nil {
			break
		}
		if err := l.write(conn, buf); err != nil {
			l.drop(conn, err)
		}
		l.giveBack(buf)
	}
	cancel()
	watchers.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cause
}

// take waits for something to write and takes all of it; nil means that conn has ended.
func (l *lane) take(conn net.Conn) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.conn == conn && len(l.pending) == 0 {
		l.filled.Wait()
	}
	if l.conn != conn {
		return nil
	}
	buf := l.pending
	l.pending, l.spare, l.writing = l.spare, nil, len(buf)
	return buf
}

// giveBack ends the writing of what take returned. A large buffer is kept until many writes in a row have hardly used
// it.
func (l *lane) giveBack(buf []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writing = 0
	if cap(buf) > keepBufferBytes {
		l.smallWrites++
		if len(buf) >= cap(buf)/8 {
			l.smallWrites = 0
		}
		if l.smallWrites >= maxSmallWrites {
			return
		}
	}
	l.spare = buf[:0]
}

// write writes buf, usually in one system call. Its deadline is for each part, so that a long queue to a slow peer is
// no failure.
func (l *lane) write(conn net.Conn, buf []byte) error {
	for len(buf) > 0 {
		part := buf[:min(len(buf), maxWriteBytes)]
		if err := conn.SetWriteDeadline(time.Now().Add(l.t.cfg.WriteTimeout)); err != nil {
			return err
		}
		if _, err := conn.Write(part); err != nil {
			return err
		}
		buf = buf[len(part):]
	}
	return nil
}

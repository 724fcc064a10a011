package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/sock"
	"gopherwood/zk"
)

// minimal is a server that exchanges the messages of OpWatch, OpNotify and OpConnect and does nothing else: it has no
// tree, sessions, log or peers. It acknowledges every request, and a set notifies every connection that watches
// anything, after an append if there is a log.
type minimal struct {
	mu       sync.Mutex // guards the lists, the log, and writing to any connection
	log      *appender  // nil: there is none
	once     []net.Conn // have read with a watch since the last set
	always   []net.Conn // have a persistent watch
	event    []byte
	handlers sync.WaitGroup
}

// ServeMinimal is the minimal server's main. It prints its address to out, and serves until in ends and its clients
// have disconnected. With a dir it makes a durable append there for each set: no server that keeps what it is told can
// do less.
func ServeMinimal(in io.Reader, out io.Writer, dir string) (err error) {
	var m minimal
	if dir != "" {
		if m.log, err = openAppender(dir); err != nil {
			return err
		}
		defer m.log.close()
	}
	l, err := (&net.ListenConfig{KeepAlive: -1}).Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err == nil {
		l, err = sock.WrapListener(l) // as cheap as the servers have it
	}
	if err != nil {
		return err
	}
	defer l.Close()
	go func() {
		_, _ = io.Copy(io.Discard, in)
		_ = l.Close()
	}()
	_, err = fmt.Fprintln(out, l.Addr())
	for err == nil {
		var nc net.Conn
		if nc, err = l.Accept(); err == nil {
			m.handlers.Go(func() { m.serve(sock.Wrap(nc)) })
		}
	}
	if !errors.Is(err, net.ErrClosed) {
		return err
	}
	m.handlers.Wait()
	return nil
}

// serve answers one client until it closes its session or disconnects.
func (m *minimal) serve(nc net.Conn) {
	defer nc.Close()
	c := conn{nc: nc, in: make([]byte, minimalBufferBytes)}
	for greeted, last := false, false; !last; {
		frame, err := c.await()
		if err != nil {
			return
		}
		b, mark := wire.BeginFrame(c.out[:0])
		m.mu.Lock()
		if greeted {
			b, last = m.answer(b, nc, frame)
		} else {
			granted := wire.ConnectResponse{TimeOut: int32(sessionTimeout.Milliseconds()), SessionID: 1, Passwd: make([]byte, 16), HasReadOnly: true}
			b, greeted = granted.Append(b), true
		}
		if err = wire.EndFrame(b, mark); err == nil {
			_, err = nc.Write(b)
		}
		m.mu.Unlock()
		if c.out = b; err != nil {
			return
		}
	}
}

// answer appends the reply to a request, and reports whether it is the connection's last.
func (m *minimal) answer(b []byte, nc net.Conn, request []byte) (_ []byte, last bool) {
	d := wire.NewDecoder(request)
	var h wire.RequestHeader
	h.Decode(&d)
	reply := wire.ReplyHeader{Xid: h.Xid}
	if h.Type == zk.OpSetData && m.log != nil && m.log.append() != nil {
		reply.Err = zk.ErrSystem
	}
	b = reply.Append(b)
	switch h.Type {
	case zk.OpAddWatch:
		m.always = append(m.always, nc)
	case zk.OpGetData:
		m.once = append(m.once, nc)
		b = append(b, make([]byte, 4+floorSet+wire.StatSize)...) // as long as a reply with the default value
	case zk.OpSetData:
		m.event = wire.AppendEventFrame(m.event[:0], 0, &wire.WatcherEvent{Type: zk.EventNodeDataChanged, State: zk.StateSyncConnected, Path: d.String()})
		for _, watchers := range [][]net.Conn{m.once, m.always} {
			for _, w := range watchers {
				_, _ = w.Write(m.event) // its own reader notices that it has gone
			}
		}
		m.once = m.once[:0]
	}
	return b, h.Type == zk.OpCloseSession
}

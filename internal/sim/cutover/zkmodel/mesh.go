package zkmodel

import (
	"fmt"
	"net"
	"time"

	"gopherwood/internal/coord/migration/zab"
)

// mesh is the connections between election ports (QuorumCnxManager). Of two servers' connections only the one that the
// higher sid has opened stays.
type mesh struct {
	p        *process
	receive  func(sid int64, v zab.Vote)
	listener net.Listener
	conns    map[int64]net.Conn
	dialling map[int64]bool
	last     map[int64][]byte // the last message for each server, which every new connection begins with
	closed   bool
}

func openMesh(p *process, receive func(int64, zab.Vote)) *mesh {
	m := &mesh{p: p, receive: receive, conns: map[int64]net.Conn{}, dialling: map[int64]bool{}, last: map[int64][]byte{}}
	m.listener = p.listen(ElectionPort, m.accept)
	return m
}

func (m *mesh) close() {
	m.closed = true
	_ = m.listener.Close()
	for _, c := range m.conns {
		hangUp(c)
	}
}

func (m *mesh) send(sid int64, v zab.Vote) {
	if sid == m.p.id {
		m.p.after(0, func() { m.deliver(sid, v) })
		return
	}
	m.last[sid] = v.Append(nil)
	if c := m.conns[sid]; c != nil {
		send(c, m.last[sid])
	} else if l, ok := m.p.line(sid); ok {
		m.connect(sid, fmt.Sprintf("%s:%d", l.Host, l.ElectionPort()))
	}
}

func (m *mesh) deliver(sid int64, v zab.Vote) {
	if !m.closed {
		m.receive(sid, v)
	}
}

func (m *mesh) connect(sid int64, addr string) {
	if m.dialling[sid] {
		return
	}
	m.dialling[sid] = true
	go func() {
		c, err := m.p.dial(addr, connectTimeout)
		m.p.handle(func() {
			if delete(m.dialling, sid); err == nil {
				m.greet(sid, c)
			}
		})
	}()
}

func (m *mesh) greet(sid int64, c net.Conn) {
	own, _ := m.p.line(m.p.id)
	send(c, (&zab.Greeting{SID: m.p.id, Addrs: []string{fmt.Sprintf("%s:%d", own.Host, ElectionPort)}}).Append(nil))
	if sid > m.p.id || m.closed {
		hangUp(c) // it calls back
		return
	}
	m.adopt(sid, c)
}

func (m *mesh) accept(c net.Conn) {
	_ = c.SetReadDeadline(time.Now().Add(syncTimeout))
	g, err := zab.ReadGreeting(c)
	_ = c.SetReadDeadline(time.Time{})
	m.p.handle(func() {
		switch {
		case err != nil || m.closed || g.SID == m.p.id:
			hangUp(c)
		case g.SID < m.p.id:
			hangUp(c)
			m.drop(g.SID)
			m.connect(g.SID, g.Addrs[0])
		default:
			m.adopt(g.SID, c)
		}
	})
}

func (m *mesh) drop(sid int64) {
	if c := m.conns[sid]; c != nil {
		hangUp(c)
		delete(m.conns, sid)
	}
}

func (m *mesh) adopt(sid int64, c net.Conn) {
	m.drop(sid)
	m.conns[sid] = c
	send(c, m.last[sid])
	go m.read(sid, c)
}

func (m *mesh) read(sid int64, c net.Conn) {
	for {
		v, err := zab.ReadVote(c)
		if err != nil {
			break
		}
		m.p.handle(func() { m.deliver(sid, v) })
	}
	m.p.handle(func() {
		if m.conns[sid] == c {
			m.drop(sid)
		}
	})
}

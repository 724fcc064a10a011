package zkmodel

import (
	"net"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// clientPort is the clients of one process, and what they wait for.
type clientPort struct {
	conns       map[*clientConn]bool
	syncs       []*clientConn // that wait for a sync, oldest first
	heard       map[int64]bool
	lastSession int64
}

func (p *process) openClientPort() {
	p.clients = clientPort{conns: map[*clientConn]bool{}, heard: map[int64]bool{}}
	p.clients.lastSession = p.id<<56 | int64(uint64(time.Now().UnixMilli())<<24>>8)
	p.listen(ClientPort, func(c net.Conn) { (&clientConn{p: p, conn: c}).serve() })
}

// stopServing disconnects all clients.
func (p *process) stopServing() {
	p.serving, p.clients.syncs = false, nil
	for c := range p.clients.conns {
		c.close()
	}
}

// takeHeard returns the sessions that were heard from since the last call.
func (cp *clientPort) takeHeard() map[int64]bool {
	heard := cp.heard
	cp.heard = map[int64]bool{}
	return heard
}

func (cp *clientPort) applied(x *tree.Txn) {
	for c := range cp.conns {
		switch {
		case c.session != x.Session:
		case c.waiting != nil && c.waiting.cxid == x.Cxid && c.waiting.op != zk.OpSync:
			c.answerTxn(x)
		case x.Type == zk.OpCloseSession:
			c.close()
		}
	}
}

func (cp *clientPort) synced() {
	if len(cp.syncs) > 0 {
		cp.syncs[0].answerSync()
		cp.syncs = cp.syncs[1:]
	}
}

func (cp *clientPort) revalidated(session int64, alive bool) {
	for c := range cp.conns {
		if c.session == session && !c.established {
			c.answerConnect(alive)
		}
	}
}

package server

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// partitioned is a Replicator whose server believes in its leader, but whose requests are delayed while cut is set.
// The tests order their own access with synctest.Wait.
type partitioned struct {
	*replicator
	cut     bool
	pending []proposal

	proposing sync.Mutex // the renewer and the housekeeper may call Propose at once
}

func (p *partitioned) Propose(data []byte, w replica.Waiter) error {
	p.proposing.Lock()
	defer p.proposing.Unlock()
	p.pending = append(p.pending, proposal{from: p.replicator, data: data, w: w})
	if !p.cut {
		p.deliver()
	}
	return nil
}

func (p *partitioned) ReadIndex(w replica.Waiter) { _ = p.Propose(nil, w) }

func (p *partitioned) deliver() {
	pending := p.pending
	p.pending = nil
	for _, one := range pending {
		p.add(one)
	}
}

func (p *partitioned) heal() {
	p.cut = false
	p.deliver()
	synctest.Wait()
}

// housekeep lets d pass on the fake clock.
func (p *partitioned) housekeep(d time.Duration) {
	for ; d > 0; d -= p.server.reportEvery() {
		time.Sleep(p.server.reportEvery())
		p.server.Housekeep(p.server.Age())
		synctest.Wait()
	}
}

// hello begins a handshake with a session timeout of 4 s.
func (p *partitioned) hello(req wire.ConnectRequest) *rawClient {
	req.TimeOut = 4000
	c := newClient(p.t, p.pipe(1))
	b, mark := wire.BeginFrame(nil)
	c.write(endFrame(req.Append(b), mark))
	synctest.Wait()
	return c
}

// partition cuts off the second of three servers. It also returns a client of the first, and its request to reconnect.
func partition(t *testing.T) (*partitioned, *rawClient, wire.ConnectRequest) {
	e := newEnsemble(t, 3, nil)
	c := newClient(t, e.pipe(0))
	c.connect()
	synctest.Wait()
	p := &partitioned{replicator: e.members[1], cut: true}
	p.server.rep = p
	return p, c, wire.ConnectRequest{SessionID: c.session, Passwd: c.passwd}
}

func TestStalledHandshakeIsClosed(t *testing.T) {
	for name, prepare := range map[string]func(*partitioned, *wire.ConnectRequest){
		"attach":    func(*partitioned, *wire.ConnectRequest) {},
		"create":    func(_ *partitioned, r *wire.ConnectRequest) { r.SessionID = 0 },
		"catch up":  func(_ *partitioned, r *wire.ConnectRequest) { r.LastZxidSeen = 99 },
		"leader":    func(p *partitioned, _ *wire.ConnectRequest) { p.lead(1) },
		"no leader": func(p *partitioned, _ *wire.ConnectRequest) { p.lead(-1) },
		"turnstile": func(p *partitioned, _ *wire.ConnectRequest) { fill(&p.server.openings) },
		"old connection": func(p *partitioned, r *wire.ConnectRequest) {
			p.server.setSessionConn(r.SessionID, &conn{dead: true}) // its reader never ends
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				p, elsewhere, req := partition(t)
				prepare(p, &req)
				const limit = 1500 * time.Millisecond
				began, c := time.Now(), p.hello(req)
				p.housekeep(limit)
				c.ended()
				p.hello(req).ended()
				if took := time.Since(began); took > limit {
					t.Errorf("two handshakes were closed after %v", took)
				}
				p.heal()
				elsewhere.create("/still-attached", "", zk.ModeEphemeral)
			})
		})
	}
}

func TestHandshakeSurvivesFastFailover(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, req := partition(t)
		p.lead(-1)
		c := p.hello(req)
		p.housekeep(time.Second)
		p.lead(2)
		p.heal()
		c.frame()
		c.create("/a", "", zk.ModeEphemeral)
	})
}

func TestHandshakeQueuesInSlowEnsemble(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, req := partition(t)
		fill(&p.server.openings)
		c := p.hello(req)
		for range 5 {
			p.housekeep(time.Second)
			p.deliver()
		}
		p.heal()
		for range maxOpenings {
			p.server.openings.Leave()
		}
		c.frame()
		c.create("/a", "", zk.ModeEphemeral)
	})
}

// The quorum is lost between its confirmation and the attach, which commits late. That costs the client a reconnect, but
// neither its session nor its ephemeral nodes.
func TestLateAttachKeepsSession(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, elsewhere, req := partition(t)
		elsewhere.create("/lock", "", zk.ModeEphemeral)
		c := p.hello(req)
		p.deliver()
		synctest.Wait()
		p.housekeep(2 * time.Second)
		c.ended()
		p.deliver()
		if synctest.Wait(); len(p.pending) > 0 {
			t.Error("a closed handshake proposed a second attach")
		}
		again := newClient(t, p.pipe(0))
		again.handshake(&req)
		if _, stat, _ := again.get("/lock", false); stat.EphemeralOwner != req.SessionID {
			t.Errorf("the lock is %+v", stat)
		}
	})
}

func TestReadBarrier(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, _ := partition(t)
		if ReadBarrier(p.server, time.Second) == nil {
			t.Error("passed without a quorum")
		}
		p.heal()
		if err := ReadBarrier(p.server, time.Second); err != nil {
			t.Error(err)
		}
	})
}

// fill takes all free places of a turnstile.
func fill(t *admission.Turnstile) {
	for t.TryEnter() {
	}
}

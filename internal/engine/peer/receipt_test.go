package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/test/virtualtime"
)

// sidecar is a proxy that keeps taking the bytes of connections that lead nowhere any more.
type sidecar struct{ generation atomic.Int32 }

func (s *sidecar) forget() { s.generation.Add(1) }

func (s *sidecar) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	generation := s.generation.Load()
	pump := func(to, from net.Conn) {
		for buf := make([]byte, 4096); ; {
			n, err := from.Read(buf)
			if s.generation.Load() == generation {
				if _, _ = to.Write(buf[:n]); err != nil {
					to.Close()
				}
			}
			if err != nil {
				from.Close()
				return
			}
		}
	}
	go pump(conn, far)
	go pump(far, conn)
	return near, nil
}

// wantDelivery sends until a message arrives.
func wantDelivery(t *testing.T, from, to *rig, m *Message) {
	t.Helper()
	guarded.Until(t, "a message arrives", func() bool {
		from.Send(to.cfg.ServerID, m)
		return len(to.messages) > 0
	})
}

func TestConnectionThatStopsDeliveringIsReplaced(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]*Message{"main": {Kind: KindProbe}, "urgent": {Kind: KindApp, To: id2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var proxy sidecar
			a, b := start(t, 1, func(c *Config, _ *recorder) { c.Dial = proxy.dial }), start(t, 2, nil)
			link(t, a, b)
			guarded.Until(t, "the urgent connection", (*a.peers.Load())[2].urgent.connected)
			proxy.forget()
			wantDelivery(t, a, b, m)
			for len(b.events) > 0 {
				if event := <-b.events; event != "up "+who(1, a.cfg.RaftID) {
					t.Errorf("%s, which would start an election", event)
				}
			}
		})
	}
}

func TestReplacementOfAVanishedServerIsAdmittedBehindProxies(t *testing.T) {
	t.Parallel()
	var proxy sidecar
	addr := freeAddr(t)
	a := start(t, 1, func(c *Config, _ *recorder) { c.Dial = proxy.dial })
	b := start(t, 2, func(c *Config, _ *recorder) { c.Dial, c.Listen = proxy.dial, addr })
	link(t, a, b)
	a.SetMembers([]member.ID{a.cfg.RaftID, b.cfg.RaftID})
	proxy.forget()
	b.Close()
	b = start(t, 2, func(c *Config, _ *recorder) { c.Listen, c.RaftID, c.ClusterID = addr, c.RaftID+1, 0 })
	b.SetPeers(map[uint16]string{1: a.addr()})
	wantDelivery(t, a, b, &Message{Kind: KindProbe})
	wantDelivery(t, b, a, &Message{Kind: KindProbe})
}

// A server that is late to connect after a restart of all cannot tell the others of writes that only it has.
func TestEverySignOfLifeStartsADialBesideThoseThatHang(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p := newOutbound(&Transport{ctx: ctx}, 2, "peer:1")
		p.t.cfg.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			dials.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		go func() { _, _, _ = p.dial(ctx, func() []route { return []route{{addr: p.addr}} }, time.Hour, p.retry) }()
		for range 3 {
			p.retryNow()
			time.Sleep(2 * redialAfter)
		}
		if dials.Load() != 4 {
			t.Errorf("%d dials after three signs of life", dials.Load())
		}
	})
}

func TestOnlyAConnectionThatIsWorseThanANewOneIsGivenUp(t *testing.T) {
	const never, timeout = time.Hour, 5 * time.Second
	for name, c := range map[string]struct {
		receipt, answer time.Duration // from the start
		want            error
	}{
		"a broken connection": {never, 0, errStalled},
		"TCP's backoff":       {3 * time.Second, 2 * time.Second, errStalled},
		"a vanished server":   {never, never, errSilent},
		"a paused server":     {4*time.Second + time.Millisecond, 4 * time.Second, nil},
		"a slow link":         {2 * time.Second, 5 * time.Second, nil},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			r, began := newReceipts(), time.Now()
			r.expect(10)
			defer time.AfterFunc(c.receipt, func() { _ = r.take(10) }).Stop()
			err := r.supervise(ctx, timeout, func(ctx context.Context) bool {
				return concurrent.Sleep(ctx, c.answer-time.Since(began))
			})
			if !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
		})
	}
}

func TestReceiptFromBeforeAnOutageDoesNotProlongIt(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const outage = 2 * time.Second
		r, began := newReceipts(), time.Now()
		r.expect(10)
		time.AfterFunc(outage, func() { _ = r.take(5) })
		ask := func(ctx context.Context) bool { return concurrent.Sleep(ctx, outage-time.Since(began)) }
		if err := r.supervise(t.Context(), stalledTimeout, ask); time.Since(began) >= outage+receiptPatience {
			t.Errorf("%v after %v of virtual time", err, time.Since(began))
		}
	})
}

func TestReceiverThatPushesBackKeepsItsConnection(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		near, far := net.Pipe()
		var tasks sync.WaitGroup
		defer tasks.Wait()
		reader, stop := withReceipts(far)
		defer stop()
		r := newReceipts()
		r.expect(10)
		tasks.Go(func() { _, _ = near.Write(make([]byte, 10)) })
		tasks.Go(func() { _ = r.read(near) })
		if _, err := io.ReadFull(reader, make([]byte, 5)); err != nil {
			t.Fatal(err)
		}
		if err := r.supervise(ctx, stalledTimeout, func(context.Context) bool { return true }); err != nil {
			t.Error(err)
		}
	})
}

func TestLostSYNIsRepeatedBesideTheFirst(t *testing.T) {
	var waiting atomic.Bool
	b := start(t, 2, nil)
	a := start(t, 1, func(c *Config, _ *recorder) {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if waiting.Swap(true) {
				return new(net.Dialer).DialContext(ctx, "tcp", addr)
			}
			defer waiting.Store(false)
			<-ctx.Done()
			return nil, ctx.Err()
		}
	})
	a.SetPeers(map[uint16]string{2: b.addr()})
	wantDelivery(t, a, b, &Message{Kind: KindProbe})
}

func TestHandshakeThatHangsInAProxyEndsWhenThePeerCalls(t *testing.T) {
	t.Parallel()
	var away, hanging atomic.Bool
	b := start(t, 2, nil)
	a := start(t, 1, func(c *Config, _ *recorder) {
		c.HandshakeTimeout = time.Hour
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if !away.Load() {
				return new(net.Dialer).DialContext(ctx, "tcp", addr)
			}
			near, _ := net.Pipe()
			hanging.Store(true)
			return near, nil
		}
	})
	link(t, a, b)
	p := (*a.peers.Load())[2]
	guarded.Until(t, "the urgent connection", p.urgent.connected)
	away.Store(true)
	p.main.end(errSilent)
	guarded.Until(t, "a hanging handshake", hanging.Load)
	away.Store(false)
	guarded.Until(t, "connected", func() bool {
		(*b.peers.Load())[1].main.end(errSilent) // so that it calls
		return a.Connected(2)
	})
}

// smallPackets is a connection whose large writes fail.
type smallPackets struct{ net.Conn }

func (c smallPackets) Write(b []byte) (int, error) {
	if len(b) > 1400 {
		return len(b), c.Close()
	}
	return c.Conn.Write(b)
}

func TestEchoFindsALinkThatLosesLargePackets(t *testing.T) {
	a, b := start(t, 1, nil), start(t, 2, func(c *Config, _ *recorder) {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			return smallPackets{conn}, err
		}
	})
	link(t, a, b)
	if good, bad := a.LosesLargePackets(t.Context(), 2), b.LosesLargePackets(t.Context(), 1); good || !bad {
		t.Errorf("the good link loses packets: %v; the bad one: %v", good, bad)
	}
	wantDelivery(t, b, a, &Message{Kind: KindProbe})
}

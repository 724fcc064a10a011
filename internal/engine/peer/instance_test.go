package peer

import (
	"net"
	"testing"
)

// answerAsOlder answers a query as an older version does: 0.4.0 with an offer, and earlier ones without.
func answerAsOlder(t *testing.T, l net.Listener, o *offer) {
	t.Helper()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if h, err := readHello(conn); err != nil || h != versionQuery(1, 2) {
		t.Fatalf("hello %+v, %v", h, err)
	}
	answer := appendAnswer(0, "")
	if o != nil {
		answer = appendExtendedAnswer(nil, *o)
	}
	if _, err := conn.Write(answer); err != nil {
		t.Fatal(err)
	}
}

func TestCopyIsRefused(t *testing.T) {
	a, b := start(t, 1, nil), start(t, 2, nil)
	link(t, a, b)
	a.wantEvents(t, "up 2 2-a2")
	refused := func(when string) {
		for name, h := range map[string]hello{
			"a copy":            {from: 2, instance: Instance{ID: 2}},
			"a copy of 0.4.0":   {from: 2},
			"a server it added": {from: 4, instance: Instance{ID: 2}, unlisted: true},
			"one that lists the original too": {
				from: 4, instance: Instance{ID: 2}, list: digestOf(map[uint16]string{1: a.addr(), 2: "copy:1"}),
			},
		} {
			h.to, h.clusterID, h.extended = 1, 0xc1, true
			for _, h.purpose = range []purpose{purposeMessages, purposeUrgent, purposeSnapshot} {
				if err := greet(dialRaw(t, a.addr()), h, guard); refusalOf(err) != RefusedInstance {
					t.Errorf("%s, %s, for %v: %v", name, when, h.purpose, err)
				}
			}
		}
	}
	refused("while the original runs")
	b.Send(1, numbered(1))
	receive(t, a.messages, "the original's message")
	b.Close()
	a.wantEvents(t, "down 2 2-a2")
	refused("after the original has stopped")

	moved := start(t, 2, func(c *Config, _ *recorder) { c.Instance = b.cfg.Instance })
	moved.SetPeers(map[uint16]string{1: a.addr()})
	a.wantEvents(t, "up 2 2-a2")
}

// An older version would take a copy for a member, so it gets only queries before it has called.
func TestOlderPeerAtAnUnlistedAddress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a := start(t, 1, func(c *Config, _ *recorder) { c.Listed = map[uint16]string{2: "127.0.0.1:1"} })
	a.SetPeers(map[uint16]string{2: l.Addr().String()})
	for range 3 {
		answerAsOlder(t, l, &offer{})
	}
	h := hello{purpose: purposeMessages, from: 2, to: 1, identity: identity{id2, 0xc1}}
	if err := greet(dialRaw(t, a.addr()), h, guard); refusalOf(err) != RefusedInstance {
		t.Fatalf("before it was reached: %v", err)
	}
	for range 5 { // the call may have restarted a dial
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if version, _, _ := readGreeting(conn); version == extendedVersion {
			return
		}
		_, _ = conn.Write(appendExtendedAnswer(nil, offer{}))
	}
	t.Error("it gets no hello of its own version")
}

package peer

import (
	"net"
	"strings"
	"testing"
	"time"
)

// answerAsOlder refuses a hello as an older version does: 0.4.0 with an offer, and earlier ones without.
func answerAsOlder(t *testing.T, l net.Listener, o *offer) {
	t.Helper()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if version, _, err := readGreeting(conn); err != nil || version != instanceVersion {
		t.Fatalf("a hello of version %d, %v", version, err)
	}
	refused := refuse(RefusedVersion, "peer format version 4; this server speaks 1")
	answer := appendAnswer(refused.Refusal, refused.Reason)
	if o != nil {
		answer = appendExtendedAnswer(refused, *o)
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
			"a server it added": {from: 4, instance: Instance{ID: 2}, unlisted: true},
			"one that lists the original too": {
				from: 4, instance: Instance{ID: 2}, list: digestOf(map[uint16]string{1: a.addr(), 2: "copy:1"}),
			},
		} {
			h.to, h.clusterID = 1, 0xc1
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

// An older version would take a copy for a member, so it gets only a hello that it refuses.
func TestOlderPeerIsRefused(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	outcomes := make(chan error, 1000)
	a := start(t, 1, func(c *Config, _ *recorder) { c.Dialled = func(_ uint16, err error) { outcomes <- err } })
	a.SetPeers(map[uint16]string{2: l.Addr().String()})
	for _, o := range []*offer{nil, {}} { // 0.3.0 and 0.4.0
		answerAsOlder(t, l, o)
		err := receive(t, outcomes, "outcome")
		if refusalOf(err) != RefusedVersion || !strings.Contains(err.Error(), upgradeStep) {
			t.Fatal(err)
		}
	}
}

// Servers of 0.5.0 begin their first connection with a query.
func TestHelloFollowsQuery(t *testing.T) {
	a := start(t, 1, nil)
	a.SetPeers(nil)
	conn, err := net.Dial("tcp", a.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if answer, err := exchange(conn, versionQuery(2, 1), time.Minute); err != nil || answer.instance == 0 {
		t.Fatalf("the query got %+v, %v", answer, err)
	}
	h := hello{purpose: purposeMessages, from: 2, to: 1, instance: Instance{ID: 7}}
	if err := greet(conn, h, time.Minute); err != nil {
		t.Fatal(err)
	}
}

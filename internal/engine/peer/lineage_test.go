package peer

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
)

func TestLineageInGreetings(t *testing.T) {
	h := hello{purpose: purposeMessages, from: 1, to: 2, instance: rawInstance, service: Service{"replica", "kv"}}
	for _, h.lineage = range []string{"", "old=", "c1:1:2:3:4:c,c2:1:5:6:7"} {
		if got, err := readHello(bytes.NewReader(appendHello(h))); err != nil || got != h {
			t.Errorf("%+v reads as %+v, %v", h, got, err)
		}
		if got, err := readAnswer(bytes.NewReader(appendExtendedAnswer(nil, offer{h.service, h.lineage, 0}))); err != nil || got != (offer{h.service, h.lineage, 0}) {
			t.Errorf("an answer with %q reads as %+v, %v", h.lineage, got, err)
		}
	}
	tooLong := strings.Repeat("1", maxReasonBytes)
	if got, err := readAnswer(bytes.NewReader(appendExtendedAnswer(nil, offer{h.service, tooLong, 0}))); err != nil || got != (offer{h.service, "", 0}) {
		t.Errorf("an answer with a lineage that does not fit reads as %+v, %v", got, err)
	}
}

// dialler starts server 1, which dials server 2 at addr. It reports the calls of Offered and Dialled in their order.
func dialler(t *testing.T, addr string, lineage func() string) <-chan string {
	events := make(chan string, 1000)
	a := start(t, 1, func(c *Config, _ *recorder) {
		c.Lineage = lineage
		c.Offered = func(server uint16, lineage string) { events <- fmt.Sprintf("%d offers %s", server, lineage) }
		c.Dialled = func(server uint16, err error) {
			if err == nil {
				events <- fmt.Sprintf("%d accepts", server)
			} else {
				events <- fmt.Sprintf("%d answers %d", server, refusalOf(err))
			}
		}
	})
	a.SetPeers(map[uint16]string{2: addr})
	return events
}

func theirLineage() string { return "theirs" }

func TestLineageIsOfferedBeforeTheOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		peer func(*Config)
		want []string
	}{
		"same ensemble":  {func(*Config) {}, []string{"2 offers theirs", "2 accepts"}},
		"other ensemble": {func(c *Config) { c.ClusterID = 0xc2 }, []string{"2 offers theirs", fmt.Sprint("2 answers ", uint8(RefusedCluster))}},
		"no lineage":     {func(c *Config) { c.Lineage = nil }, []string{"2 accepts"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, 2, func(cfg *Config, _ *recorder) { cfg.Lineage = theirLineage; c.peer(cfg) })
			events := dialler(t, b.addr(), nil)
			for _, want := range c.want {
				if got := receive(t, events, "event"); got != want {
					t.Fatalf("%q, want %q", got, want)
				}
			}
		})
	}
}

// A server stops when it learns that it was replaced, so the new ensemble must have heard by then what it holds.
func TestReplacedServerTellsItsLineageBeforeItStops(t *testing.T) {
	for want, lineage := range map[string]func() string{"ours": func() string { return "ours" }, "": nil} {
		callers := make(chan Caller, 1000)
		b := start(t, 2, func(c *Config, _ *recorder) {
			c.ClusterID = 0xc2
			c.Foreign = func(c Caller, r *RefusedError) { r.Refusal = RefusedReplaced; callers <- c }
		})
		if got := receive(t, dialler(t, b.addr(), lineage), "outcome"); got != fmt.Sprint("2 answers ", uint8(RefusedReplaced)) || len(callers) < 1 {
			t.Fatalf("%q after %d hellos", got, len(callers))
		}
		if first := <-callers; first.Lineage != want {
			t.Errorf("the hello has the lineage %q, want %q", first.Lineage, want)
		}
	}
}

func TestReplacedServerLearnsItBesideAnAddressThatFails(t *testing.T) {
	b := start(t, 2, func(c *Config, _ *recorder) {
		c.ClusterID = 0xc2
		c.Foreign = func(_ Caller, r *RefusedError) { r.Refusal = RefusedReplaced }
	})
	replaced := make(chan bool, 1000)
	a := start(t, 1, func(c *Config, _ *recorder) {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr != b.addr() {
				return nil, net.ErrClosed
			}
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
		c.Dialled = func(_ uint16, err error) {
			if refusalOf(err) == RefusedReplaced {
				replaced <- true
			}
		}
	})
	a.SetPeers(map[uint16]string{2: "127.0.0.1:1"})
	a.SetAlternates(map[uint16][]string{2: {b.addr()}})
	receive(t, replaced, "refusal")
}

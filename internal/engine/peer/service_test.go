package peer

import (
	"bytes"
	"strings"
	"testing"

	"gopherwood/internal/platform/member"
)

func TestOfferRoundTrip(t *testing.T) {
	for _, s := range []Service{{}, {"ark", ""}, {"replica", "a/b] [version 2 x/y]"}, {"replica", strings.Repeat("é", MaxServiceBytes/2)}} {
		o, err := readAnswer(bytes.NewReader(appendExtendedAnswer(&RefusedError{RefusedBusy, "busy"}, offer{s, "1:2,3", 7})))
		if o != (offer{s, "1:2,3", 7}) || err.Error() != "peer: refused: busy" {
			t.Errorf("%v reads as %+v, %v", s, o, err)
		}
	}
}

func TestServices(t *testing.T) {
	for name, c := range map[string]struct {
		a, b Service
		fit  bool
	}{
		"same name":     {Service{"replica", "kv"}, Service{"replica", "kv"}, true},
		"one unnamed":   {Service{"replica", "kv"}, Service{"replica", ""}, true},
		"other name":    {Service{"replica", "kv"}, Service{"replica", "queue"}, false},
		"other program": {Service{"ark", ""}, Service{"replica", ""}, false},
	} {
		t.Run(name, func(t *testing.T) {
			a := start(t, 1, func(cfg *Config, _ *recorder) { cfg.Service = c.a })
			b := start(t, 2, func(cfg *Config, _ *recorder) { cfg.Service = c.b })
			if c.fit {
				link(t, a, b)
				return
			}
			a.SetPeers(map[uint16]string{2: b.addr()})
			for _, side := range []*rig{a, b} {
				side.log.wantLine(t, "server 2 belongs to", "check the ports")
			}
			if a.Connected(2) {
				t.Error("they are connected")
			}
		})
	}
}

// The refusal of another service's server says nothing about ensembles: that could fence its receiver.
func TestForeignCallers(t *testing.T) {
	callers, outcomes := make(chan Caller, 1000), make(chan Refusal, 1000)
	b := start(t, 2, func(c *Config, _ *recorder) {
		c.ClusterID, c.Service = 0xc2, Service{"replica", "kv"}
		c.Foreign = func(c Caller, r *RefusedError) {
			if r.Refusal == RefusedCluster {
				r.Refusal = RefusedReplaced
				callers <- c
			}
		}
	})
	for name, want := range map[string]Refusal{"kv": RefusedReplaced, "queue": RefusedService} {
		a := start(t, 1, func(c *Config, _ *recorder) {
			c.Service, c.Dialled = Service{"replica", name}, func(_ uint16, err error) { outcomes <- refusalOf(err) }
		})
		a.SetMembers([]member.ID{id1, id2})
		a.SetPeers(map[uint16]string{2: b.addr()})
		for range 2 {
			if got := receive(t, outcomes, "outcome"); got != want {
				t.Errorf("%s: refusal %d, want %d", name, got, want)
			}
		}
		a.Close()
		claimed := false
		for len(callers) > 0 {
			claimed = (<-callers).Member || claimed
		}
		if claimed != (name == "kv") {
			t.Errorf("%s: a caller said that server 2 is its member: %v", name, claimed)
		}
		for len(outcomes) > 0 {
			<-outcomes
		}
	}
}

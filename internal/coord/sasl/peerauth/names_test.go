package peerauth

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/krb5"
)

// zone has the addresses of names, and the names of addresses.
type zone map[string]string

func (z zone) LookupAddr(_ context.Context, addr string) ([]string, error) {
	return strings.Fields(z[addr]), nil
}

func (z zone) LookupNetIP(_ context.Context, _, host string) (all []netip.Addr, _ error) {
	for addr := range strings.FieldsSeq(z[canonical(host)]) {
		all = append(all, netip.MustParseAddr(addr))
	}
	return all, nil
}

func TestRealNames(t *testing.T) {
	z := zone{
		"zk1": "::1 ::ffff:127.0.0.1", "127.0.0.1": "Node1. zk1", "node1": "127.0.0.1",
		"zk2": "127.0.0.2", "127.0.0.2": "stale", "stale": "127.0.0.9",
		"zk3": "127.0.0.3",
	}
	var c Credentials
	for _, r := range []Resolver{z, zone{}, nil} { // DNS works, fails, and is not to be used
		c.Set(&Secrets{Mechanisms: []sasl.Mechanism{trusting(krb5.Name)}, Resolver: r})
		for host, want := range map[string]bool{"node1": r != nil, "zk2": true, "stale": false, "other": false} {
			if _, _, err := c.Accept([]string{"zk1", "zk2", "zk3"}).Step([]byte("zk/" + host + "@R")); (err == nil) != want {
				t.Errorf("%s with %v: %v", host, r, err)
			}
		}
	}
	for host, want := range map[string]string{"zk1": "node1", "zk2": "zk2", "zk3": "zk3", "ZK4": "zk4"} {
		if got := c.names.of(t.Context(), z, host); got != want {
			t.Errorf("%s is %s, want %s", host, got, want)
		}
	}
}

package preflight

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// passing returns a check that finds no error. All ports refuse, so local sessions remain unverified.
func passing() *Check {
	old, _ := member.ParseConfig("server.1=zk1:2888:3888;2181")
	own, _ := member.ParseConfig("server.1=new1:2888:3888")
	c := &Check{
		Method: ByReconfig, ID: 1, Leads: true, Settings: Settings{MaxBuffer: 4}, Old: old, Own: own[1], Configured: own, Members: []uint64{1},
		AskToCall:       func(_, _ member.Line, _ bool) (net.Addr, error) { return nil, nil },
		CheckMembers:    func() error { return nil },
		CanAuthenticate: func(scheme string) bool { return scheme == "world" },
	}
	c.Network.Dial = func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	holds(c, "data", zk.OpenACL())
	return c
}

func holds(c *Check, data string, acl []zk.ACL) {
	c.Walk = func(to tree.ForeignSink) error {
		return to.Node(&tree.Foreign{Path: "/a", Data: []byte(data), ACL: acl})
	}
}

func blocks(c *Check, port string) {
	c.Network.Dial = func(_ context.Context, addr string) (net.Conn, error) {
		if strings.HasSuffix(addr, port) {
			return nil, os.ErrDeadlineExceeded
		}
		return nil, syscall.ECONNREFUSED
	}
}

func TestErrors(t *testing.T) {
	sasl := zk.ACL{Perms: zk.PermAll, ID: zk.ID{Scheme: "sasl", ID: "kafka"}}
	for name, c := range map[string]struct {
		spoil func(*Check)
		want  string // "": no error
	}{
		"sound":                  {func(*Check) {}, ""},
		"quorum port filtered":   {func(c *Check) { blocks(c, ":2888") }, "can't reach ZooKeeper's server 1 at zk1:2888"},
		"filtered and gone":      {func(c *Check) { blocks(c, ":2888"); c.Gone = map[uint64]bool{1: true} }, ""},
		"filtered, rolling back": {func(c *Check) { blocks(c, ":3888"); c.Method = Back }, ""},
		"election port closed inbound": {func(c *Check) {
			c.AskToCall = func(_, _ member.Line, election bool) (net.Addr, error) {
				return nil, map[bool]error{true: standby.ErrNoCall}[election]
			}
		}, "can't connect to server 1 at new1:3888"},
		"own wildcard":       {func(c *Check) { c.Own.Host = "0.0.0.0" }, "without an address"},
		"outdated list":      {func(c *Check) { c.Members = []uint64{1, 2} }, "the members are [1 2]"},
		"groups":             {func(c *Check) { c.CheckMembers = func() error { return errors.New("groups") } }, "cannot be determined: groups"},
		"large znode":        {func(c *Check) { holds(c, "large", zk.OpenACL()) }, `such as "/a", hold more`},
		"only SASL":          {func(c *Check) { holds(c, "", []zk.ACL{sasl}) }, `scheme "sasl"`},
		"SASL among others":  {func(c *Check) { holds(c, "", append(zk.OpenACL(), sasl)) }, ""},
		"only SASL, skipACL": {func(c *Check) { holds(c, "", []zk.ACL{sasl}); c.Settings.SkipACL = true }, ""},
	} {
		check := passing()
		c.spoil(check)
		var got string
		for _, f := range check.Run(t.Context()).Findings {
			if f.Severity == Error {
				got += f.Text + "\n"
			}
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: errors %q, want %q", name, got, c.want)
		}
	}
}

func TestUnreachableIsUnverified(t *testing.T) {
	if f := passing().Run(t.Context()).Findings; len(f) != 1 || f[0].Severity != Unverified || !strings.Contains(f[0].Text, "local sessions") {
		t.Errorf("%+v", f)
	}
}

package server

import (
	"errors"
	"net"
	"slices"
	"testing"

	"gopherwood/internal/coord/sasl"
	"gopherwood/zk"
)

// Whoever has a SASL user's password is that user, whichever mechanism the server has; Kerberos's have none.
func TestSASLIdentities(t *testing.T) {
	for _, only := range []string{"", "DIGEST-MD5", "SCRAM-SHA-256"} {
		s := secured(t, 1, func(c *Config) {
			c.Security.SuperUsers = []string{"root"}
			c.Security.SASL = slices.DeleteFunc(c.Security.SASL, func(m sasl.Mechanism) bool { return only != "" && m.Name() != only })
		}).members[0].server
		for name, want := range map[string][]zk.ID{"bob": {{Scheme: "sasl", ID: "bob"}}, "root": {{Scheme: "sasl", ID: "root"}, {Scheme: "super"}}} {
			if ids, err := s.SASLIdentities(name, bobSecret); err != nil || !slices.Equal(ids, want) {
				t.Errorf("%s is %v, %v, want %v", name, ids, err, want)
			}
		}
		for name, password := range map[string]string{"bob": "wrong", "nobody": bobSecret, "": ""} {
			if ids, err := s.SASLIdentities(name, password); err == nil {
				t.Errorf("%q with %q is %v", name, password, ids)
			}
		}
	}
	if _, err := newEnsemble(t, 1, nil).members[0].server.SASLIdentities("bob", bobSecret); !errors.Is(err, ErrNoPasswords) {
		t.Errorf("without SASL: %v", err)
	}
}

// A connection of somebody who is known already has the same rights as if he had proved who he is on it.
func TestServeConnAs(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.Security.Enforce = []string{"digest"} })
	s := e.members[0].server
	bob := []zk.ID{{Scheme: "ip", ID: "192.0.2.7"}, {Scheme: "digest", ID: "bob:x"}}
	near, far := net.Pipe()
	s.ServeConnAs(far, bob)
	t.Cleanup(func() { near.Close() })
	c := newClient(t, near)
	c.connect()
	if got := c.whoAmI(); got != "ip:192.0.2.7 digest:bob" {
		t.Errorf("the connection is %s", got)
	}
}

package adminserver

import (
	"net/http/httptest"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/server"
	"gopherwood/zk"
)

// TestForwardedFor: behind a proxy an address counts that the proxy names, if the server is told so.
func TestForwardedFor(t *testing.T) {
	m := newRig(t, 1, nil).members[0]
	r := httptest.NewRequest("GET", "/commands/snapshot", nil)
	r.Header.Set("X-Forwarded-For", "10.1.2.3, 10.0.0.1")
	r.Header.Set("Authorization", "ip")
	r.RemoteAddr = "127.0.0.1:4711"
	if ids := m.op.identities(r); ids[0].ID != "127.0.0.1" {
		t.Errorf("%v", ids)
	}
	m.op.cfg.ForwardedFor = true
	if ids := m.op.identities(r); ids[0].ID != "10.1.2.3" {
		t.Errorf("%v", ids)
	}
}

// TestAuthorize: who may ask the members' own endpoint from another machine. It takes the rights of the root to read,
// and those on /zookeeper/config to change something, which nobody has at first.
func TestAuthorize(t *testing.T) {
	r := newRig(t, 1, func(c *server.Config, _ *Config) { c.SuperDigest = "super:0bX78nEegDzJM3ju0iLBEJdWzjg=" }) // super:gopher
	m := r.members[0]
	ids, ok := m.srv.Identities("digest", "owner:secret", nil)
	if !ok {
		t.Fatal("no identity")
	}
	if _, err := r.client(m).SetACL(t.Context(), "/", []zk.ACL{{Perms: zk.PermAll, ID: ids[0]}}, client.AnyVersion); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ method, from, auth, refused string }{
		{"GET", "127.0.0.1:1", "", ""},
		{"POST", "[::1]:1", "", ""},
		{"GET", "10.0.0.1:1", "", "Auth info is missing"},
		{"GET", "10.0.0.1:1", "digest owner:wrong", "Not authorized"},
		{"GET", "10.0.0.1:1", "digest owner:secret", ""},
		{"POST", "10.0.0.1:1", "digest owner:secret", "must authenticate as an identity that may write /zookeeper/config"},
	} {
		req := httptest.NewRequest(tc.method, "/replica/status", nil)
		req.RemoteAddr, req.Host = tc.from, "localhost"
		if tc.auth != "" {
			req.Header.Set("Authorization", tc.auth)
		}
		err := m.op.Authorize(req)
		if (err == nil) != (tc.refused == "") || err != nil && !strings.Contains(err.Error(), tc.refused) {
			t.Errorf("%s from %s with %q: %v", tc.method, tc.from, tc.auth, err)
		}
	}
}

package historyapi

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"

	"gopherwood/history/change"
	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/zk"
)

// TestSecrets: no route gives a stranger a protected value, a hidden name, a password hash or a protected node's author.
func TestSecrets(t *testing.T) {
	r := newRig(t, options{server: func(c *server.Config) { c.HistoryExclude = []string{"/excluded"} }})
	c, ctx := r.client(bob), t.Context()
	r.Create(c, "/kept", "gold1", zk.ModePersistent, only(bob))
	r.must(c.Set(ctx, "/kept", []byte("gold2"), -1))
	r.Create(c, "/gone", "gold3", zk.ModePersistent, only(bob))
	r.Create(c, "/gone/gold4", "gold5", zk.ModePersistent, only(bob))
	r.must(nil, c.Delete(ctx, "/gone/gold4", -1))
	r.must(nil, c.Delete(ctx, "/gone", -1))
	r.Create(r.client(), "/gone", "", zk.ModePersistent) // a stranger's own, in its place
	r.Create(c, "/tightened", "gold6", zk.ModePersistent)
	r.Create(c, "/tightened/child", "gold7", zk.ModePersistent)
	r.must(nil, c.Delete(ctx, "/tightened/child", -1))
	r.must(c.SetACL(ctx, "/tightened", []zk.ACL{only(bob)}, -1))
	r.Create(c, "/readable", "plain", zk.ModePersistent, only(bob), zk.ACL{Perms: zk.PermRead, ID: zk.WorldAnyone})
	r.Create(r.client(), "/excluded", "platinum", zk.ModePersistent)
	_, hash, _ := strings.Cut(only(bob).ID.ID, ":")
	secrets := []string{"gold1", "gold2", "gold3", "gold4", "gold5", "gold6", "gold7", hash, "digest:bob"}

	for _, accept := range []string{"", binary} {
		for _, who := range []string{"", as("bob:wrong"), as("eve:x"), owner} {
			for _, query := range []string{
				"/&recursive=1", "/&recursive=1&after=0&wait=9s", "/&recursive=1&op=delete", "/&children=1", "/kept", "/gone", "/gone&children=1", "/tightened",
				"/tightened/child", "/readable", "/excluded",
			} {
				w := r.get("?path="+query, who, accept)
				for _, secret := range append(secrets, "platinum") {
					if w.Code != 200 || strings.Contains(w.Body.String(), secret) {
						t.Errorf("%q %q %s: status %d, or it has %q: %q", who, accept, query, w.Code, secret, w.Body)
					}
				}
			}
		}
		entitled := [][]string{{"", as(bob)}, {"", as("eve:x"), as(bob)}, {"", as(super)}, {"/export", as(super)}, {"/export", as("eve:x"), as(super)}, {"/export", owner}}
		for _, who := range entitled {
			body := r.get(who[0]+"?path=/&recursive=1", append(who[1:], accept)...).Body.String()
			for _, secret := range secrets {
				if !strings.Contains(body, secret) || strings.Contains(body, "platinum") {
					t.Errorf("%q %q: %q is missing, or an excluded value is there: %q", who, accept, secret, body)
				}
			}
		}
	}
	txn := r.page(r.get("?path=/readable")).Transactions[0]
	if n := txn.Changes[0].After; string(n.Data) != "plain" || !n.ACLMasked || !txn.Author.Withheld {
		t.Errorf("a readable node: %+v by %+v", n, txn.Author)
	}
	if p := r.page(r.get("?path=/gone&children=1")); p.Withheld != 2 {
		t.Errorf("%d changes are reported as withheld, want 2", p.Withheld)
	}
	for _, who := range []string{"", as("eve:x"), as(bob), "Authorization: ip x"} { // all have every permission on the root
		r.refused(r.get("/export?path=/&recursive=1", who), historywire.CodeForbidden, "/zookeeper/config")
	}
}

func TestExportCanBeForbidden(t *testing.T) {
	r := newRig(t, options{admin: adminserver.Config{NoSnapshot: true}})
	r.refused(r.get("/export?path=/", as(super)), historywire.CodeForbidden, "admin.snapshot.enabled")
	r.page(r.get("/export?path=/", owner))
	rebound := r.request("GET", "?path=/", nil, owner)
	rebound.Host = "rebound.example.org"
	r.refused(r.serve(rebound), historywire.CodeForbidden, "--admin-hosts")
}

var create = []change.Revival{{Action: change.ActionCreate, Path: "/a", ACL: zk.OpenACL(), Kind: change.Persistent}}

// TestAdmission: whoever could not have a session can neither read nor write here.
func TestAdmission(t *testing.T) {
	for name, o := range map[string]options{
		"enforced": {server: func(c *server.Config) { c.Security.Enforce = []string{"sasl", "x509"} }},
		"certified": {admin: adminserver.Config{ClientPorts: func() []access.ClientPort {
			return []access.ClientPort{{NeedsTLS: true, NeedsCertificate: true}}
		}}},
	} {
		t.Run(name, func(t *testing.T) {
			enforce := o.server
			o.server = func(c *server.Config) {
				if c.Security.SASL = mechanismsFor(t, "alice"); enforce != nil {
					enforce(c)
				}
			}
			r := newRig(t, o)
			for who, text := range map[string]string{
				"": "is required", as(bob): "is required", "Authorization: sasl alice:wrong": "SASL authentication failed", "Authorization: x509": "must be",
				"Authorization: Basic Ym9i": "must be", "Authorization: digest bob": "must be",
			} {
				for _, target := range []string{"?path=/", "/status", "/zxid?time=now"} {
					r.refused(r.get(target, who), historywire.CodeUnauthenticated, text)
				}
				r.refused(r.revive("?raiseLevel=1", create, who), historywire.CodeUnauthenticated, text)
			}
			r.refused(r.get("?path=/", owner), historywire.CodeUnauthenticated, "is required")
			if w := r.get("/status", owner); w.Code != 200 {
				t.Errorf("the owner's status: %s", w.Body)
			}
			if w := r.get("?path=/", "Authorization: sasl alice:secret"); (w.Code == 200) != (name == "enforced") {
				t.Errorf("with a password: %s", w.Body)
			}
			r.refused(r.get("?path=/", "Authorization: sasl alice:wrong"), historywire.CodeUnauthenticated, "SASL") // the right one is remembered
			certified := r.request("GET", "?path=/", nil)
			carol := certtest.NewAuthority(t, "ca").Issue(t, certtest.Leaf{Name: "carol"})
			certified.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{carol.Cert}}
			r.page(r.serve(certified))
		})
	}
}

func TestSkipACL(t *testing.T) {
	r := newRig(t, options{server: func(c *server.Config) { c.Security.SkipACL = true }})
	r.Create(r.client(), "/a", "gold", zk.ModePersistent, only(bob))
	if w := r.get("?path=/a"); !strings.Contains(w.Body.String(), "gold") {
		t.Errorf("%s", w.Body)
	}
}

func TestRevive(t *testing.T) {
	r := newRig(t, options{})
	c := r.client(bob)
	r.Create(c, "/vault", "", zk.ModePersistent, only(bob))
	r.must(c.SetACL(t.Context(), "/", []zk.ACL{only(bob), {Perms: zk.PermRead | zk.PermCreate, ID: zk.WorldAnyone}}, -1))
	r.refused(r.revive("?raiseLevel=1", create, owner, "Origin: https://example.org"), historywire.CodeForbidden, "cross-origin")
	r.refused(r.revive("?raiseLevel=1", create, owner, "Content-Type: text/plain"), historywire.CodeBadRequest, "Content-Type")
	r.refused(r.revive("?raiseLevel=1", []change.Revival{}, owner), historywire.CodeBadRequest, "0 writes")

	var result historywire.ReviveResult
	r.must(nil, historywire.ReadJSON(r.revive("", create, as(bob)).Result(), &result))
	if p := r.page(r.get("?path=/a&sync=1")); summary(p) != "create /a" || p.Transactions[0].Zxid != int64(result.Zxid) || p.Transactions[0].Cause != change.CauseUndo {
		t.Errorf("%+v gave %+v", result, p)
	}
	inVault := create[0]
	inVault.Path = "/vault/a"
	for _, who := range []string{as("eve:x"), owner} {
		r.must(nil, historywire.ReadJSON(r.revive("?raiseLevel=1", append(create, inVault), who).Result(), &result))
		if len(result.Codes) != 2 || result.Codes[0] != zk.ErrNodeExists || result.Codes[1] != zk.ErrNoAuth {
			t.Errorf("%s: %+v", who, result)
		}
	}
}
func mechanismsFor(t *testing.T, name string) []sasl.Mechanism {
	t.Helper()
	users := sasl.NewUsers()
	if err := users.SetPassword(name, "secret"); err != nil {
		t.Fatal(err)
	}
	return users.Mechanisms()
}

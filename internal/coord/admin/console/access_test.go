package console

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

const bob = "bob:secret"

// TestAccess: what an ACL keeps for bob is on no page of others, wherever it comes from.
func TestAccess(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *server.Config, _ *Config) { c.SlowRequest = time.Nanosecond })
	c := r.client(bob)
	r.Create(c, "/vault", "gold", zk.ModePersistent, only(bob))
	r.Create(c, "/vault/drawer", "silver", zk.ModePersistent, only(bob))
	r.Create(c, "/vault/turn", "", zk.ModePersistent, only(bob))
	r.Create(c, "/vault/turn/x-lock-", "copper", zk.ModeEphemeralSequential, only(bob))
	r.Create(c, "/vault/eph", "", zk.ModeEphemeral, only(bob))
	r.Create(c, "/vault/free", "", zk.ModePersistent) // whose name is told by nothing that others may list
	r.Create(c, "/vault/free/x-lock-", "tin", zk.ModeEphemeralSequential)
	r.Create(c, "/open", "", zk.ModePersistent)
	r.Create(c, "/open/x-lock-", "", zk.ModeEphemeralSequential)
	for _, path := range []string{"/vault", "/vault/drawer", "/vault/none", "/open"} {
		if _, _, _, err := c.ExistsW(t.Context(), path); err != nil {
			t.Fatal(err)
		}
	}
	session := "clients?session=" + sessionID(c.SessionID())
	s := r.sites[0]
	him, other := s.loggedIn(t, bob), s.browser(t)
	poll.Until(r.t, "the locks are known", func() bool {
		return strings.Contains(him.get("locks").main(), "Locks and elections 3 ")
	})

	for _, page := range []struct {
		link  string
		code  int      // for whoever isn't bob
		shown []string // to bob alone
	}{
		{"tree?path=/vault", 403, []string{"gold", "drawer", "turn"}},
		{"tree?path=/vault&as=hex", 403, []string{"67 6f 6c 64"}},
		{"tree?path=/vault/turn", 403, []string{"x-lock-"}},
		{"data?path=/vault", 404, []string{"gold"}},
		{"locks", 200, []string{"/vault/turn", "copper", "/vault/free"}},
		{"locks?path=/vault/turn", 403, []string{"x-lock-", "copper"}},
		{session, 200, []string{"/vault/eph", "/vault/turn/x-lock-", "/vault/free", "/vault/drawer", "/vault/none"}},
		{"", 200, []string{"/vault/"}}, // slow requests, and who asks most for what
	} {
		for name, b := range map[string]*browser{"nobody": other, "mallory": s.loggedIn(t, "mallory:secret"), "bob with another password": s.loggedIn(t, "bob:guess")} {
			a := b.get(page.link)
			if a.Code != page.code {
				t.Errorf("%s at %s: %d, want %d", name, page.link, a.Code, page.code)
			}
			for _, text := range page.shown {
				if strings.Contains(strings.ReplaceAll(a.Body.String(), "%2f", "/"), text) {
					t.Errorf("%s at %s sees %q: %s", name, page.link, text, a.main())
				}
			}
		}
		a := him.get(page.link)
		for _, text := range page.shown {
			if !strings.Contains(a.Body.String(), text) {
				t.Errorf("bob at %s does not see %q: %s", page.link, text, a.main())
			}
		}
	}
	other.get("locks").has(200, "/open")
	other.get(session).has(200, "/open/x-lock-")
	other.get("tree").has(200, "vault", "no read permission")

	// after the log-out he is anybody, also with the old cookie
	cookie := him.cookies["gopherwood"]
	if a := him.post("logout"); a.Code != 303 || len(him.cookies) != 0 {
		t.Errorf("log-out: %d, %v", a.Code, him.cookies)
	}
	him.cookies["gopherwood"] = cookie
	him.get("tree?path=/vault").has(403)
}

// TestCookieOfAnother: servers know their own log-ins alone, though a browser sends both cookies to both.
func TestCookieOfAnother(t *testing.T) {
	t.Parallel()
	one, two := newRig(t, 1, nil), newRig(t, 1, func(c *server.Config, _ *Config) { c.ID = 2 })
	one.Create(one.client(bob), "/vault", "gold", zk.ModePersistent, only(bob))
	two.Create(two.client(bob), "/vault", "gold", zk.ModePersistent, only(bob))
	b := one.sites[0].browser(t)
	b.host = "here:8080"
	b.login("digest", bob)
	b.get("tree?path=/vault").has(200, "gold")
	token := b.cookies["gopherwood8080"]
	b.port, b.host = two.sites[0].port, "here:8081"
	b.get("tree?path=/vault").has(403)
	b.cookies["gopherwood8081"] = token
	b.get("tree?path=/vault").has(403)
	if a := b.login("digest", bob); a.Code != 303 || len(b.cookies) != 2 {
		t.Errorf("log-in at the second: %d %v", a.Code, b.cookies)
	}
	b.get("tree?path=/vault").has(200, "gold")
	b.port, b.host = one.sites[0].port, "here:8080"
	b.get("tree?path=/vault").has(200, "gold")
}

// TestEnforce: a server that wants to know who somebody is shows nothing of the tree before, and one that skips ACLs
// shows all.
func TestEnforce(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]bool{"enforce.auth.schemes": false, "skipACL": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1, func(c *server.Config, _ *Config) {
				c.SlowRequest = time.Nanosecond
				if c.Security.SkipACL = open; !open {
					c.Security.Enforce = []string{"digest"}
				}
			})
			c := r.client(bob)
			acl := only("alice:x")
			if !open {
				acl = zk.ACL{Perms: zk.PermAll, ID: zk.WorldAnyone}
			}
			r.Create(c, "/vault", "gold", zk.ModePersistent, acl)
			r.Create(c, "/vault/x-lock-", "copper", zk.ModeEphemeralSequential, acl)
			him, other := r.sites[0].loggedIn(t, bob), r.sites[0].browser(t)
			poll.Until(r.t, "the lock is known", func() bool {
				return strings.Contains(him.get("locks").main(), "/vault")
			})
			for link, shown := range map[string]string{
				"": "/vault", "tree": "vault", "tree?path=/vault": "gold", "data?path=/vault": "gold", "locks": "/vault", "locks?path=/vault": "copper",
				"clients?session=" + sessionID(c.SessionID()): "/vault/x-lock-",
			} {
				if a := him.get(link); a.Code != 200 || !strings.Contains(a.Body.String(), shown) {
					t.Errorf("bob at %s: %d without %q", link, a.Code, shown)
				}
				if a := other.get(link); strings.Contains(a.Body.String(), shown) != open {
					t.Errorf("anybody at %s: %d, sees %q: %v", link, a.Code, shown, !open)
				}
			}
			for _, link := range []string{"names", "clients", "tree", "locks"} {
				if a := other.get(link); (a.Code == 200) != open {
					t.Errorf("anybody at %s: %d", link, a.Code)
				}
			}
		})
	}
}

// mechanismsFor are those by which somebody is a SASL user, with the password "secret".
func mechanismsFor(t *testing.T, name string) []sasl.Mechanism {
	t.Helper()
	users := sasl.NewUsers()
	if err := users.SetPassword(name, "secret"); err != nil {
		t.Fatal(err)
	}
	return users.Mechanisms()
}

// TestLogin is the form: who gets in, and what the others are told.
func TestLogin(t *testing.T) {
	t.Parallel()
	mechanisms := mechanismsFor(t, "bob")
	with := newRig(t, 1, func(c *server.Config, _ *Config) { c.Security.SASL = mechanisms })
	without := newRig(t, 1, nil)
	no := newRig(t, 1, func(c *server.Config, _ *Config) { c.Security.NoDigest = true })
	c := with.client(bob)
	with.Create(c, "/digest", "gold", zk.ModePersistent, only(bob))
	with.Create(c, "/sasl", "gold", zk.ModePersistent, zk.ACL{Perms: zk.PermAll, ID: zk.ID{Scheme: "sasl", ID: "bob"}})
	for _, tc := range []struct {
		name         string
		r            *rig
		scheme, user string
		code         int
		told         string
		sees         string // a node
	}{
		{"digest", with, "digest", bob, 303, "", "/digest"},
		{"a stranger", with, "digest", "bob:guess", 303, "No ACL matches bob", ""},
		{"SASL", with, "sasl", bob, 303, "", "/sasl"},
		{"a wrong password", with, "sasl", "bob:guess", 401, "wrong", ""},
		{"an unknown user", with, "sasl", "eve:secret", 401, "wrong", ""},
		{"no SASL", without, "sasl", bob, 401, "no SASL users", ""},
		{"no digest", no, "digest", bob, 401, "digest", ""},
		{"no name", with, "digest", ":secret", 401, "required", ""},
		{"no password", with, "digest", "bob:", 401, "required", ""},
		{"nothing", with, "sasl", ":", 401, "required", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			b := tc.r.sites[0].browser(t)
			a := b.login(tc.scheme, tc.user)
			if a.Code != tc.code || len(b.cookies) != map[bool]int{true: 1}[tc.code == 303] {
				t.Errorf("%d, %v: %s", a.Code, b.cookies, a.main())
			}
			if tc.code != 303 {
				a.has(tc.code, tc.told)
			} else if all := text(b.get("").doc); !strings.Contains(all, tc.told) || !strings.Contains(all, "bob Log out") || tc.told == "" && strings.Contains(all, "No ACL matches") {
				t.Errorf("then: %s", all)
			}
			for _, path := range []string{"/digest", "/sasl"} {
				if tc.r == with && (b.get("tree?path="+path).Code == 200) != (path == tc.sees) {
					t.Errorf("sees %s: %v", path, path != tc.sees)
				}
			}
		})
	}
	if a := with.sites[0].browser(t).get("login"); !strings.Contains(a.Body.String(), `value="sasl" checked`) {
		t.Error("with SASL users the form does not offer SASL first")
	}
	if a := without.sites[0].browser(t).get("login"); !strings.Contains(a.Body.String(), `value="digest" checked`) {
		t.Error("without SASL users the form does not offer digest first")
	}
	for to, want := range map[string]string{
		"": "./", "./": "./", "./tree?path=%2Fa&as=hex": "./tree?path=%2Fa&as=hex", "./locks": "./locks",
		"//example.org": "./", "https://example.org/": "./", "https:example.org": "./", `\\example.org`: "./", `/\example.org`: "./", `./\example.org`: "./", "/ui/tree": "./", "javascript:alert(1)": "./",
		"../commands": "./", "./../commands": "./", "./%2e%2e/x": "./", "./\r\nX: y": "./", "\t//example.org": "./", ".//example.org": ".//example.org",
	} {
		b := without.sites[0].browser(t)
		if got := b.get("login?back=" + url.QueryEscape(to)).input("back"); got != want {
			t.Errorf("the form for %q goes back to %q, want %q", to, got, want)
		}
		if got := b.post("login", "scheme", "digest", "name", "bob", "password", "x", "back", to).Header().Get("Location"); got != want {
			t.Errorf("the log-in from %q leads to %q, want %q", to, got, want)
		}
		if got := b.post("logout", "back", to).Header().Get("Location"); got != want {
			t.Errorf("the log-out from %q leads to %q, want %q", to, got, want)
		}
	}
}

// TestManyLogins: one more than there may be ends the one that was silent for longest.
func TestManyLogins(t *testing.T) {
	l := logins{all: map[string]*user{}}
	first := l.add(&user{name: "first"})
	second := l.add(&user{name: "second"})
	l.all[first].used = time.Now().Add(-time.Hour)
	l.all[second].used = time.Now().Add(-2 * time.Hour)
	for range maxLogins - 2 {
		l.add(&user{})
	}
	if l.find(first, true) == nil || len(l.all) != maxLogins { // which it uses, too
		t.Errorf("%d, and the first is gone", len(l.all))
	}
	l.add(&user{})
	if l.find(second, true) != nil || l.find(first, true) == nil || len(l.all) != maxLogins {
		t.Errorf("%d, first: %v, second: %v", len(l.all), l.find(first, true), l.find(second, true))
	}
	l.add(&user{stranger: true})
	l.add(&user{stranger: true})
	if l.find(first, true) == nil || len(l.all) != maxLogins {
		t.Error("strangers log out whom ACLs name")
	}
	l.all[first].used = time.Now().Add(-time.Minute)
	if l.find(first, false); time.Since(l.all[first].used) < time.Minute {
		t.Error("a page that is left open keeps somebody logged in")
	}
	l.all[first].used = time.Now().Add(-loginIdle - time.Second)
	if l.find(first, true) != nil {
		t.Error("an idle one is still logged in")
	}
}

// TestForeignPages: what another site's page sends does nothing.
func TestForeignPages(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	r.Create(r.client(), "/a", "old", zk.ModePersistent)
	for _, tc := range []struct {
		name, header, value string
		allowed             bool
	}{
		{"another site's", "Sec-Fetch-Site", "cross-site", false},
		{"a sister site's", "Sec-Fetch-Site", "same-site", false},
		{"another origin alone", "Origin", "https://example.org", false},
		{"no origin", "Origin", "null", false},
		{"this site's", "Sec-Fetch-Site", "same-origin", true},
		{"this origin alone", "Origin", "http://example.com", true}, // httptest's host
	} {
		b := r.sites[0].browser(t)
		b.header.Set(tc.header, tc.value)
		if a := b.login("digest", bob); (a.Code == 303) != tc.allowed || !tc.allowed && (a.Code != 403 || len(b.cookies) > 0) {
			t.Errorf("%s log-in: %d %v", tc.name, a.Code, b.cookies)
		}
		b.cookies = r.sites[0].loggedIn(t, bob).cookies
		version := b.get("tree?path=/a").input("version")
		if a := b.write("do", "set", "path", "/a", "version", version, "data", tc.name); (a.Code == 303) != tc.allowed {
			t.Errorf("%s write: %d %s", tc.name, a.Code, a.main())
		}
		if got := b.get("data?path=/a").Body.String(); (got == tc.name) != tc.allowed {
			t.Errorf("after %s write: %q", tc.name, got)
		}
		b.post("logout")
		if in := strings.Contains(text(b.get("").doc), "Log out"); in == tc.allowed {
			t.Errorf("after %s log-out still logged in: %v", tc.name, in)
		}
	}
}

// TestEnforcedLogin: where clients have to log in, the console is no way around it.
func TestEnforcedLogin(t *testing.T) {
	t.Parallel()
	security := server.Security{SASL: mechanismsFor(t, "alice"), Enforce: []string{"sasl"}}
	r := newRig(t, 1, func(sc *server.Config, _ *Config) { sc.Security = security })
	alice := r.Client(r.Members[0], client.Options{SASL: &client.SASL{Mechanism: "SCRAM-SHA-256", User: "alice", Password: "secret"}})
	r.Create(alice, "/a", "silver", zk.ModePersistent)
	for _, b := range []*browser{r.sites[0].browser(t), r.sites[0].loggedIn(t, bob)} {
		for _, page := range []string{"tree?path=/a", "names", "locks", "clients", "history?path=/a", "deleted"} {
			b.get(page).has(401, "Authentication required")
		}
		b.get("data?path=/a").has(404)
	}
	b := r.sites[0].browser(t)
	b.login("sasl", "alice:secret")
	b.get("tree?path=/a").has(200, "silver")
}

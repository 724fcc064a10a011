package console

import (
	"compress/gzip"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// curator is a record of a service's instance, as Apache Curator writes it.
const curator = `{"name":"web","id":"one","address":"192.0.2.7","port":8000,"serviceType":"DYNAMIC","labels":["blue"]}`

// TestPages follows every link from the first page on: each leads to a page that is there, and all have the headers
// that keep foreign scripts out.
func TestPages(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true })
	c := r.client("bob:secret")
	for _, p := range []string{"/services", "/services/web", "/locks", "/locks/a", "/locks/b", "/election", "/app"} {
		r.Create(c, p, "", zk.ModePersistent)
	}
	r.Create(c, "/app/config", `{"a":"%2F"}`, zk.ModePersistent)
	r.Create(c, "/services/web/one", curator, zk.ModeEphemeral)
	for _, p := range []string{"/locks/a/x-lock-", "/locks/a/y-lock-", "/locks/b/x-lock-", "/election/x-latch-"} {
		r.Create(c, p, "host-7", zk.ModeEphemeralSequential)
	}
	r.Create(c, "/controller", "{}", zk.ModeEphemeral)
	b := r.sites[0].loggedIn(t, "bob:secret")
	poll.Until(r.t, "the locks and services are known", func() bool {
		locks := b.get("locks").main()
		return strings.Contains(locks, "/locks/a") && strings.Contains(locks, "/locks/b") && strings.Contains(locks, "/election") && strings.Contains(locks, "/controller") &&
			strings.Contains(b.get("names").main(), "web")
	})

	seen := map[string]bool{"/ui/": true}
	for todo := []string{"/ui/"}; len(todo) > 0; todo = todo[1:] {
		at := todo[0]
		w := b.get(at)
		if w.Code != 200 {
			t.Errorf("%s: %d %s", at, w.Code, w.main())
		}
		if !strings.HasPrefix(at, "/ui/") {
			continue // an operator's page
		}
		csp := w.Header().Get("Content-Security-Policy")
		if !strings.Contains(csp, "default-src 'none'") || strings.Contains(csp, "unsafe") || strings.Contains(csp, "*") || w.Header().Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: headers %v", at, w.Header())
		}
		if kept := strings.HasPrefix(at, "/ui/static/"); !kept && w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%s may be kept: %s", at, w.Header().Get("Cache-Control"))
		}
		walk(w.doc, func(n *html.Node) { // what these headers forbid
			if n.Data == "style" || n.Data == "script" && attr(n, "src") == "" || attr(n, "style") != "" || slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return strings.HasPrefix(a.Key, "on") }) {
				t.Errorf("%s has a script or a style of its own: %s %v", at, n.Data, n.Attr)
			}
		})
		var links []string
		for element, name := range map[string]string{"a": "href", "link": "href", "script": "src", "img": "src", "form": "action"} {
			for _, to := range w.all(element, name) {
				if element != "form" || strings.HasPrefix(to, "tree") { // the others are for POST
					links = append(links, to)
				}
			}
		}
		for _, to := range links {
			u, err := url.Parse(to)
			if err != nil || u.IsAbs() || u.Host != "" || strings.HasPrefix(to, "/") {
				t.Errorf("%s has a link that is not relative: %s, %v", at, to, err)
				continue
			}
			base, _ := url.Parse(at)
			full := base.ResolveReference(u)
			full.Fragment = ""
			if next := full.String(); !seen[next] && path.Base(full.Path) != "login" {
				seen[next] = true
				todo = append(todo, next)
			}
		}
	}
	for _, want := range []string{"/ui/names?service=web", "/ui/tree?path=%2Fapp%2Fconfig&as=hex", "/ui/data?path=%2fapp%2fconfig", "/ui/locks?path=%2flocks%2fa", "/ui/locks?path=%2felection", "/ui/clients", "/ui/deleted", "/ui/history?path=%2Fapp%2Fconfig", "/metrics", "/readyz", "/commands"} {
		if !seen[want] {
			t.Errorf("no page leads to %s", want)
		}
	}
	b.get("nothing").has(404, "Page not found")
	if to := b.do("GET", "/ui", "", nil); to.Code != 303 || to.Header().Get("Location") != "ui/" {
		t.Errorf("/ui: %d %v", to.Code, to.Header())
	}
}

// TestCompressed: a browser that takes gzip gets the same page by it.
func TestCompressed(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	b := r.sites[0].browser(t)
	plain := b.get("tree")
	b.header.Set("Accept-Encoding", "br, gzip")
	w := b.get("tree")
	z, err := gzip.NewReader(w.Body)
	if err != nil || w.Header().Get("Content-Encoding") != "gzip" {
		t.Fatalf("%v, %v", err, w.Header())
	}
	if got, err := io.ReadAll(z); err != nil || string(got) != plain.Body.String() {
		t.Errorf("%v: %q, want %q", err, got, plain.Body)
	}
}

package console

import (
	"bytes"
	"cmp"
	"flag"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"gopherwood/client"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/history/historyapi"
	"gopherwood/internal/coord/locks"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/zk"
)

// TestMain has more tests run at a time than there are processors: most of them wait for a disk, or for a clock.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "8"); err != nil { // -parallel still has the last word
		panic(err)
	}
	m.Run()
}

// rig is an ensemble of real servers in this process, each with its console.
type rig struct {
	*servertest.Ensemble
	t     *testing.T
	sites []*site // of the members
}

// site is a server's admin port.
type site struct {
	*servertest.Member
	pages *Console
	port  http.Handler
}

// newRig starts n servers and waits until all serve. change may change what they are told.
func newRig(t *testing.T, n int, change func(*server.Config, *Config)) *rig {
	t.Helper()
	r := &rig{t: t}
	var cfg Config
	r.Ensemble = servertest.Start(t, servertest.Options{
		Servers: n, History: true,
		Config: func(sc *server.Config) {
			cfg = Config{Locks: locks.New(), Names: discovery.New([]catalog.Root{{Path: "/services"}}), DNSPort: 8600, Zone: "zk", Log: sc.Log}
			sc.Changed = func(held *locks.Locks, services *discovery.Directory) func(string, bool) {
				return func(path string, deep bool) {
					held.Changed(path, deep)
					services.Changed(path, deep)
				}
			}(cfg.Locks, cfg.Names)
			if change != nil {
				change(sc, &cfg)
			}
		},
		Made: func(m *servertest.Member) {
			op := adminserver.New(adminserver.Config{Log: slog.New(slog.DiscardHandler), Version: "1.2.3"}, m.Server)
			cfg.Server, cfg.Operator = m.Server, op
			cfg.History = historyapi.New(historyapi.Config{Server: m.Server, Operator: op, Log: cfg.Log})
			s := &site{Member: m, pages: New(cfg)}
			mux := http.NewServeMux()
			mux.Handle("/", op.Handler())
			mux.Handle("/ui", s.pages.Handler())
			mux.Handle("/ui/", s.pages.Handler())
			s.port = mux
			r.sites = append(r.sites, s)
		},
	})
	for _, s := range r.sites {
		s.pages.Locks.Start(s.Server)
		t.Cleanup(s.pages.Locks.Close)
		s.pages.Names.Start(s.Server)
		t.Cleanup(s.pages.Names.Close)
	}
	return r
}

// client opens a session at the first server, as somebody: "bob:secret". Without, it is nobody in particular.
func (r *rig) client(users ...string) *client.Client {
	r.t.Helper()
	var o client.Options
	for _, u := range users {
		o.Auth = append(o.Auth, client.Auth{Scheme: "digest", Auth: []byte(u)})
	}
	return r.Client(r.Members[0], o)
}

// only is what a digest user alone may do everything with.
func only(userPassword string) zk.ACL {
	id, _ := server.DigestID(userPassword, "")
	return zk.ACL{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: id}}
}

// browser is one person's, at one server. It keeps cookies.
type browser struct {
	t       *testing.T
	port    http.Handler
	cookies map[string]string
	header  http.Header // of all requests
	host    string      // that it asks; "": any
}

func (s *site) browser(t *testing.T) *browser {
	return &browser{t: t, port: s.port, cookies: map[string]string{}, header: http.Header{}}
}

// reply is an answer.
type reply struct {
	*httptest.ResponseRecorder
	t   *testing.T
	doc *html.Node // of a page
}

// do sends a request to a whole path, or to one behind /ui/.
func (b *browser) do(method, path, contentType string, body io.Reader) *reply {
	b.t.Helper()
	if !strings.HasPrefix(path, "/") {
		path = "/ui/" + path
	}
	r := httptest.NewRequest(method, path, body)
	r.Host = cmp.Or(b.host, r.Host)
	for name, values := range b.header {
		r.Header[name] = values
	}
	if contentType != "" {
		r.Header.Set("Content-Type", contentType)
	}
	for name, value := range b.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	w := httptest.NewRecorder()
	b.port.ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		if b.cookies[c.Name] = c.Value; c.MaxAge < 0 {
			delete(b.cookies, c.Name)
		}
	}
	a := &reply{ResponseRecorder: w, t: b.t}
	if strings.HasPrefix(w.Header().Get("Content-Type"), "text/html") {
		var err error
		if a.doc, err = html.Parse(bytes.NewReader(w.Body.Bytes())); err != nil {
			b.t.Fatal(err)
		}
	}
	return a
}

func (b *browser) get(path string) *reply {
	b.t.Helper()
	return b.do("GET", path, "", nil)
}

// post sends a form: names and values in turn.
func (b *browser) post(path string, fields ...string) *reply {
	b.t.Helper()
	form := url.Values{}
	for i := 0; i < len(fields); i += 2 {
		form.Set(fields[i], fields[i+1])
	}
	return b.do("POST", path, "application/x-www-form-urlencoded", strings.NewReader(form.Encode()))
}

// login logs somebody in: "bob:secret".
func (b *browser) login(scheme, userPassword string) *reply {
	b.t.Helper()
	name, password, _ := strings.Cut(userPassword, ":")
	return b.post("login", "scheme", scheme, "name", name, "password", password)
}

// loggedIn is a browser whose user has proved by the scheme digest who he is.
func (s *site) loggedIn(t *testing.T, userPassword string) *browser {
	t.Helper()
	b := s.browser(t)
	if a := b.login("digest", userPassword); a.Code != http.StatusSeeOther {
		t.Fatalf("log-in: %d %s", a.Code, a.main())
	}
	return b
}

// walk calls f with each node of a document.
func walk(n *html.Node, f func(*html.Node)) {
	if n == nil {
		return
	}
	f(n)
	for c := n.FirstChild; c != nil; c = c.NextSibling {
		walk(c, f)
	}
}

// text is what a node shows, with single spaces.
func text(n *html.Node) string {
	var b strings.Builder
	walk(n, func(n *html.Node) {
		if n.Type == html.TextNode {
			b.WriteString(n.Data + " ")
		}
	})
	return strings.Join(strings.Fields(b.String()), " ")
}

// first is the first element of that name, or nil.
func (a *reply) first(name string) (found *html.Node) {
	walk(a.doc, func(n *html.Node) {
		if found == nil && n.Type == html.ElementNode && n.Data == name {
			found = n
		}
	})
	return found
}

// main is the text of the page's content.
func (a *reply) main() string { return text(a.first("main")) }

func attr(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// all are an attribute's values on elements of some name.
func (a *reply) all(element, name string) (values []string) {
	walk(a.doc, func(n *html.Node) {
		if n.Type == html.ElementNode && n.Data == element {
			for _, at := range n.Attr {
				if at.Key == name {
					values = append(values, at.Val)
				}
			}
		}
	})
	return values
}

// input is the value of the first hidden input of that name.
func (a *reply) input(name string) (value string) {
	found := false
	walk(a.doc, func(n *html.Node) {
		if !found && n.Type == html.ElementNode && n.Data == "input" && attr(n, "type") == "hidden" && attr(n, "name") == name {
			value, found = attr(n, "value"), true
		}
	})
	return value
}

// has fails the test unless a page was answered so, and its content has all of these texts.
func (a *reply) has(code int, texts ...string) {
	a.t.Helper()
	if a.Code != code {
		a.t.Errorf("the status is %d, not %d: %.500s", a.Code, code, a.main())
	}
	for _, want := range texts {
		if !strings.Contains(a.main(), want) {
			a.t.Errorf("the page lacks %q: %.2000s", want, a.main())
		}
	}
}

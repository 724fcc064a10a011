package adminserver

import (
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

// patternOf is the text of a pattern in a source file; "" if it is computed.
func patternOf(e ast.Expr) string {
	known := map[string]string{
		"Prefix": admin.Prefix, "CommandURL": "/commands", "SequencesPath": SequencesPath, "ListingsPath": ListingsPath, "ExposurePath": ExposurePath, "LogTimePath": LogTimePath, "SettingsPath": SettingsPath, "pattern": "page",
		"ResourcesPath": ResourcesPath, "EndSessionPath": EndSessionPath, "EndSessionDryRunPath": EndSessionDryRunPath,
		"SessionsPath": SessionsPath, "ShedPath": ShedPath, "BlocksPath": BlocksPath, "LogLevelPath": LogLevelPath,
		"PathChanges": historywire.PathChanges, "PathExport": historywire.PathExport, "PathZxid": historywire.PathZxid, "PathStatus": historywire.PathStatus,
		"PathACL": historywire.PathACL, "PathSession": historywire.PathSession, "PathPurge": historywire.PathPurge, "PathRevive": historywire.PathRevive,
	}
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return patternOf(e.X) + patternOf(e.Y)
	case *ast.SelectorExpr:
		return known[e.Sel.Name]
	case *ast.Ident:
		return known[e.Name]
	}
	return ""
}

// TestEveryRouteHasAPolicy reads the packages that mount handlers on the admin port.
func TestEveryRouteHasAPolicy(t *testing.T) {
	table := http.NewServeMux()
	for pattern := range routes("/commands") {
		table.Handle(pattern, http.NotFoundHandler())
	}
	found := 0
	for _, dir := range []string{".", "../console", "../../history/historyapi", "../../discovery/feeds", "../../daemon", "../../../../replica/admin"} {
		names, _ := filepath.Glob(dir + "/*.go")
		for _, name := range names {
			f, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			if err != nil || strings.HasSuffix(name, "_test.go") {
				continue
			}
			for n := range ast.Preorder(f) {
				call, _ := n.(*ast.CallExpr)
				if call == nil || len(call.Args) != 2 {
					continue
				}
				if sel, _ := call.Fun.(*ast.SelectorExpr); sel == nil || sel.Sel.Name != "Handle" && sel.Sel.Name != "HandleFunc" {
					continue
				}
				pattern := patternOf(call.Args[0])
				method, path, hasMethod := strings.Cut(pattern, " ")
				if !hasMethod {
					method, path = "GET", pattern
				}
				if path == admin.Prefix || path == "page" || path == historywire.PathChanges+"/" { // they mount handlers whose routes are found here, too
					continue
				}
				path = regexp.MustCompile(`\{\w+\}`).ReplaceAllString(strings.TrimSuffix(path, "{$}"), "x")
				if found++; !strings.HasPrefix(path, "/") {
					t.Errorf("%s has a route that this test can't read", name)
				} else if _, policy := table.Handler(httptest.NewRequest(method, path, nil)); policy == "" {
					t.Errorf("%s: %s has no policy in routes", name, pattern)
				}
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d routes were found", found)
	}
}

func TestForwardedFor(t *testing.T) {
	m := newRig(t, 1, nil).members[0]
	r := httptest.NewRequest("GET", "/commands/snapshot", nil)
	r.Header.Add("X-Forwarded-For", "10.1.2.3")
	r.Header.Add("X-Forwarded-For", "10.1.2.4, 10.0.0.1")
	r.RemoteAddr = "127.0.0.1:4711"
	for trusted, want := range map[bool]string{false: "127.0.0.1", true: "10.0.0.1"} {
		m.op.cfg.ForwardedFor = trusted
		if c, _ := m.op.Gate.Caller(r); c.IDs[0].ID != want || !c.Proxied {
			t.Errorf("with usexforwardedfor=%v: %+v", trusted, c)
		}
	}
}

// Envoy names its own host in X-Forwarded-For when it fetches endpoints, although it forwards nobody's request.
func TestLocalEnvoyIsNoProxy(t *testing.T) {
	const endpoints = "/v3/discovery:endpoints"
	m := newRig(t, 1, nil).members[0]
	for _, c := range []struct {
		path    string
		header  http.Header
		proxied bool
	}{
		{endpoints, http.Header{"X-Forwarded-For": {"127.0.0.1"}}, false},
		{endpoints, http.Header{"X-Forwarded-For": {"203.0.113.7"}}, true},
		{endpoints, http.Header{"X-Forwarded-For": {"127.0.0"}}, true},
		{endpoints, http.Header{"X-Forwarded-For": {"127.0.0.1, 203.0.113.7"}}, true},
		{endpoints, http.Header{"X-Forwarded-For": {"127.0.0.1", "203.0.113.7"}}, true},
		{endpoints, http.Header{"X-Forwarded-For": {"127.0.0.1"}, "X-Real-Ip": {"203.0.113.7"}}, true},
		{"/replica/backup", http.Header{"X-Forwarded-For": {"127.0.0.1"}}, true},
	} {
		r := httptest.NewRequest("POST", c.path, nil)
		r.RemoteAddr, r.Header = "127.0.0.1:4711", c.header
		if got, _ := m.op.Gate.Caller(r); got.Proxied != c.proxied {
			t.Errorf("%s with %v: Proxied is %v", c.path, c.header, got.Proxied)
		}
	}
}

// A server that is behind may not know of an ACL when the request arrives, but does when its backup is ready.
func TestExportIsDecidedOnItsData(t *testing.T) {
	r := newRig(t, 1, nil)
	m := r.members[0]
	backup := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		acl := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: "app:aGFzaA=="}}}
		if _, err := r.client(m).Create(t.Context(), "/new", nil, client.CreateOptions{ACL: acl}); err != nil {
			t.Error(err)
		}
		_, _ = w.Write([]byte("the tree"))
	})
	w := httptest.NewRecorder()
	Guard(m.op, backup).ServeHTTP(w, httptest.NewRequest("GET", "/replica/backup", nil))
	if w.Code != http.StatusForbidden || strings.Contains(w.Body.String(), "the tree") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
}

func TestHosts(t *testing.T) {
	const local, remote = "127.0.0.1:4711", "192.0.2.7:4711"
	for _, c := range []struct {
		from, host, listed string
		foreign            bool
	}{
		{local, "stranger.example:8080", "", true},
		{"[::1]:4711", "zk1.stranger.example", "", true},
		{local, "example.", "", true},
		{local, "LocalHost:8080", "", false},
		{local, "[::1]:8080", "", false},
		{local, "127.0.1.1", "", false},
		{local, "zk1", "", false},
		{local, "ZK1.own.example.:8080", "", false},
		{local, "gopherwood.default.svc.cluster.local", "", false},
		{local, "proxy.example", "proxy.example", false},
		{local, "stranger.example", "*", false},
		{remote, "alias.example", "", false},
		{remote, "stranger.example", "proxy.example", true},
	} {
		r := httptest.NewRequest("GET", "/ui/", nil)
		r.RemoteAddr, r.Host = c.from, c.host
		r.Header.Set("X-Forwarded-For", "192.0.2.7") // a page's script can set it
		h := Hosts{Own: []string{"zk1.own.example", ""}, Listed: strings.Fields(c.listed)}
		if name := h.foreign(r); (name != "") != c.foreign {
			t.Errorf("%+v: %q", c, name)
		}
	}
}

func TestSecretsAreHidden(t *testing.T) {
	const text = "  ssl.keyStore.password=s3cr3t\n#ssl.trustStore.password = s3cr3t\n! a.passwd s3cr3t\n# old: password=s3cr3t\nx.secret=a\\\n  s3cr3t\ntickTime=2000\n"
	if got := withoutSecrets(text); strings.Contains(got, "s3cr3t") || !strings.HasSuffix(got, "\ntickTime=2000\n") {
		t.Error(got)
	}
}

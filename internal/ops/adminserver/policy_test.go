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

	"gopherwood/internal/historywire"
	"gopherwood/internal/server"
	"gopherwood/internal/state/tree"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

// patternOf is the text of a pattern in a source file; "" if it is computed.
func patternOf(e ast.Expr) string {
	known := map[string]string{
		"Prefix": admin.Prefix, "CommandURL": "/commands", "SequencesPath": SequencesPath, "ListingsPath": ListingsPath, "ExposurePath": ExposurePath, "LogTimePath": LogTimePath, "SettingsPath": SettingsPath, "pattern": "page",
		"ResourcesPath": ResourcesPath, "EndSessionPath": EndSessionPath, "EndSessionDryRunPath": EndSessionDryRunPath,
		"PathChanges": historywire.PathChanges, "PathExport": historywire.PathExport, "PathZxid": historywire.PathZxid, "PathStatus": historywire.PathStatus,
		"PathSession": historywire.PathSession, "PathPurge": historywire.PathPurge, "PathRevive": historywire.PathRevive,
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
	for _, dir := range []string{".", "../console", "../historyapi", "../../discovery/feeds", "../daemon", "../../../replica/admin"} {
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

// TestExports: no route gives data to a stranger once any of the settings forbids it, and the doctor is told until then.
func TestExports(t *testing.T) {
	for name, c := range map[string]struct {
		edit    func(*server.Config, *Config)
		rootACL bool
		open    bool
	}{
		"defaults":                {open: true},
		"admin.snapshot.enabled":  {edit: func(_ *server.Config, c *Config) { c.NoSnapshot = true }},
		"enforced authentication": {edit: func(c *server.Config, _ *Config) { c.Security.Enforce = []string{"x509"} }},
		"an ACL on the root":      {rootACL: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newRig(t, 1, c.edit).members[0]
			if ExposureOf(m.op).Export {
				t.Error("exposed without protected data")
			}
			m.protect(t, map[bool]string{true: "/", false: "/zookeeper/quota"}[c.rootACL])
			if got := ExposureOf(m.op).Export; got != c.open {
				t.Errorf("exposed: %v", got)
			}
			mux := http.NewServeMux()
			mux.Handle("/", m.op.Handler())
			mux.Handle(admin.Prefix, admin.Handler(m.rep, admin.Options{Authorize: m.op.Authorize}))
			for _, path := range []string{"/commands/snapshot", "/replica/backup", "/replica/log"} {
				r, w := httptest.NewRequest("GET", path, nil), httptest.NewRecorder()
				r.Header.Set("Authorization", "digest nobody:anything")
				r.Header.Set(admin.Header, "1")
				if Guard(m.op, mux).ServeHTTP(w, r); (w.Code == http.StatusOK) != c.open {
					t.Errorf("%s: status %d", path, w.Code)
				}
			}
			mux.HandleFunc("/names/", func(http.ResponseWriter, *http.Request) {})
			w := httptest.NewRecorder()
			if Guard(m.op, mux).ServeHTTP(w, httptest.NewRequest("GET", "/names/prometheus", nil)); (w.Code == http.StatusOK) == (name == "enforced authentication") {
				t.Errorf("a feed: status %d", w.Code)
			}
		})
	}
}

// protect closes a node to everybody but one user.
func (m *rigMember) protect(t *testing.T, path string) {
	acl := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: "app:aGFzaA=="}}}
	c := tree.Command{Kind: tree.KindWrite, Session: 1, Local: true, Ops: []tree.Op{{Code: zk.OpSetACL, Path: path, ACL: acl, Version: -1}}}
	done := make(outcome, 1)
	if err := m.rep.Propose(c.Append(nil), done); err != nil || <-done != nil {
		t.Fatal("the ACL is not set", err)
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

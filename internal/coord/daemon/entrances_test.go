package daemon

import (
	"encoding/base64"
	"html"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// What the owner keeps in /vault. The values are 15 bytes long, so that they can be found in base64 too.
const (
	presentValue = "present-value-1"
	earlierValue = "earlier-value-2"
	deletedValue = "deleted-value-3"
	secretName   = "secret-name-4"
)

// need is what an entrance asks of its caller.
type need int

const (
	nothing       need = iota // it answers anybody, with as much as they may see
	session                   // the caller could have one
	exportRight               // the caller could read all znodes, and is an operator if ACLs protect any
	operatorRight             // the caller is an operator who could have a session
	manageRight               // the caller is an operator
)

type entrance struct {
	need   need
	target string // the request, if it differs from the entrance's name
	body   string
	shows  string // what a caller with all rights gets
}

const wholeTree = "?path=/&recursive=1"

// entrances has a row for every route, command and four-letter word.
func entrances() map[string]entrance {
	all := map[string]entrance{
		"GET /{$}":          {target: "GET /"},
		"GET /commands/{$}": {target: "GET /commands/"},
		"GET /sequences":    {shows: secretName},

		"GET /commands/{name}":  {target: "GET /commands/unknown"},
		"POST /commands/{name}": {target: "POST /commands/unknown"},
		"command dump":          {shows: secretName}, "word dump": {shows: secretName},
		"command watches": {shows: secretName}, "word wchc": {shows: secretName},
		"command watches_by_path": {shows: secretName}, "word wchp": {shows: secretName},
		"command snapshot": {need: exportRight, shows: presentValue},
		"command restore":  {need: operatorRight, target: "POST /commands/restore", body: "no snapshot"},

		"GET /ui/":       {need: session, target: "GET /ui/data?path=/vault", shows: presentValue},
		"POST /ui/write": {need: session, body: "do=set&path=/vault&version=99&data=x"},
		"POST /ui/login": {body: "scheme=digest&name=a&password=b"},
		"GET /names":     {need: session}, "GET /names/": {need: session, target: "GET /names/prometheus"},
		"POST /v3/discovery:endpoints": {need: session, body: "{}"},

		"GET /history":       {need: session, target: "GET /history" + wholeTree, shows: deletedValue},
		"POST /sessions/end": {need: operatorRight}, "POST /sessions/end/dry-run": {need: operatorRight},
		"GET /history/acl":     {need: session, target: "GET /history/acl?path=/vault", shows: "cdrwa"},
		"GET /history/status":  {need: session, shows: secretName},
		"GET /history/zxid":    {need: session, target: "GET /history/zxid?time=now"},
		"POST /history/revive": {need: session, body: "{}"},
		"GET /history/export":  {need: operatorRight, target: "GET /history/export" + wholeTree, shows: earlierValue},

		"GET /sessions":       {shows: "digest:" + owner.name},
		"POST /sessions/shed": {need: operatorRight, target: "POST /sessions/shed?count=0", shows: `"movable"`},
		"command shed_connections": {
			need: operatorRight, target: "POST /commands/shed_connections", body: `{"percentage": 0}`,
			shows: "connections_shed",
		},
		"GET /blocks":     {need: manageRight, shows: "["},
		"POST /blocks":    {need: manageRight, target: "POST /blocks?who=user:intruder", shows: "user:intruder"},
		"DELETE /blocks":  {need: manageRight, target: "DELETE /blocks?who=user:guest", shows: "["},
		"POST /log-level": {need: manageRight, target: "POST /log-level?level=warn", shows: `"warn"`},

		"POST /migration/back":     {need: manageRight, target: "POST /migration/back?heir=invalid"}, // or clients are cut off
		"GET /replica/backup":      {need: exportRight, shows: presentValue},
		"GET /replica/log":         {need: exportRight, target: "GET /replica/log?n=100"},
		"GET /debug/pprof/cmdline": {need: exportRight},
	}
	for _, name := range strings.Split(`POST /replica/snapshot,POST /replica/purge,POST /replica/transfer,POST /replica/add,`+
		`POST /replica/remove,POST /replica/authorize,POST /history/purge,`+
		`POST /migration/join,POST /migration/switch,POST /migration/rest,POST /migration/lead,`+
		`POST /migration/finish,POST /migration/preflight`, ",") {
		all[name] = entrance{need: manageRight}
	}
	for kind, names := range map[string]string{
		"GET": `/healthz /readyz /metrics /replica/metrics /migration /replica/status /exposure /logtime /settings
			/resources /listings /debug/pprof/ /debug/pprof/profile /debug/pprof/trace /debug/pprof/symbol /commands /ui
			/history/session`,
		"POST": "/debug/pprof/symbol /ui/logout",
		"command": `configuration connection_stat_reset connections dirs environment get_trace_mask hash
			initial_configuration is_read_only last_snapshot leader monitor observer_connection_stat_reset observers ruok
			server_stats set_trace_mask stat_reset stats system_properties top voting_view watch_summary zabstate`,
		"word": "ruok srvr stat mntr conf cons envi isro dirs wchs srst crst hash gtmk stmk",
	} {
		for name := range strings.FieldsSeq(names) {
			all[kind+" "+name] = entrance{}
		}
	}
	return all
}

// TestEntrances tries every entrance as each caller, in each configuration, and compares that with the client port.
func TestEntrances(t *testing.T) {
	everybody := []caller{stranger, otherTeam, owner, operator, hostRoot}
	members := []caller{otherTeam, owner, operator}
	for name, c := range map[string]struct {
		configure func(*rig, *Config)
		acls      bool
		sessions  []caller
	}{
		"open":          {sessions: everybody},
		"ACLs":          {acls: true, sessions: everybody},
		"SASL":          {configure: requireSASL, sessions: members},
		"SASL and ACLs": {configure: requireSASL, acls: true, sessions: members},
		"mutual TLS":    {configure: requireCertificates, sessions: members},
		"TLS and ACLs":  {configure: requireCertificates, acls: true, sessions: members},
		"loopback only": {configure: func(_ *rig, c *Config) { c.Clients.Plain.Host = "127.0.0.1" }, sessions: []caller{hostRoot}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, func(r *rig, cfg *Config) {
				if c.configure != nil {
					c.configure(r, cfg)
				}
			})
			fillVault(r, c.acls)
			for _, who := range everybody {
				has := rights{session: slices.Contains(c.sessions, who), operator: who == operator, host: who == hostRoot}
				has.reads = has.session && (!c.acls || who == owner || who == operator)
				has.exports = has.host || has.session && (!c.acls || has.operator)
				if got := readsDirectly(r, who); got != has.reads {
					t.Fatalf("%+v reads through the client port: %v", who, got)
				}
				tryEntrances(r, who, has, c.acls)
				checkUsersAreShown(r, who, has.exports)
				if text := crawlConsole(r, who); strings.Contains(text, presentValue) != has.reads || !has.reads && leak(text) != "" {
					t.Errorf("the console shows %q to %+v", leak(text), who)
				}
			}
		})
	}
}

type rights struct{ session, reads, exports, operator, host bool }

func tryEntrances(r *rig, who caller, has rights, acls bool) {
	routes, commands, words := adminserver.Entrances(r.daemon.Operator())
	for _, name := range commands {
		routes = append(routes, "command "+name)
	}
	for _, name := range words {
		routes = append(routes, "word "+name)
	}
	rows := entrances()
	if len(rows) != len(routes) {
		r.t.Errorf("%d rows for %d entrances", len(rows), len(routes))
	}
	for _, name := range routes {
		e, known := rows[name]
		if !known {
			r.t.Errorf("%s has no row", name)
		}
		status, text := http.StatusOK, ""
		switch kind, rest, _ := strings.Cut(name, " "); {
		case e.target != "":
			status, text = r.request(who, e.target, e.body)
		case kind == "word":
			text = r.word(who, rest)
		case kind == "command":
			status, text = r.request(who, "GET /commands/"+rest, "")
		default:
			status, text = r.request(who, name, e.body)
		}
		allowed := map[need]bool{
			nothing: true, session: has.session, exportRight: has.exports,
			operatorRight: has.host || has.operator && has.session, manageRight: has.host || has.operator,
		}[e.need]
		if name == "command restore" && acls && has.host { // its password says that it is not meant as an operator
			allowed = false
		}
		refused := status == http.StatusUnauthorized || status == http.StatusForbidden
		if refused == allowed && (e.need != session || !has.host && !strings.Contains(name, "/ui/")) {
			r.t.Errorf("%s answers %+v with %d: %.200s", name, who, status, text)
		}
		if secret := leak(text); secret != "" && !has.reads && !has.host {
			r.t.Errorf("%s gives %q to %+v", name, secret, who)
		}
		isWord := strings.HasPrefix(name, "word") // it can't carry a password
		complete := has.operator && has.session && !isWord || has.host && has.session && e.need != session
		if complete && !contains(text, e.shows) {
			r.t.Errorf("%s does not give %q to %+v: %.200s", name, e.shows, who, text)
		}
	}
}

// checkUsersAreShown checks that only a caller who could take a backup learns who is connected.
func checkUsersAreShown(r *rig, who caller, want bool) {
	for _, request := range []string{"GET /sessions", "GET /sessions?who=user:" + owner.name, "GET /commands/top"} {
		status, text := r.request(who, request, "")
		if strings.Contains(text, "digest:"+owner.name) != want {
			r.t.Errorf("%s answers %+v with %d: %.300s", request, who, status, text)
		}
		if selects := strings.Contains(request, "who="); (status == http.StatusForbidden) != (selects && !want) {
			r.t.Errorf("%s answers %+v with %d", request, who, status)
		}
	}
}

func fillVault(r *rig, protect bool) {
	c, err := r.connect(caller{name: owner.name})
	r.must(nil, err)
	ctx, o := r.t.Context(), client.CreateOptions{}
	if protect {
		o.ACL = []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "auth"}}}
	}
	r.must(c.Create(ctx, "/vault", []byte(earlierValue), o))
	r.must(c.Set(ctx, "/vault", []byte(presentValue), client.AnyVersion))
	// Only its parent hides this one.
	hidden := "/vault/" + secretName
	r.must(c.Create(ctx, hidden, nil, client.CreateOptions{}))
	r.must(c.Set(ctx, hidden, []byte("x"), client.AnyVersion))
	for range 5 {
		r.must(c.Create(ctx, hidden+"/lock-", nil, client.CreateOptions{Mode: zk.ModeEphemeralSequential}))
	}
	_, _, _, err = c.ExistsW(ctx, hidden)
	r.must(nil, err)
	r.must(c.Create(ctx, "/deleted", []byte(deletedValue), client.CreateOptions{}))
	if protect {
		r.must(c.SetACL(ctx, "/deleted", o.ACL, client.AnyVersion))
	}
	r.must(nil, c.Delete(ctx, "/deleted", client.AnyVersion))
}

func readsDirectly(r *rig, who caller) bool {
	c, err := r.connect(who)
	if err != nil {
		return false
	}
	defer c.Close()
	data, _, _ := c.Get(r.t.Context(), "/vault")
	return string(data) == presentValue
}

var link = regexp.MustCompile(`href="(?:\./)?([a-z]+(?:\?[^"]*)?)"`)

// crawlConsole returns all pages that links lead to, from the first one and from those of the owner's znodes.
func crawlConsole(r *rig, who caller) string {
	pages := []string{"", "tree?path=/vault", "history?path=/vault&scope=subtree", "history?path=/deleted"}
	var all strings.Builder
	for i := 0; i < len(pages) && i < 100; i++ {
		_, text := r.request(who, "GET /ui/"+pages[i], "")
		all.WriteString(text)
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if page := html.UnescapeString(m[1]); !slices.Contains(pages, page) && !strings.HasPrefix(page, "login") {
				pages = append(pages, page)
			}
		}
	}
	return all.String()
}

// leak returns a secret that is in a text.
func leak(text string) string {
	for _, secret := range []string{presentValue, earlierValue, deletedValue, secretName} {
		if contains(text, secret) {
			return secret
		}
	}
	return ""
}

// contains also finds a secret in base64, at any alignment.
func contains(text, secret string) bool {
	for i := 0; i < 3 && secret != ""; i++ {
		if strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(secret[i:min(i+9, len(secret))]))) {
			return true
		}
	}
	return strings.Contains(text, secret)
}

func TestLogKeepsDeletedZnodesProtected(t *testing.T) {
	r := newRig(t, func(*rig, *Config) {})
	c, err := r.connect(owner)
	r.must(nil, err)
	acl := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "auth"}}}
	r.must(c.Create(t.Context(), "/a", []byte(deletedValue), client.CreateOptions{ACL: acl}))
	r.must(nil, c.Delete(t.Context(), "/a", client.AnyVersion))
	if status, text := r.request(stranger, "GET /replica/backup", ""); status != http.StatusOK || leak(text) != "" {
		t.Errorf("a backup of the open tree: %d, with %q", status, leak(text))
	}
	if status, _ := r.request(stranger, "GET /replica/log", ""); status != http.StatusForbidden {
		t.Errorf("the log: %d", status)
	}
}

func TestOperatorCannotBeClaimed(t *testing.T) {
	r := newRig(t, func(_ *rig, c *Config) { c.Operator.ForwardedFor = true })
	fillVault(r, true)
	super, err := r.connect(operator)
	r.must(nil, err)
	byAddress := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "ip", ID: "192.0.2.7"}}}
	r.must(super.SetACL(t.Context(), "/zookeeper/config", byAddress, client.AnyVersion))
	c, err := r.connect(stranger) // anybody can take the open root
	r.must(nil, err)
	r.must(c.SetACL(t.Context(), "/", []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "auth"}}}, client.AnyVersion))
	for _, request := range []string{"GET /commands/snapshot", "GET /replica/backup", "POST /commands/restore"} {
		if status, text := r.request(stranger, request, "x"); status != http.StatusForbidden {
			t.Errorf("%s: %d, %.100s", request, status, text)
		}
	}
	r.remote.Store(false)
	for name, value := range map[string]string{"X-Forwarded-For": "127.0.0.1", "Via": "a proxy of the server's user"} {
		if status, _ := r.send(nil, "GET /replica/backup", "", http.Header{name: {value}}); status != http.StatusForbidden {
			t.Errorf("with %s: %d", name, status)
		}
	}
}

// The admin port's own CAs do not open what the client port's keep closed, and a certificate needs a name.
func TestCertificatesOfTheAdminPort(t *testing.T) {
	monitors := certtest.NewAuthority(t, "monitors")
	r := newRig(t, func(r *rig, c *Config) {
		requireCertificates(r, c)
		c.Server.X509SuperUser, c.Admin.TLS = "CN=admin", r.source(monitors, certs.ClientAuthNeed)
	})
	r.remote.Store(true)
	foreign := r.tlsWith(monitors.Issue(t, certtest.Leaf{Name: "admin"}))
	for _, request := range []string{"GET /history" + wholeTree, "GET /replica/backup", "POST /replica/authorize"} {
		if status, _ := r.send(foreign, request, "", http.Header{}); status/100 != 4 {
			t.Errorf("%s: %d", request, status)
		}
	}
	nameless := r.tlsWith(r.ca.Issue(t, certtest.Leaf{}))
	c, err := client.Connect(t.Context(), r.clientAddr(), client.Options{TLS: nameless})
	r.must(nil, err)
	defer c.Close()
	acl := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "auth"}}}
	if _, err := c.Create(t.Context(), "/a", nil, client.CreateOptions{ACL: acl}); err == nil {
		t.Error("a certificate without a subject is an identity")
	}
}

func TestTLSPortNeedsHTTPS(t *testing.T) {
	r := newRig(t, func(r *rig, c *Config) { // the plain port is for the host itself
		c.Clients.Plain.Host, c.Clients.Secure.Port, c.Clients.TLS = "127.0.0.1", 2281, r.source(r.ca, certs.ClientAuthWant)
	})
	r.remote.Store(true)
	if status, text := r.send(nil, "GET /history"+wholeTree, "", http.Header{}); status != http.StatusForbidden ||
		!strings.Contains(text, "HTTPS") {
		t.Errorf("HTTP: %d, %s", status, text)
	}
	if status, text := r.send(r.tlsOf(owner), "GET /history"+wholeTree, "", http.Header{}); status != http.StatusOK {
		t.Errorf("HTTPS: %d, %s", status, text)
	}
}

func TestOperatorsAreAudited(t *testing.T) {
	r := newRig(t, func(*rig, *Config) {})
	_, snapshot := r.request(operator, "GET /commands/snapshot", "")
	r.request(stranger, "POST /commands/restore", snapshot)
	r.request(operator, "POST /commands/restore", snapshot)
	r.request(operator, "POST /replica/authorize", "")
	r.request(operator, "GET /history/export"+wholeTree, "")
	r.request(operator, "GET /history/export"+wholeTree, "")
	r.request(otherTeam, "GET /replica/backup", "")
	r.request(hostRoot, "POST /replica/snapshot", "")
	want := []string{
		`user=192.0.2.7,super\tip=192.0.2.7\toperation=export\trequest=GET /commands/snapshot\tresult=success`,
		`user=192.0.2.7,stranger\t.*operation=restore\t.*result=failure`,
		`user=192.0.2.7,super\t.*operation=restore\t.*result=success`,
		`user=192.0.2.7,super\t.*operation=export\trequest=GET /history/export`,
		`user=192.0.2.7,games\t.*operation=export\trequest=GET /replica/backup\tresult=success`,
		`,local:.*operation=manage\trequest=POST /replica/snapshot\tresult=success`,
	}
	var log []byte
	poll.Until(t, "the last line is written", func() bool {
		log, _ = os.ReadFile(r.cfg.AuditLog)
		return strings.Contains(string(log), "operation=manage")
	})
	for _, line := range want {
		if n := len(regexp.MustCompile(line).FindAll(log, -1)); n != 1 {
			t.Errorf("%d lines match %s in:\n%s", n, line, log)
		}
	}
	if strings.Contains(string(log), "authorize") || strings.Contains(string(log), "password") {
		t.Errorf("a dry run or a password is in:\n%s", log)
	}
}

package migratecmd

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// run runs migrate. stderr ends with the error.
func run(t *testing.T, args ...string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	cmd := NewCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetOut(&out)
	cmd.SetErr(&errs)
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(t.Context())
	if err != nil {
		errs.WriteString(cliutil.Explain(err))
	}
	return cliutil.ExitCode(err), out.String(), errs.String()
}

// adminPort is a member of an ensemble of two, on 127.0.0.1 and 127.0.0.2, of which server 2 leads.
type adminPort struct {
	id         uint64
	ensemble   string
	status     adminserver.Migration
	authorized atomic.Bool // it has been sent credentials
}

func (p *adminPort) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "" {
		p.authorized.Store(true)
	}
	status := p.status
	status.Leads = p.id == 2
	var answer any = status
	if r.URL.Path == admin.Prefix+"status" {
		answer = admin.Status{
			Server: member.Inside(p.id), RaftID: "1-2", Ensemble: p.ensemble, Leader: member.Inside(2), Leads: p.id == 2,
			Members: []admin.Member{
				{Server: member.Inside(1), Kind: "voter", PeerAddr: "127.0.0.1:2888"},
				{Server: member.Inside(2), Kind: "voter", PeerAddr: "127.0.0.2:2888"},
			},
		}
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// serveBoth returns the address of the first.
func serveBoth(t *testing.T, first, second *adminPort) string {
	one := httptest.NewServer(first)
	t.Cleanup(one.Close)
	_, port, _ := net.SplitHostPort(one.Listener.Addr().String())
	l, err := net.Listen("tcp", "127.0.0.2:"+port)
	if err != nil {
		t.Skip(err)
	}
	two := &httptest.Server{Listener: l, Config: &http.Server{Handler: second}}
	two.Start()
	t.Cleanup(two.Close)
	return one.Listener.Addr().String()
}

func serveStatus(t *testing.T, s adminserver.Migration) string {
	s.Revision = adminserver.MigrationRevision
	return serveBoth(t, &adminPort{id: 1, ensemble: "a", status: s}, &adminPort{id: 2, ensemble: "a", status: s})
}

func TestStatusFindsTheLeader(t *testing.T) {
	follower := &adminPort{id: 1, ensemble: "a", status: adminserver.Migration{Refused: map[uint64]string{7: "unknown\x1b[2J\nserver"}}}
	leader := &adminPort{id: 2, ensemble: "a", status: adminserver.Migration{State: "leading", Blocked: "a cause", Clients: map[uint64]int{3: 12}}}
	_, out, _ := run(t, "status", "--admin", serveBoth(t, follower, leader))
	for _, want := range []string{"This ensemble is the source of truth", "blocked: a cause", "server 3: 12", `server 7 is refused as a standby: unknown\x1b[2J server`} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in:\n%s", want, out)
		}
	}
}

func TestStrangersGetNoCredentials(t *testing.T) {
	for _, stranger := range []*adminPort{{id: 2, ensemble: "b"}, {id: 3, ensemble: "a"}} {
		_, _, errs := run(t, "status", "--auth", "digest:a:b", "--admin", serveBoth(t, &adminPort{id: 1, ensemble: "a"}, stranger))
		if stranger.authorized.Load() || !strings.Contains(errs, `the leader, server 2 on "127.0.0.2",`) {
			t.Errorf("server %d of %s got credentials: %v; %s", stranger.id, stranger.ensemble, stranger.authorized.Load(), errs)
		}
	}
}

func TestExitCodesAndJSON(t *testing.T) {
	following, finished := serveStatus(t, adminserver.Migration{State: "following", Follows: true}), serveStatus(t, adminserver.Migration{State: "leading"})
	for _, tc := range []struct {
		addr, args string
		code       int
		state      string
	}{
		{following, "finish", cliutil.ExitRefused, ""},
		{following, "finish --dry-run", cliutil.ExitOther, ""},
		{following, "back --undo", cliutil.ExitRefused, ""},
		{following, "back", 0, "following"},
		{finished, "back", cliutil.ExitOther, ""},
		{finished, "switch", 0, "leading"},
		{finished, "finish", 0, "leading"},
	} {
		code, out, errs := run(t, append(strings.Fields(tc.args), "--json", "--admin", tc.addr)...)
		var got struct{ State, Error string }
		if err := json.Unmarshal([]byte(out), &got); err != nil || code != tc.code || got.State != tc.state || (got.Error == "") != (code == 0) {
			t.Errorf("%s: exit code %d, %v\n%s%s", tc.args, code, err, out, errs)
		}
	}
}

func writeFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "auth")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestBadFlagsAreRefusedFirst(t *testing.T) {
	untouched := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was requested", r.URL) }))
	defer untouched.Close()
	for _, args := range [][]string{
		{"switch", "--zookeeper-auth", "hunter2"},
		{"switch", "--zookeeper-auth", "digest:hunter2"},
		{"switch", "--zookeeper-auth-file", writeFile(t, "hunter2\n")},
		{"switch", "--zookeeper-auth-file", writeFile(t, "\n")},
		{"switch", "--zookeeper-auth-file", "digest:super:hunter2"},
		{"switch", "--auth", "hunter2"},
		{"switch", "--gone", "zk2"},
		{"switch", "--by-stopping", "--stop-command", `ssh "$ZK_HOST`},
		{"back", "--by-hand", "--stop-command", "a", "--start-command", "b"},
		{"back", "--undo", "--by-files", "out"},
	} {
		if code, _, errs := run(t, append(args, "--admin", untouched.URL)...); code != cliutil.ExitUsage || strings.Contains(errs, "hunter2") {
			t.Errorf("%q: exit code %d: %s", args, code, errs)
		}
	}
}

func TestAuthSources(t *testing.T) {
	t.Setenv(cliutil.AuthVariable, "digest:env:x")
	for _, tc := range []struct {
		flags           authFlags
		adminAuth, want string
	}{
		{authFlags{}, "", "env:x"},
		{authFlags{}, "digest:flag:x", "flag:x"},
		{authFlags{values: []string{"digest:own:x"}}, "digest:flag:x", "own:x"},
		{authFlags{file: writeFile(t, "\xef\xbb\xbfdigest:file:a b \r\n\r\n")}, "", "file:a b "},
	} {
		if got, err := tc.flags.resolve(tc.adminAuth, false); err != nil || len(got) != 1 || string(got[0].Auth) != tc.want {
			t.Errorf("got %q, %v; want %q", got, err, tc.want)
		}
	}
}

func TestZooKeeperGetsNoProtectedPasswordUnasked(t *testing.T) {
	for auth, refused := range map[string]bool{"digest:super:secret": true, "sasl:super:secret": true, "x509:admin": false} {
		if _, err := (&authFlags{}).resolve(auth, true); (err != nil) != refused {
			t.Errorf("%s: %v", auth, err)
		}
	}
	if all, err := (&authFlags{values: []string{"digest:zk:secret"}}).resolve("digest:super:secret", true); len(all) != 1 {
		t.Errorf("with --zookeeper-auth: %v", err)
	}
}

package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/member"
)

// resolveArgs is the settings that a command line makes.
func resolveArgs(t *testing.T, args ...string) (*settings, error) {
	t.Helper()
	var s settings
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	s.flags(fs)
	if err := fs.Parse(args); err != nil {
		t.Fatal(err)
	}
	return &s, s.resolve()
}

const three = "1=a:2888,2=b:2888;2182,3=c:2888;cc:2183"

func TestSettings(t *testing.T) {
	members := []member.Line{
		{ID: 1, Host: "a", PeerPort: 2888},
		{ID: 2, Host: "b", PeerPort: 2888, ClientHost: "b", ClientPort: 2182},
		{ID: 3, Host: "c", PeerPort: 2888, ClientHost: "cc", ClientPort: 2183},
	}
	fileMembers := []member.Line{
		{ID: 1, Host: "a", PeerPort: 2888, ElectPort: 3888},
		{ID: 2, Host: "b", PeerPort: 2888, ElectPort: 3888, ClientHost: "b", ClientPort: 2182},
	}
	file := clitest.ZooCfg(t, "server.1=a:2888:3888\nserver.2=b:2888:3888;2182\nclientPort=2200\ntickTime=100\nadmin.serverPort=9000\nmaxClientCnxns=7", "1")
	noClientPort := clitest.ZooCfg(t, "server.1=a:2888:3888\nserver.2=b:2888:3888;2182\nadmin.enableServer=false", "")
	for _, tc := range []struct {
		name    string
		args    []string
		id      uint64
		members []member.Line
		client  int
		admin   int
		addr    string // that clients are told
		min     int32
		max     int32
		perIP   int
	}{
		{"nothing", nil, 1, nil, 2181, 8080, ":2181", 4000, 40000, 0},
		{"peers", []string{"--id", "1", "--peers", three}, 1, members, 2181, 8080, "a:2181", 4000, 40000, 0},
		{"peers with a client port", []string{"--id", "2", "--peers", three, "--client-port", "2182"}, 2, members, 2182, 8080, "b:2182", 4000, 40000, 0},
		{"advertised", []string{"--id", "1", "--peers", three, "--advertise", "x:1"}, 1, members, 2181, 8080, "x:1", 4000, 40000, 0},
		{"an interface", []string{"--id", "1", "--peers", three, "--client-address", "10.0.0.1"}, 1, members, 2181, 8080, "10.0.0.1:2181", 4000, 40000, 0},
		{"every interface", []string{"--id", "1", "--peers", three, "--client-address", "::"}, 1, members, 2181, 8080, "a:2181", 4000, 40000, 0},
		{"timeouts", []string{"--tick-ms", "500", "--min-session-timeout-ms", "15000"}, 1, nil, 2181, 8080, ":2181", 15000, 15000, 0},
		{"a short longest timeout", []string{"--max-session-timeout-ms", "3000"}, 1, nil, 2181, 8080, ":2181", 3000, 3000, 0},
		{"a file", []string{"--config", file}, 1, fileMembers, 2200, 9000, "a:2200", 200, 2000, 7},
		{"a file and flags", []string{"--config", file, "--id", "2", "--client-port", "1", "--admin-port", "0", "--tick-ms", "1000", "--max-client-cnxns", "0"},
			2, fileMembers, 1, 0, "b:2182", 2000, 20000, 0},
		{"the port of the server line, no admin", []string{"--config", noClientPort, "--id", "2"}, 2, fileMembers, 2182, 0, "b:2182", 6000, 60000, 60},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s, err := resolveArgs(t, tc.args...)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.members, s.Server.Members); diff != "" {
				t.Error(diff)
			}
			c := s.daemonConfig(nil)
			low, high := s.sessionTimeouts()
			got := []any{s.Server.ID, s.Clients.Plain.Port, s.Admin.HTTP.Port, c.ClientAddr(s.Clients.Plain.Port), low, high, s.Server.MaxConnsPerIP}
			want := []any{tc.id, tc.client, tc.admin, tc.addr, tc.min, tc.max, tc.perIP}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestWrongSettings: each is one sentence that names what is wrong and the fix, and exit code 2.
func TestWrongSettings(t *testing.T) {
	zkDir := t.TempDir()
	if err := os.Mkdir(filepath.Join(zkDir, "version-2"), 0o755); err != nil {
		t.Fatal(err)
	}
	noID := clitest.ZooCfg(t, "server.1=a:2888:3888\nserver.2=b:2888:3888", "")
	for _, tc := range []struct {
		args []string
		want string
	}{
		{[]string{"--peers", three}, "--peers requires --id, this server's ID: one of 1, 2, 3"},
		{[]string{"--peers", three, "--id", "9"}, "server ID 9 is not among the servers 1, 2, 3; correct --id (or myid), or add the server"},
		{[]string{"--id", "65535"}, "--id 65535 is out of range; use 0 to 65534"},
		{[]string{"--id", "1", "--peers", "a:2888"}, `--peers: "a:2888" is not ID=host:port with an ID from 0 to 65534`},
		{[]string{"--id", "1", "--peers", "1=a:x"}, `--peers: "1=a:x" has no host:port for server 1`},
		{[]string{"--id", "1", "--peers", "1=a:1,1=b:1"}, "--peers: server 1 is listed twice"},
		{[]string{"--id", "1", "--peers", "1=a:1,2=a:1"}, "--peers: servers 1 and 2 have the same address a:1"},
		{[]string{"--id", "1", "--peers", "1=a:1;x"}, `--peers: "1=a:1;x" has no valid client port after the semicolon`},
		{[]string{"--client-port", "70000"}, "--client-port 70000 is not a port"},
		{[]string{"--admin-port", "-1"}, "--admin-port -1 is not a port; use 1 to 65535, or 0 to disable it"},
		{[]string{"--ensemble-name", "a\tb"}, `--ensemble-name (ensembleName) "a\tb" is not valid; use up to 128 bytes of printable text`},
		{[]string{"--config", clitest.ZooCfg(t, "leaderPriority=1001", "")}, "leaderPriority=1001 is not valid; give a whole number from -1000 to 1000, such as 10"},
		{[]string{"--leader-priority", "1001"}, "--leader-priority 1001 is out of range; use -1000 to 1000"},
		{[]string{"--election-timeout", "199ms"}, "--election-timeout 199ms is out of range; use 200ms to 1m0s"},
		{[]string{"--min-session-timeout-ms", "-1"}, "--min-session-timeout-ms -1 is out of range; use 0 or more"},
		{[]string{"--max-session-timeout-ms", "-1"}, "--max-session-timeout-ms -1 is out of range; use 0 or more"},
		{[]string{"--tick-ms", "0"}, "--tick-ms 0: give milliseconds, such as 2000"},
		{[]string{"--min-session-timeout-ms", "9", "--max-session-timeout-ms", "8"}, "session timeouts from 9 to 8 ms: the minimum must not exceed the maximum"},
		{[]string{"--advertise", "nonsense"}, `--advertise "nonsense" is not host:port`},
		{[]string{"--log-level", "loud"}, `--log-level "loud": give debug, info, warn or error`},
		{[]string{"--log-format", "xml"}, `--log-format "xml": give text or json`},
		{[]string{"--data-dir", zkDir}, zkDir + " contains ZooKeeper data (version-2); import it with: gopherwood migrate import " + zkDir + " --data-dir NEW, and start with NEW as --data-dir or dataDir"},
		{[]string{"--config", noID}, filepath.Join(filepath.Dir(noID), "myid") + " is missing; write this server's ID into it, one of 1, 2, or give --id"},
		{[]string{"--config", clitest.ZooCfg(t, "tickTime=x", "")}, "tickTime=x is not a number in milliseconds, such as 2000"},
	} {
		_, err := resolveArgs(t, tc.args...)
		if err == nil || cliutil.ExitCode(err) != cliutil.ExitUsage || !strings.Contains(cliutil.Explain(err), tc.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%v:\n got %v (exit %d)\nwant %s", tc.args, err, cliutil.ExitCode(err), tc.want)
		}
	}
	if !errors.As(cliutil.UsageError{Err: os.ErrExist}, new(cliutil.UsageError)) {
		t.Error("usage errors are not found")
	}
}

func TestNameAndPriority(t *testing.T) {
	file := clitest.ZooCfg(t, "ensembleName=prod\nleaderPriority=-1", "")
	if s, err := resolveArgs(t, "--config", file); err != nil || s.EnsembleName != "prod" || s.LeaderPriority != -1 {
		t.Errorf("from the file: %+v, %v", s, err)
	}
	if s, err := resolveArgs(t, "--config", file, "--ensemble-name", "", "--leader-priority", "0"); err != nil || s.EnsembleName != "" || s.LeaderPriority != 0 {
		t.Errorf("with flags: %+v, %v", s, err)
	}
}

func TestParsePeersBrackets(t *testing.T) {
	got, err := parsePeers("1=[::1]:2888;2181, 2=host")
	want := []member.Line{
		{ID: 1, Host: "::1", PeerPort: 2888, ClientHost: "::1", ClientPort: 2181},
		{ID: 2, Host: "host", PeerPort: 2888},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

// With one server line ZooKeeper is standalone, and ignores myid.
func TestSingleServerLine(t *testing.T) {
	const line = "server.5=a:2888:3888;2182\n"
	for _, tc := range []struct{ text, myid, err string }{
		{line, "", ""},
		{line, "2", ""},
		{"standaloneEnabled=false", "", "no server is listed"},
		{"standaloneEnabled=false", "1", "no server is listed"},
		{line + "standaloneEnabled=false", "", "myid is missing"},
		{line + "standaloneEnabled=false", "2", "server ID 2 is not among the servers 5"},
	} {
		s, err := resolveArgs(t, "--config", clitest.ZooCfg(t, tc.text, tc.myid))
		if tc.err == "" && (err != nil || s.Server.ID != 5 || s.Clients.Plain.Port != 2182) || tc.err != "" && (err == nil || !strings.Contains(err.Error(), tc.err)) {
			t.Errorf("%q with myid %q: server %d on port %d, %v", tc.text, tc.myid, s.Server.ID, s.Clients.Plain.Port, err)
		}
	}
}

func TestWildcardClientPortAddress(t *testing.T) {
	for _, tc := range []struct{ line, address, flag, want string }{
		{"127.0.0.1:2181", "0.0.0.0", "", "127.0.0.1"},
		{"127.0.0.1:2181", "::", "", "127.0.0.1"},
		{"127.0.0.1:2181", "127.0.0.2", "", "127.0.0.2"},
		{"127.0.0.1:2181", "0.0.0.0", "0.0.0.0", "0.0.0.0"},
		{"2181", "0.0.0.0", "", "0.0.0.0"},
	} {
		args := []string{"--config", clitest.ZooCfg(t, "clientPort=2181\nclientPortAddress="+tc.address+"\nserver.2=b:2888:3888\nserver.1=a:2888:3888;"+tc.line, "1")}
		if tc.flag != "" {
			args = append(args, "--client-address", tc.flag)
		}
		if s, err := resolveArgs(t, args...); err != nil || s.Clients.Plain.Host != tc.want {
			t.Errorf("%+v: %q, %v", tc, s.Clients.Plain.Host, err)
		}
	}
}

func TestDataLogDir(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	file := clitest.ZooCfg(t, "dataLogDir="+dir, "")
	for want, flags := range map[string][]string{dir: nil, other: {"--data-log-dir", other}, "": {"--data-log-dir="}} {
		if s, err := resolveArgs(t, append(flags, "--config", file)...); err != nil || s.daemonConfig(nil).LogDir != want {
			t.Errorf("%q: %q, %v", flags, s.LogDir, err)
		}
	}
}

func TestAuditLogLimit(t *testing.T) {
	file := "--config " + clitest.ZooCfg(t, "audit.maxBytes=2GiB", "")
	for args, want := range map[string]string{
		"":                               "0",
		file:                             "2147483648",
		file + " --audit-log-bytes 1MiB": "1048576",
		"--config " + clitest.ZooCfg(t, "audit.maxBytes=512", ""): "is not a size of at least 1MiB",
	} {
		s, err := resolveArgs(t, strings.Fields(args)...)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(s.daemonConfig(nil).AuditBytes)
		}
		if got != want && (err == nil || !strings.Contains(got, want)) {
			t.Errorf("%s: %s, want %s", args, got, want)
		}
	}
}

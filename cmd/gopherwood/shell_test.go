package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// outcome is what a command did, as a shell sees it.
type outcome struct {
	out, err string
	code     int
}

// sharedOutput may be written by several goroutines, as os.Stderr may: a command and its child both do.
type sharedOutput struct {
	mu   sync.Mutex
	text bytes.Buffer // guarded by mu
}

func (o *sharedOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *sharedOutput) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// run executes a command line as main does.
func run(ctx context.Context, stdin string, args ...string) outcome {
	var out, errs sharedOutput
	code := runTo(ctx, &out, &errs, stdin, args...)
	return outcome{out.String(), errs.String(), code}
}

// runTo is run for a command whose output is wanted before it ends. It returns the exit code.
func runTo(ctx context.Context, out, errs io.Writer, stdin string, args ...string) int {
	root := newRootCmd()
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(out)
	root.SetErr(errs)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil {
		fmt.Fprint(errs, cliutil.Explain(err))
	}
	return cliutil.ExitCode(err)
}

// Each line is a command on the same tree: what it prints, what it says on standard error, its exit code.
func TestShell(t *testing.T) {
	s := clitest.FakeServer(t)
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		if strings.HasPrefix(r.Path, "/secret") && r.Op != zk.OpExists {
			v.Code = zk.ErrNoAuth
		}
		return v
	})
	file := filepath.Join(t.TempDir(), "data")
	if err := os.WriteFile(file, []byte("from a file"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.Do(zk.OpCreate, "/secret", "x")
	s.Do(zk.OpCreate, "/secret2", "x")
	const unenforced = "gopherwood: the hard limits of /q/r are not enforced unless the servers have enforceQuota=true, " +
		"or until Gopherwood 0.6.0 or later has taken over from them\n"
	for _, tt := range []struct {
		args  string
		stdin string
		out   string
		err   string
		code  int
	}{
		{args: "create /a hello", out: "/a\n"},
		{args: "create /a hello", err: "create /a: node exists", code: cliutil.ExitExists},
		{args: "create -p /a", out: "/a\n"},
		{args: "get /a", out: "hello"},
		{args: "get --sync /a", out: "hello"},
		{args: "get /none", err: "get /none: node does not exist", code: cliutil.ExitNoNode},
		{args: "get none", err: `bad path "none": no slash at the start`, code: cliutil.ExitUsage},
		{args: "get", err: "accepts 1 arg(s), received 0; usage: gopherwood get PATH [flags]", code: cliutil.ExitUsage},
		{args: "get /a --what", err: "unknown flag: --what; --help lists the flags", code: cliutil.ExitUsage},
		{args: "get /a --timeout soon", code: cliutil.ExitUsage, err: `invalid argument "soon" for "--timeout" flag: ` +
			`"soon" is not a duration: use a form such as 90s, 10m, 1h30m, 7d or 2w`},
		{args: "get /secret", err: "get /secret: not authorized", code: cliutil.ExitNoAuth},
		{args: "get /a --sasl plain:bob:sesame", err: `--sasl must be mechanism:user or mechanism:user:password, with digest-md5 or scram-sha-256, as in scram-sha-256:bob`, code: cliutil.ExitUsage},
		{args: "get /a --sasl digest-md5:bob", err: `--sasl has no password; set the environment variable GOPHERWOOD_SASL_PASSWORD, or append :password`, code: cliutil.ExitUsage},
		{args: "get /a --auth digest", err: `--auth must be scheme:credentials, as in digest:user:password`, code: cliutil.ExitUsage},
		{args: "get /a --auth digest:u:p", out: "hello"},
		{args: "set /a - --version 0", stdin: "\x00\x01", out: ""},
		{args: "get /a", out: "\x00\x01"},
		{args: "set /a @" + file},
		{args: "get /a", out: "from a file"},
		{args: "set /a @/none/such", err: "open /none/such: no such file or directory", code: cliutil.ExitUsage},
		{args: "set /a x --version 0", err: "set /a: version mismatch", code: cliutil.ExitBadVersion},
		{args: "create /a/b"},
		{args: "create -s /a/s- v", out: "/a/s-0000000001\n"},
		{args: "create -s /a/ v", out: "/a/0000000002\n"},
		{args: "create -p /p/q/r", out: "/p/q/r\n"},
		{args: "create -c /a/c", out: "/a/c\n"},
		{args: "create -t 1m /a/t", out: "/a/t\n"},
		{args: "create -c -t 1m /a/x", err: "--ephemeral, --container and --ttl exclude each other", code: cliutil.ExitUsage},
		{args: "create -t -5s /a/x", err: "--ttl -5s: must be at least 1ms", code: cliutil.ExitUsage},
		{args: "create --acl= /a/x", err: `ACL "": must be scheme:id:perms, as in world:anyone:cdrwa`, code: cliutil.ExitUsage},
		{args: "create -c -s /a/x", err: "a container node cannot be sequential", code: cliutil.ExitUsage},
		{args: "create /a/x v --acl world:anyone:z", err: `ACL "world:anyone:z": permission 'z', must be of cdrwa`, code: cliutil.ExitUsage},
		{args: "ls /a", out: "0000000002\nb\nc\ns-0000000001\nt\n"},
		{args: "ls -R /p", out: "/p\n/p/q\n/p/q/r\n"},
		{args: "ls -R /", out: "/\n/a\n/a/0000000002\n/a/b\n/a/c\n/a/s-0000000001\n/a/t\n/p\n/p/q\n/p/q/r\n/zookeeper\n/zookeeper/config\n/zookeeper/quota\n",
			err: "some subtrees were skipped: not authorized to read /secret, /secret2", code: cliutil.ExitNoAuth},
		{args: "ephemerals", err: "some subtrees were skipped: not authorized to read /secret, /secret2", code: cliutil.ExitNoAuth},
		{args: "deleteall /secret", err: "children /secret: not authorized", code: cliutil.ExitNoAuth},
		{args: "ls", out: "a\np\nsecret\nsecret2\nzookeeper\n"},
		{args: "ls /none", err: "children /none: node does not exist", code: cliutil.ExitNoNode},
		{args: "delete /a", err: "delete /a: node has children", code: cliutil.ExitNotEmpty},
		{args: "rm /a/b --version 3", err: "delete /a/b: version mismatch", code: cliutil.ExitBadVersion},
		{args: "delete /a/b --version 0"},
		{args: "stat /none", err: "stat /none: node does not exist", code: cliutil.ExitNoNode},
		{args: "deleteall /", err: "deleteall /: refused, because the service needs it; name another node", code: cliutil.ExitUsage},
		{args: "rmr /zookeeper/config", err: "deleteall /zookeeper/config: refused, because the service needs it; name another node", code: cliutil.ExitUsage},
		{args: "deleteall /none", err: "children /none: node does not exist", code: cliutil.ExitNoNode},
		{args: "deleteall /p --json", out: `{"path":"/p","deleted":3}` + "\n"},
		{args: "deleteall /a"},
		{args: "create /acl"},
		{args: "acl get /acl", out: "world:anyone:cdrwa\n"},
		{args: "acl set /acl world:anyone:r,digest:u:h/=:rw,ip:fe80::1:a"},
		{args: "acl get /acl", out: "world:anyone:r\ndigest:u:h/=:rw\nip:fe80::1:a\n"},
		{args: "acl get /acl --json", out: `{"path":"/acl","acl":[{"scheme":"world","id":"anyone","perms":"r"},{"scheme":"digest","id":"u:h/=","perms":"rw"},{"scheme":"ip","id":"fe80::1","perms":"a"}],"aversion":1}` + "\n"},
		{args: "acl set /acl world:anyone", err: `ACL "world:anyone": must be scheme:id:perms, as in world:anyone:cdrwa`, code: cliutil.ExitUsage},
		{args: "sync"},
		{args: "whoami --auth digest:u:p", out: "ip:127.0.0.1\ndigest:u:p\n"},
		{args: "whoami --auth none:u", err: "scheme none: authentication failed", code: cliutil.ExitNoAuth},
		{args: "multi create|/m|\"a\\x20b\" set|/m|c|0 check|/m|1 delete|/m", out: "/m\n"},
		{args: "multi -", stdin: "# a comment\ncreate /m x\n\n set /m \"y z\"\n", out: "/m\n"},
		{args: "get /m", out: "y z"},
		{args: "multi -", stdin: "\ufeffset /m \"y z\"\r\nset /m \xe9\r\n"},
		{args: "get /m", out: "\xe9"}, // data is stored as it stands
		{args: "set /m -", stdin: "\ufeffa\r\n"},
		{args: "get /m", out: "\ufeffa\r\n"},
		{args: "multi delete|/m create|/none/x", err: "multi: operation 1 (create /none/x): node does not exist", code: cliutil.ExitNoNode},
		{args: "multi set|/m", err: `operation "set /m": the new data is missing`, code: cliutil.ExitUsage},
		{args: "multi dig|/m", err: `operation "dig": must be create, set, delete or check`, code: cliutil.ExitUsage},
		{args: "multi dig|/m|x", err: `operation "dig": must be create, set, delete or check`, code: cliutil.ExitUsage},
		{args: "multi delete|/m|one", err: `operation "delete /m one": version "one" is not a number from -1 to 2147483647`, code: cliutil.ExitUsage},
		{args: "multi delete|/m|1|2", err: `operation "delete /m 1 2": unexpected argument "2"`, code: cliutil.ExitUsage},
		{args: "multi set|/m|\"x", err: `operation "set /m \"x": must be create, set, delete or check, then a path, then data or a version`, code: cliutil.ExitUsage},
		{args: "get /m --json --server ,", err: `connect string ",": it lists no server`, code: cliutil.ExitUsage},
		{args: "create /n y|z"},
		{args: "get /n --server " + os.Getenv(cliutil.ServerVariable) + ",", out: "y z"},
		{args: "get /n --server " + os.Getenv(cliutil.ServerVariable) + "/n", err: "get /n: node does not exist", code: cliutil.ExitNoNode},
		{args: "ls --server " + os.Getenv(cliutil.ServerVariable) + "/no/such", err: "the chroot /no/such of --server does not exist: children /: node does not exist", code: cliutil.ExitNoNode},
		{args: "create /x --server " + os.Getenv(cliutil.ServerVariable) + "/none", err: "the chroot /none of --server does not exist: create /x: node does not exist", code: cliutil.ExitNoNode},
		{args: "get /n --timeout 0s", err: "--timeout 0s is out of range; use more than 0", code: cliutil.ExitUsage},
		{args: "create -p /n other", out: "/n\n", err: "gopherwood: /n existed and keeps its data; gopherwood set replaces it\n"},
		{args: "create -p /n \"y|z\"", out: "/n\n", err: "gopherwood: /n existed and keeps its data; gopherwood set replaces it\n"},
		{args: "create -p /n y|z", out: "/n\n"},
		{args: "create -p /n", out: "/n\n"},
		{args: "acl-digest super", stdin: "admin\n", out: "super:xQJmxLMiHGwaqBvst5y6rkB6HQs=\n"},
		{args: "acl-digest super", stdin: "\ufeffadmin\r\n", out: "super:xQJmxLMiHGwaqBvst5y6rkB6HQs=\n"},
		{args: "acl-digest super", stdin: "adm\xeen", err: "the password on standard input: non-ASCII characters in an unknown legacy encoding; save the file as UTF-8", code: cliutil.ExitUsage},
		{args: "acl-digest super --algorithm SHA-9", stdin: "admin", err: `--algorithm "SHA-9" is unknown; use one such as SHA1, SHA-256 or SHA-512`, code: cliutil.ExitUsage},
		{args: "acl-digest super", err: "there is no password on standard input", code: cliutil.ExitUsage},
		{args: "acl-digest super:admin", err: `invalid user "super:admin": the name must not be empty or contain a colon; the password is read from standard input`, code: cliutil.ExitUsage},
		{args: "quota list", out: "NODES  SOFT  HARD  BYTES  SOFT  HARD  PATH\n"},
		{args: "quota list /m", err: "/m has no quota: node does not exist", code: cliutil.ExitNoNode},
		{args: "quota delete /m", err: "/m has no quota: node does not exist", code: cliutil.ExitNoNode},
		{args: "quota set /m", code: cliutil.ExitUsage, err: "name a limit: --nodes, --bytes, --hard-nodes or --hard-bytes; " +
			"or --request-rate, --byte-rate, --watches or --ephemerals"},
		{args: "quota set /m -n 0", err: "--nodes 0: must be at least 1; gopherwood quota delete removes a limit", code: cliutil.ExitUsage},
		{args: "quota set /none -n 5", err: "quota /none: node does not exist", code: cliutil.ExitNoNode},
		{args: "quota set / -n 5", err: "/ can't have a quota; name another node", code: cliutil.ExitUsage},
		{args: "create -p /q/r/s", out: "/q/r/s\n"},
		{args: "quota set /q/r -n 5 -B 0", err: unenforced},
		{args: "get /zookeeper/quota/q/r/zookeeper_limits", out: "count=5,bytes=-1=;byteHardLimit=0;countHardLimit=-1;enforce=1"},
		{args: "get /zookeeper/quota/q/r/zookeeper_stats", out: "count=0,bytes=0"},
		{args: "quota set /q/r -N 7", err: unenforced},
		{args: "quota set /q -n 5", err: "/q can't have a quota, because /q/r has one; delete that first", code: cliutil.ExitOther},
		{args: "quota set /q/r/s -n 5", err: "/q/r/s can't have a quota, because /q/r has one; delete that first", code: cliutil.ExitOther},
		{args: "quota list", out: "NODES  SOFT  HARD  BYTES  SOFT  HARD  PATH\n0      5     7     0      -     0     /q/r\n", err: unenforced},
		{args: "quota list /q/r --json", out: `[{"path":"/q/r","nodes":0,"bytes":0,"softNodes":5,"hardNodes":7,"softBytes":-1,"hardBytes":0}]` + "\n", err: unenforced},
		{args: "set /zookeeper/quota/q/r/zookeeper_stats count=9,bytes=3"},
		{args: "quota set /q/r --bytes 3", err: "gopherwood: /q/r has 9 nodes already, more than its limit of 5 (--nodes)\ngopherwood: /q/r has 9 nodes already, more than its limit of 7 (--hard-nodes)\n" +
			"gopherwood: /q/r has 3 bytes already, more than its limit of 0 (--hard-bytes)\n" + unenforced},
		{args: "quota delete /q/r -n -N"},
		{args: "get /zookeeper/quota/q/r/zookeeper_limits", out: "count=-1,bytes=3=;byteHardLimit=0;countHardLimit=-1;enforce=1"},
		{args: "quota delete /q/r"},
		{args: "ls -R /zookeeper/quota", out: "/zookeeper/quota\n"},
		{args: "quota list --server " + os.Getenv(cliutil.ServerVariable) + "/q", err: "quotas are stored outside the chroot /q; remove it from --server and prefix the path with it", code: cliutil.ExitUsage},
		{args: "bench dig", err: `operation "dig", must be one of create, set, get, mixed, watch, notify, connect`, code: cliutil.ExitUsage},
		{args: "bench set --depth 0 --connections -1", err: "--connections -1 is out of range; use 1 or more", code: cliutil.ExitUsage},
	} {
		args := strings.Split(tt.args, " ")
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "|", " ")
		}
		if args[0] == "create" && tt.out == "" && tt.code == 0 {
			tt.out = args[1] + "\n"
		}
		got := run(t.Context(), tt.stdin, args...)
		if got.out != tt.out || got.err != tt.err || got.code != tt.code {
			t.Errorf("%s\n got  %d %q %q\n want %d %q %q", tt.args, got.code, got.out, got.err, tt.code, tt.out, tt.err)
		}
	}
	if n := s.Sessions(); n != 1 { // that of the refused identity: its server hung up first
		t.Errorf("%d sessions were left open", n)
	}
}

func TestJSON(t *testing.T) {
	s := clitest.FakeServer(t)
	s.Do(zk.OpCreate, "/a", "text")
	s.Do(zk.OpCreate, "/s", "")
	s.Do(zk.OpCreate, "/a/b", "\xff\x00")
	for args, want := range map[string]string{
		"get /a --json":          `"path":"/a","data":"text","stat":{"czxid":"0x1"`,
		"get /a/b --json":        `"dataBase64":"/wA="`,
		"stat /a --json":         `{"path":"/a","czxid":"0x1","mzxid":"0x1","pzxid":"0x`,
		"ls /a --json":           `{"path":"/a","children":["b"]}`,
		"ls /a/b --json":         `{"path":"/a/b","children":[]}`,
		"ls -l /a --json":        `{"path":"/a","children":[{"name":"b","stat":{"czxid":"0x3"`,
		"set /s x --json":        `"version":1`,
		"create /c --json":       `{"path":"/c"}`,
		"whoami --json":          `[{"scheme":"ip","id":"127.0.0.1"}]`,
		"ephemerals --json":      `[]`,
		"multi create|/m --json": `[{"path":"/m","stat":{"czxid"`,
		"version --json":         `"go":"go1`,
	} {
		words := strings.Split(args, " ")
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "|", " ")
		}
		got := run(t.Context(), "", words...)
		if !json.Valid([]byte(got.out)) || !strings.Contains(got.out, want) || got.code != 0 {
			t.Errorf("%s: %d %s %s, want %s", args, got.code, got.out, got.err, want)
		}
	}
}

// TestListingEscapesJSON: JSON allows bidirectional controls in its strings, but a terminal obeys them.
func TestListingEscapesJSON(t *testing.T) {
	const dir = "/a\u202e"
	s := clitest.FakeServer(t)
	s.Do(zk.OpCreate, dir, "")
	s.Do(zk.OpCreate, dir+"/b\u202e", "")
	for _, flags := range [][]string{nil, {"-l"}, {"-R"}} {
		got := run(t.Context(), "", append([]string{"ls", dir, "--json"}, flags...)...)
		if got.code != 0 || strings.ContainsRune(got.out, '\u202e') || !strings.Contains(got.out, `b\u202e"`) {
			t.Errorf("ls --json %v: %d %q %s", flags, got.code, got.out, got.err)
		}
	}
}

func TestCannotConnect(t *testing.T) {
	clitest.FakeServer(t)
	s := fakezk.New()
	t.Cleanup(s.Close)
	headless, err := s.Listen()
	if err != nil {
		t.Fatal(err)
	}
	s.Refuse(headless, io.EOF)
	got := run(t.Context(), "", "get", "/a", "--server", "127.0.0.1:1,"+headless)
	want := "cannot connect: 127.0.0.1:1: connection refused; " + headless + ": the server accepts connections but grants no session (no quorum?)"
	if got.code != cliutil.ExitNoServer || got.err != want {
		t.Errorf("%+v", got)
	}
	got = run(t.Context(), "", "cluster", "members", "--admin", headless)
	if !strings.Contains(got.err, "--admin takes admin ports, not client ports") {
		t.Errorf("a client port for an admin port: %+v", got)
	}
	got = run(t.Context(), "", "get", "/a", "--tls", "--server", headless)
	if !strings.Contains(got.err, "the server closed the connection during the TLS handshake (a port without TLS?)") {
		t.Errorf("TLS to a plain port: %+v", got)
	}
	if got := run(t.Context(), "", "bench", "get", "--server", "127.0.0.1:1"); got.code != cliutil.ExitNoServer {
		t.Errorf("bench: %+v", got)
	}
}

// late is a context whose time is over when it is closed.
type late struct {
	context.Context
	over chan struct{}
}

func (l late) Done() <-chan struct{} { return l.over }

func (l late) Err() error {
	select {
	case <-l.over:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func TestNoAnswer(t *testing.T) {
	s := clitest.FakeServer(t)
	ctx := late{t.Context(), make(chan struct{})}
	end := sync.OnceFunc(func() { close(ctx.over) })
	s.Hook(func(fakezk.Request) fakezk.Verdict {
		end() // not before the command was sent, however long it took to connect
		return fakezk.Verdict{Fate: fakezk.Silent}
	})
	got := run(ctx, "", "set", "/a", "x")
	if got.code != cliutil.ExitNoServer || got.err != "set /a: timed out (no quorum?) (it may have been applied)" {
		t.Errorf("%+v", got)
	}
}

// TestFullDisk: a command ends when it was told to, and says what the server says is wrong.
func TestFullDisk(t *testing.T) {
	s := clitest.FakeServer(t)
	s.Word("srvr", srvrOf("standalone", "0x1"))
	s.Word("mntr", "zk_disk_full\t1\n")
	s.Hook(func(fakezk.Request) fakezk.Verdict { return fakezk.Verdict{Fate: fakezk.Silent} })
	began := time.Now()
	got := run(t.Context(), "", "set", "/a", "x", "--timeout", "1s")
	want := "set /a: timed out: the disk of " + os.Getenv(cliutil.ServerVariable) + " is full, and writes and new sessions wait until there is space (it may have been applied)"
	if got.code != cliutil.ExitNoServer || got.err != want {
		t.Errorf("%+v", got)
	}
	if took := time.Since(began); took >= 3*time.Second { // to wait for the end of the session would take two more
		t.Errorf("it took %v", took)
	}
}

// TestParentsThatMayNotBeMade: a server answers a create without permission so, even if the node exists.
func TestParentsThatMayNotBeMade(t *testing.T) {
	s := clitest.FakeServer(t)
	s.Do(zk.OpCreate, "/app", "")
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		if r.Op == zk.OpCreate && r.Path == "/app" {
			v.Code = zk.ErrNoAuth
		}
		return v
	})
	for _, path := range []string{"/app/x/y", "/app"} {
		if got := run(t.Context(), "", "create", "-p", path); got.code != 0 || got.out != path+"\n" {
			t.Errorf("%s: %+v", path, got)
		}
	}
}

func TestEphemeral(t *testing.T) {
	s := clitest.FakeServer(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan int, 1)
	r, w := io.Pipe()
	var errs bytes.Buffer
	go func() { done <- runTo(ctx, w, &errs, "", "create", "-e", "/e") }()
	if line, err := bufio.NewReader(r).ReadString('\n'); line != "/e\n" {
		t.Fatalf("%q, %v", line, err)
	}
	got := run(t.Context(), "", "ephemerals")
	if !strings.HasPrefix(got.out, "/e\t0x") || got.code != 0 {
		t.Errorf("%+v", got)
	}
	cancel() // as Ctrl-C does
	if code := <-done; code != 0 || errs.Len() > 0 {
		t.Errorf("code %d, %s", code, errs.String())
	}
	if n := s.Nodes(); n != 4 {
		t.Errorf("%d nodes: the ephemeral one stayed", n)
	}
}

func TestWatch(t *testing.T) {
	s := clitest.FakeServer(t)
	armed := make(chan struct{}, 1)
	s.Hook(func(r fakezk.Request) fakezk.Verdict {
		if r.Op == zk.OpAddWatch {
			armed <- struct{}{}
		}
		return fakezk.Verdict{}
	})
	type change struct {
		op         zk.OpCode
		path, data string
	}
	all := []change{{zk.OpCreate, "/a", "one"}, {zk.OpCreate, "/a/b", ""}, {zk.OpSetData, "/a", "two"}, {zk.OpDelete, "/a/b", ""}, {zk.OpDelete, "/a", ""}}
	stamp := regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)
	for _, tt := range []struct {
		args    string
		changes []change
		want    string
	}{
		{"watch /a -n 5", all, `^T NodeCreated /a\nT NodeChildrenChanged /a\nT NodeDataChanged /a\nT NodeChildrenChanged /a\nT NodeDeleted /a\n$`},
		{"watch /a -n 5 -R --json", all, `^({"time":"T","type":"[A-Za-z]+","path":"/a(/b)?","zxid":"0x[0-9a-f]+"}\n){5}$`},
		{"watch /a -n 1 -d", all[:1], `^T NodeCreated /a "one"\n$`},
	} {
		done := make(chan outcome, 1)
		go func() { done <- run(t.Context(), "", strings.Fields(tt.args)...) }()
		<-armed
		for _, c := range tt.changes {
			s.Do(c.op, c.path, c.data)
		}
		got := <-done
		if text := stamp.ReplaceAllString(got.out, "T"); !regexp.MustCompile(tt.want).MatchString(text) || got.code != 0 {
			t.Errorf("%s: %+v", tt.args, got)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan outcome, 1)
	go func() { done <- run(ctx, "", "watch", "/a") }()
	<-armed
	cancel()
	if got := <-done; got.code != 0 || got.out != "" {
		t.Errorf("Ctrl-C: %+v", got)
	}
	if got := run(t.Context(), "", "watch", "a"); got.code != cliutil.ExitUsage {
		t.Errorf("bad path: %+v", got)
	}
}

func TestBench(t *testing.T) {
	clitest.FakeServer(t)
	got := run(t.Context(), "", "bench", "mixed", "--connections", "2", "--keys", "10", "--duration", "50ms", "--warmup", "0s", "--depth", "2")
	if got.code != 0 || got.err != "" || !strings.Contains(got.out, "mixed: 2 connections × depth 2, 100 B, 10 keys, 90% reads on 127.0.0.1:") {
		t.Errorf("%+v", got)
	}
	args := strings.Fields("bench connect --connections 2 --duration 50ms --warmup 0s --json")
	if runtime.GOOS == "linux" { // --pid reads /proc
		args = append(args, "--pid", strconv.Itoa(os.Getpid()), "--pid", strconv.Itoa(os.Getppid()))
	}
	got = run(t.Context(), "", args...)
	if !json.Valid([]byte(got.out)) || got.code != 0 {
		t.Errorf("%+v", got)
	}
	s := clitest.FakeServer(t)
	ctx, enough := context.WithCancel(t.Context()) // as Ctrl-C does: a busy machine may do nothing in a short time
	defer enough()
	gets := 0
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		if r.Op == zk.OpGetData {
			if gets++; gets == 1000 {
				enough()
			}
			v.Code = zk.ErrNoAuth
		}
		return v
	})
	got = run(ctx, "", "bench", "get", "--connections", "1", "--warmup", "0s")
	if got.code != cliutil.ExitOther || !strings.Contains(got.out, "not authorized") || !strings.HasSuffix(got.err, "operations failed") {
		t.Errorf("%+v", got)
	}
}

func TestHelpKnowsWhatThereIs(t *testing.T) {
	for args, want := range map[string]outcome{
		"acl get": {out: "Print a znode's ACL."},
		"nosuch":  {err: `unknown command "nosuch"; "gopherwood help" lists the commands`, code: cliutil.ExitUsage},
		"acl got": {err: `unknown command "acl got"; "gopherwood help" lists the commands`, code: cliutil.ExitUsage},
	} {
		got := run(t.Context(), "", append([]string{"help"}, strings.Fields(args)...)...)
		if !strings.HasPrefix(got.out, want.out) || want.out == "" && got.out != "" || got.err != want.err || got.code != want.code {
			t.Errorf("help %s: %+v, want %+v", args, got, want)
		}
	}
}

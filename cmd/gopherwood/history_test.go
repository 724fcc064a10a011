package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

// historyServer is a standalone server on which a test runs commands.
type historyServer struct {
	t             *testing.T
	client, admin string
}

// newHistoryServer starts one, and points the shell's environment to it.
func newHistoryServer(t *testing.T, flags ...string) *historyServer {
	client, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
	stopAtEnd(t, launch(t, append([]string{"serve", "--log-level", "error", "--client-address", "127.0.0.1", "--client-port", client,
		"--admin-address", "127.0.0.1", "--admin-port", admin, "--data-dir", t.TempDir()}, flags...)...))
	s := &historyServer{t, "127.0.0.1:" + client, "127.0.0.1:" + admin}
	awaitMode(t, s.client)
	t.Setenv(cliutil.ServerVariable, s.client)
	t.Setenv(cliutil.AdminVariable, "")
	return s
}

// expect runs a command line. Its output and errors together have to match each pattern, unless that begins with "!".
func (s *historyServer) expect(code int, line string, patterns ...string) string {
	s.t.Helper()
	o := run(s.t.Context(), "", append(invocations("gopherwood " + line)[0], "--timeout", clitest.Patience.String())...)
	all := o.out + o.err
	if o.code != code {
		s.t.Fatalf("%s: exit code %d, want %d\n%s", line, o.code, code, all)
	}
	for _, p := range patterns {
		if p, absent := strings.CutPrefix(p, "!"); regexp.MustCompile("(?m)"+p).MatchString(all) == absent {
			s.t.Errorf("%s: %s (absent: %t) in\n%s", line, p, absent, all)
		}
	}
	return o.out
}

func (s *historyServer) do(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		s.expect(0, line)
	}
}

// zxid is that of the last change of a znode's data.
func (s *historyServer) zxid(path string) string {
	s.t.Helper()
	var stat struct{ Mzxid string }
	if err := json.Unmarshal([]byte(s.expect(0, "stat --json "+path)), &stat); err != nil {
		s.t.Fatal(err)
	}
	return stat.Mzxid
}

// suggested is the undo command in an output, without the program's name.
func suggested(t *testing.T, out string) string {
	t.Helper()
	m := regexp.MustCompile(`(?m)^  gopherwood (undo .*?)( +#.*)?$`).FindStringSubmatch(out)
	if m == nil {
		t.Fatalf("no undo command in\n%s", out)
	}
	return m[1]
}

func TestHistoryAndUndo(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p '/app/my q'", "create -s '/app/my q/n-' a", "create -s '/app/my q/n-' b", "create /app/config v1")
	v1 := s.zxid("/app/config")
	live := map[string]string{}
	for _, read := range []string{"get /app/config --json", "stat /app", "ls /app", "ls -l /app", "ls -R /app --json", "ls -lR /app"} {
		live[read] = s.expect(0, read)
	}
	s.do("set /app/config v2", "deleteall /app --auth digest:bob:secret")
	for read, want := range live {
		if got := s.expect(0, read+" --at "+v1); got != want {
			t.Errorf("%s --at prints\n%s, and printed\n%s", read, got, want)
		}
	}
	s.expect(cliutil.ExitNoNode, "get /app/config --at now", "get /app/config: node does not exist at zxid 0x")
	s.expect(cliutil.ExitUsage, "get /app/config --at 0xffffff", "future")
	s.expect(0, "diff /app --from "+v1, "^deleted /app/config\n-v1$", "^5 znodes differ")

	out := s.expect(0, "history /app/config", `delete +digest:bob +127\.0\.0\.1 +0x\w+ +was "v2"$`, "!secret",
		"^History is available since", `together with /app \(5 znodes\)`, "!downgraded")
	undo := suggested(t, out)
	s.expect(0, strings.TrimSuffix(undo, " --apply"), "recreate 5 znodes", "!downgraded", "Nothing was changed", `--through 0x\w+ --session 0x\w+ --apply$`)
	s.expect(cliutil.ExitNoNode, "stat /app")
	s.expect(0, undo+" --json", `"result":\{"done":5,"failed":\[\]\}`, "!Warning")
	s.expect(0, undo, "nothing to do", "!downgraded")
	s.expect(0, "create -s '/app/my q/n-'", "n-0000000002")
	s.expect(0, "history /app/config --after "+v1, `create \(undo\)`, "!gopherwood undo", `!"v1"`)

	s.expect(0, "undo /app/config --apply --to "+v1, "nothing to do", "--overwrite")
	s.expect(0, "undo /app/config --apply --overwrite --to "+v1, `"v2" -> "v1"`, "Applied 1 step")

	s.expect(0, "undo /app --overwrite --to 1h", `after zxid 0x0, \d{4}-\d\d-\d\d \S+ UTC`, "^Warning: /app did not exist then")
	s.expect(cliutil.ExitNoNode, "undo /typo --apply --to "+v1, "check the path")
	s.expect(1, "undo /app --apply --session 0x1234 --to "+v1, "session 0x1234 changed nothing")

	s.do("deleteall '/app/my q'")
	s.expect(0, suggested(t, s.expect(0, "history /app -R", `undo '/app/my q' --to`)), "Applied 4 steps")

	s.expect(0, "history status", `^\d+ +http://`+s.admin+` .* 1\.0 GiB, 7d +the beginning`)
	s.expect(cliutil.ExitUsage, "history purge --before 2100-01-01", "nothing was purged", "future")
	s.expect(0, "history purge --before 7d", `the history before \d{4}-`)
	s.expect(0, "history purge --before now", "all history on 1 of 1 server", "Raft log")
	s.expect(cliutil.ExitNoHistory, "undo /app --to "+v1, "complete after zxid 0x", "choose a later point")
	s.expect(0, "history /app/config", `History is available since \d{4}-`, "^No changes")
}

func TestHistoryOfAnInterruptedDeleteall(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /w/a", "create /w/b")
	before := s.zxid("/w/b")
	s.do("delete /w/a", "deleteall /w")
	out := s.expect(0, "history /w", "with 1 descendant", "/w/a was deleted")
	for _, m := range undoLine.FindAllStringSubmatch(out, -1) {
		s.expect(0, m[1])
	}
	s.expect(0, "diff /w --from "+before, "!^deleted")
}

// As ClickHouse does: one session deletes rows, inserts others, and drops the table.
func TestHistoryOfADropAfterOtherDeletes(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /t/old", "create /t/kept")
	script := "delete /t/old\ncreate /t/new\ndeleteall /t\n"
	if o := run(t.Context(), script, "zkcli", "-server", s.client); o.code != 0 {
		t.Fatal(o.out, o.err)
	}
	s.expect(0, suggested(t, s.expect(0, "history /t", "with 2 descendants", "undo /t/old --to")))
	s.expect(0, "ls /t", "^kept$", "^new$", "!old")
}

func TestHistoryUsage(t *testing.T) {
	s := &historyServer{t: t}
	clitest.FakeServer(t)
	for line, want := range map[string]string{
		"history":                          "accepts 1 arg",
		"history app":                      "no slash",
		"history /a --since soon":          "neither a zxid nor a time",
		"history /a --after 10m":           "use --since",
		"history /a --after 1 --since 10m": "exclude each other",
		"history /a --admin a:b":           "not host:port",
		"history purge":                    "needs --before",
		"history purge --before 7":         "with a time",
		"history purge --before 6M":        "180d",
		"diff /a":                          "needs --from",
		"undo /a":                          "needs --to",
		"undo /a --to 1 --archive /none":   "--archive: ",
		"undo /a --to 1 --through 10m":     "needs the zxid",
		"undo /a --to 1 --session 0":       "not a session ID",
	} {
		s.expect(cliutil.ExitUsage, line, want)
	}
}

func TestHistoryChrootAndOtherEnsemble(t *testing.T) {
	other := newHistoryServer(t, "--history", "0")
	other.expect(cliutil.ExitNoHistory, "history /", "--history=0")
	s := newHistoryServer(t)
	s.do("create -p /root/a/b x", "deleteall /root/a")
	server := " --server " + s.client + "/root"
	undo := suggested(t, s.expect(0, "history /a/b"+server, "undo /a --to .*"+server))
	s.expect(cliutil.ExitOther, undo+" --admin "+other.admin, "another ensemble")
	t.Setenv(cliutil.AdminVariable, other.admin)
	s.expect(0, undo, `create +/a/b +"x"`)

	var listing struct {
		Transactions []struct{ Changes []struct{ Op, Path string } }
	}
	if err := json.Unmarshal([]byte(s.expect(0, "history /a -R --json"+server)), &listing); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, tx := range listing.Transactions {
		for _, c := range tx.Changes {
			got = append(got, c.Op+" "+c.Path)
		}
	}
	if strings.Join(got, ", ") != "create /a, create /a/b, delete /a/b, delete /a, create /a, create /a/b" {
		t.Error(got)
	}
}

func TestHistoryProtects(t *testing.T) {
	const bob = " --auth digest:bob:secret"
	s := newHistoryServer(t, "--history-exclude", "/keys")
	s.do("create /private hidden --acl auth::cdrwa"+bob, "create /keys k")
	before := s.zxid("/keys")
	s.do("delete /private"+bob, "delete /keys")
	s.expect(0, "history /private", "!hidden", "!bob", "Withheld by ACLs: 2 values")
	s.expect(0, "history /private"+bob, `was "hidden"`, "!secret", "!Withheld", "add your --auth")
	s.expect(cliutil.ExitNoAuth, "get /private --at "+before, "!hidden", "--auth")
	s.expect(0, "get /private --at "+before+bob, "^hidden$")
	s.expect(cliutil.ExitNoAuth, "undo /private --apply --to "+before, "nothing can be restored")
	s.expect(cliutil.ExitNoHistory, "get /keys --at "+before, "excluded")
	s.expect(cliutil.ExitOther, "undo /keys --apply --to "+before, "1 znode could not be restored")

	// The undo of a deleteall includes the znodes whose author is withheld.
	s.do("create -p /mixed/a", "create /mixed/z --acl world:anyone:r", "create /mixed/a/b", "deleteall /mixed")
	s.expect(0, suggested(t, s.expect(0, "history /mixed/a")), "Applied 4 steps")

	// Control characters in a path, a value and a user's name.
	for _, args := range [][]string{{"create", "/odd\u202e", "\x1b[2J\u009b\x7f"}, {"delete", "/odd\u202e"}} {
		if o := run(t.Context(), "", append(args, "--auth", "digest:\x1b]0;\n:x")...); o.code != 0 {
			t.Fatal(o)
		}
	}
	var listing struct{ Undo []struct{ To string } }
	if err := json.Unmarshal([]byte(s.expect(0, "history /odd\u202e --json")), &listing); err != nil || len(listing.Undo) != 1 {
		t.Fatal(listing, err)
	}
	for _, line := range []string{"history / -R", "diff / --from " + listing.Undo[0].To, "undo / --to " + listing.Undo[0].To} {
		for _, format := range []string{"", " --json"} {
			out := s.expect(0, line+format, `odd\\u202e`, `\[2J`)
			if strings.ContainsFunc(out, func(r rune) bool { return r == '\u202e' || unicode.IsControl(r) && r != '\n' }) {
				t.Errorf("%s prints control characters: %q", line+format, out)
			}
		}
	}
}

// TestHistoryOverTLS: the admin port's scheme is detected, and a SASL login or a certificate counts on both ports.
func TestHistoryOverTLS(t *testing.T) {
	dir, _ := clitest.TLSDir(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	if err := os.WriteFile(in("users"), []byte("bob plain secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newHistoryServer(t, "--tls-on-client-port", "--tls-cert", in("both.pem"), "--tls-ca", in("ca.crt"), "--sasl-users", in("users"),
		"--admin-tls-cert", in("both.pem"), "--admin-tls-ca", in("ca.crt"))
	certified := " --tls-ca " + in("ca.crt") + " --tls-cert " + in("both.pem")
	bob := certified + " --sasl scram-sha-256:bob:secret"
	s.do("create /a 1 --acl x509:CN=own:cdrwa"+certified, "create /b 2 --acl sasl:bob:cdrwa"+bob, "delete /b"+bob)
	s.expect(0, "history /a"+certified, `x509:CN=own .*"1"`)
	s.expect(0, suggested(t, s.expect(0, "history /b"+bob, `sasl:bob.*was "2"`))+" --sasl scram-sha-256:bob:secret", "Applied 1 step")
	s.expect(cliutil.ExitOther, "history /a", "https://"+s.admin, "certificate")
}

func TestHistoryFollow(t *testing.T) {
	s := newHistoryServer(t)
	// follow runs until it has printed a value, and returns its output and the flag with which to resume.
	follow := func(until string, meanwhile string, flags ...string) (string, []string) {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		var out, errs sharedOutput
		code := make(chan int, 1)
		go func() {
			code <- runTo(ctx, &out, &errs, "", append([]string{"history", "/a", "--follow"}, flags...)...)
		}()
		poll.Until(t, "the start", func() bool { return strings.Contains(errs.String(), "Following") })
		s.do(meanwhile)
		poll.Until(t, until, func() bool { return strings.Contains(out.String(), until) })
		interrupt()
		if code := <-code; code != 0 {
			t.Fatalf("exit code %d: %s", code, errs.String())
		}
		return out.String(), strings.Fields(regexp.MustCompile(`--after \w+`).FindString(errs.String()))
	}
	s.do("create /a one")
	first, resume := follow("two", "set /a two")
	s.do("set /a three")
	second, _ := follow("four", "set /a four", append(resume, "--json")...)
	if strings.Count(first, "\n") != 3 || !strings.Contains(first, `"one"`) || strings.Count(second, "\n") != 2 || strings.Contains(second, `"one"`) {
		t.Errorf("it printed\n%sand, with %s,\n%s", first, resume, second)
	}
}

// TestHistoryQuickstart does what that section of the quickstart says.
func TestHistoryQuickstart(t *testing.T) {
	page, err := os.ReadFile("../../docs/quickstart.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Delete, look up, undo")
	block := fencedBlock.FindStringSubmatch(section)[2]
	s, out := newHistoryServer(t), ""
	for _, args := range invocations(block) {
		line := strings.Join(args, " ")
		if args[0] == "undo" {
			line = suggested(t, out)
		}
		out = s.expect(0, line)
	}
	if !strings.HasSuffix(block, "\n"+out+"\n") {
		t.Errorf("the last command prints %q, and the page says\n%s", out, block)
	}
}

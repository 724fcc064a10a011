package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
)

// connected is what ZooKeeper's shell prints before the output of a command.
const connected = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:None path:null zxid: -1\n"

// Each line is a command on the same tree, with the output that ZooKeeper's own shell has.
func TestZKCli(t *testing.T) {
	clitest.FakeServer(t)
	server := os.Getenv(cliutil.ServerVariable)
	for _, tt := range []struct {
		args, out, err string
		code           int
	}{
		{args: "create /a hello", err: "Created /a\n"},
		{args: "create /a hello", err: "Node already exists: /a\n", code: cliutil.ExitOther},
		{args: "create -s /a/s- x world:anyone:r", err: "Created /a/s-0000000000\n"},
		{args: "get /a", out: "hello\n"},
		{args: "get -b /a", out: "aGVsbG8=\n"},
		{args: "get /none", err: "Node does not exist: /none\n", code: cliutil.ExitOther},
		{args: "set /a -5"},
		{args: "get /a", out: "-5\n"},
		{args: "set -v 7 /a x", err: "version No is not valid : /a\n", code: cliutil.ExitOther},
		{args: "create /b"},
		{args: "get /b", out: "null\n"},
		{args: "ls /", out: "[a, b, zookeeper]\n"},
		{args: "ls -R /a", out: "/a\n/a/s-0000000000\n"},
		{args: "stat /none", err: "Node does not exist: /none\n", code: cliutil.ExitOther},
		{args: "delete /a", err: "Node not empty: /a\n", code: cliutil.ExitOther},
		{args: "getAcl /a/s-0000000000", out: "'world,'anyone\n: r\n"},
		{args: "deleteall /a"},
		{args: "getAllChildrenNumber /b", out: "0\n"},
		{args: "sync /", out: "Sync is OK\n"},
		{args: "setquota -n 3 /b", err: ""},
		{args: "delquota /b"},
	} {
		got := run(t.Context(), "", append([]string{"zkcli", "-server", server, "-timeout", "5000"}, strings.Fields(tt.args)...)...)
		got.err = strings.TrimSuffix(got.err, cliutil.ErrReported.Error())
		if strings.HasPrefix(tt.args, "create /b") {
			tt.err = "Created /b\n"
		}
		if want := "Connecting to " + server + "\n" + connected + tt.out; got.out != want || got.err != tt.err || got.code != tt.code {
			t.Errorf("%s\n got %q, %q, %d\nwant %q, %q, %d", tt.args, got.out, got.err, got.code, want, tt.err, tt.code)
		}
	}
}

func TestZKCliArguments(t *testing.T) {
	for args, want := range map[string]string{
		"-server":                        "-server needs a value behind it",
		"-timeout soon ls /":             "-timeout soon: give milliseconds, such as 30000",
		"-secure ls /":                   "there is no option -secure; gopherwood help zkcli lists them",
		"-client-configuration /no ls /": "-client-configuration /no: no such file or directory",
	} {
		if got := run(t.Context(), "", append([]string{"zkcli"}, strings.Fields(args)...)...); got.err != want || got.code != cliutil.ExitUsage {
			t.Errorf("%s: %+v, want %q", args, got, want)
		}
	}
}

// TestZKCliScript: commands on standard input, with quotes, a watch that fires, and the history.
func TestZKCliScript(t *testing.T) {
	clitest.FakeServer(t)
	script := `create /a "two words"
get -w /a
printwatches
set /a 'it''s'

redo 1
history
close
ls /
connect
quit
ls /`
	got := run(t.Context(), script, "zkcli", "-server", os.Getenv(cliutil.ServerVariable))
	if got.code != cliutil.ExitOK {
		t.Errorf("%+v", got)
	}
	for _, want := range []string{`(?m)^two words$`, `printwatches is on`, `WatchedEvent state:SyncConnected type:NodeDataChanged path:/a zxid: \d+`, `(?m)^3 - set /a`, `(?m)^Not connected$`} {
		if !regexp.MustCompile(want).MatchString(got.out) {
			t.Errorf("no %q in\n%s", want, got.out)
		}
	}
	if want := "Created /a\n"; got.err != want {
		t.Errorf("%q, want %q", got.err, want)
	}
}

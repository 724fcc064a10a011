package main

import (
	"os"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// TestSubtreeCommands: the output is the same from a server with paged listings and from one without.
func TestSubtreeCommands(t *testing.T) {
	fake := clitest.FakeServer(t)
	e := servertest.Start(t, servertest.Options{})
	c := e.Client(e.Members[0], client.Options{})
	for _, node := range []string{"/t=", "/t/a=1", "/t/a-b=123456", "/t/a/x=12", "/t/a/y=", "/t/a/x/z=1", "/t/a-b/w="} {
		path, data, _ := strings.Cut(node, "=")
		fake.Do(zk.OpCreate, path, data)
		e.Create(c, path, data, zk.ModePersistent)
	}
	for _, server := range []string{os.Getenv(cliutil.ServerVariable), e.Members[0].Addr} {
		t.Setenv(cliutil.ServerVariable, server)
		for _, tt := range []struct{ args, out string }{
			{"du /t", "ZNODES  BYTES  CHILDREN  PATH\n7       10     2         /t\n4       4      2         /t/a\n2       6      1         /t/a-b\n"},
			{"du /t --bytes -n 1", "ZNODES  BYTES  CHILDREN  PATH\n7       10     2         /t\n2       6      1         /t/a-b\nand 1 more; --top shows them\n"},
			{"du /t/a -d 0 -n 1 --json", `{"path":"/t/a","nodes":4,"bytes":4,"children":2,"subtrees":[{"path":"/t/a/x","nodes":2,"bytes":3,"children":1}],"omitted":2}` + "\n"},
			{"ls -R /t", "/t\n/t/a\n/t/a-b\n/t/a-b/w\n/t/a/x\n/t/a/x/z\n/t/a/y\n"},
			{"zkcli -server " + server + " ls -R /t", "\n/t\n/t/a\n/t/a-b\n/t/a/x\n/t/a/y\n/t/a/x/z\n/t/a-b/w\n"},
			{"deleteall --json /t", `{"path":"/t","deleted":7}` + "\n"},
		} {
			if got := run(t.Context(), "", strings.Fields(tt.args)...); got.code != 0 || !strings.HasSuffix(got.out, tt.out) {
				t.Errorf("%s at %s: %+v, want %q", tt.args, server, got, tt.out)
			}
		}
	}
}

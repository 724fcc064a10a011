package zoocfg

import (
	"os"
	"path/filepath"
	"testing"
)

// TestClientInterface: what a server's line says of its interface holds, and only that, also when the files are rewritten.
func TestClientInterface(t *testing.T) {
	for client, want := range map[string]string{"2181": "", "0.0.0.0:2181": "", "127.0.0.1:2181": "127.0.0.1", "a:2181": "a"} {
		path := filepath.Join(t.TempDir(), "zoo.cfg")
		if err := os.WriteFile(path, []byte("dataDir=d\nreconfigEnabled=true\nserver.1=a:2888:3888;"+client+"\nserver.2=b:2888:3888;b:2181\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, when := range []string{"at first", "rewritten"} {
			c, err := Load(path)
			if err != nil {
				t.Fatal(err)
			}
			got := c.ClientAddress
			if got == "" {
				got = c.ClientInterface(1)
			}
			if got != want {
				t.Errorf(";%s, %s: the interface is %q", client, when, got)
			}
			published := "server.1=a:2888:3888;" + c.Servers[0].ClientAddr() + "\nserver.3=c:2888:3888;c:2181\nversion=2"
			if err := c.Follower(path, 1).Follow(published); err != nil {
				t.Fatal(err)
			}
		}
	}
}

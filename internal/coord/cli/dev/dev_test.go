package dev

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/serve"
	"gopherwood/internal/platform/supervisor"
)

// TestDevArgs: what dev starts is something that serve understands.
func TestDevArgs(t *testing.T) {
	for _, servers := range []int{1, 3} {
		f := devFlags{Flags: supervisor.Flags{Servers: servers, LogLevel: "warn"}}
		ports, err := f.ports()
		if err != nil {
			t.Fatal(err)
		}
		seen := map[int]bool{}
		for i, p := range ports {
			for _, n := range []int{p.client, p.peer, p.admin} {
				if n == 0 || seen[n] {
					t.Errorf("port %d of server %d is used twice or none", n, i+1)
				}
				seen[n] = true
			}
			cmd := serve.NewCommand()
			if err := cmd.ParseFlags(f.serveArgs(t.TempDir(), ports, i)[1:]); err != nil {
				t.Fatal(err)
			}
			flag := func(name string) string { return cmd.Flag(name).Value.String() }
			members := servers
			if servers == 1 {
				members = 0
			}
			got := fmt.Sprint(flag("id"), " ", flag("client-port"), " ", flag("admin-port"), " ", strings.Count(flag("peers"), "="))
			if want := fmt.Sprint(i+1, p.client, p.admin, members); got != want {
				t.Errorf("ID, client port, admin port and members: %s, want %s", got, want)
			}
		}
	}
}

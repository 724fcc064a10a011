package dev

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/cli/serve"
)

func TestLineWriter(t *testing.T) {
	var out bytes.Buffer
	p := &prefixer{w: &out}
	one, two := &lineWriter{out: p, name: "1"}, &lineWriter{out: p, name: "2"}
	for _, step := range []struct {
		w    *lineWriter
		text string
	}{
		{one, "a\nb"}, {two, "x\n"}, {one, "c\n\n"}, {two, strings.Repeat("y", maxLine)}, {two, "\n"},
	} {
		if n, err := step.w.Write([]byte(step.text)); n != len(step.text) || err != nil {
			t.Errorf("%d, %v", n, err)
		}
	}
	want := "1 | a\n2 | x\n1 | bc\n1 | \n2 | " + strings.Repeat("y", maxLine) + "\n2 | \n"
	if out.String() != want {
		t.Errorf("got %.200q", out.String())
	}
	out.Reset()
	stopping := make(chan struct{})
	close(stopping)
	last := &lineWriter{out: p, name: "1", stopping: stopping}
	fmt.Fprint(last, "time=x level=WARN msg=alone\ntime=x level=ERROR msg=broken\n")
	if out.String() != "1 | time=x level=ERROR msg=broken\n" {
		t.Errorf("while all stop: %q", out.String())
	}
}

// TestDevArgs: what dev starts is something that serve understands.
func TestDevArgs(t *testing.T) {
	for _, servers := range []int{1, 3} {
		f := devFlags{servers: servers, level: "warn"}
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

package console

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// TestForms has Chromium edit znodes while other clients, logins and servers interfere (forms.py).
func TestForms(t *testing.T) {
	need(t)
	e := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, Args: []string{"--ui-write"}})
	leader, err := e.Leader()
	if err != nil {
		t.Fatal(err)
	}
	follower := e.Servers[0]
	if follower == leader {
		follower = e.Servers[1]
	}
	program, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	cache, err := ensemble.Cache()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(cache, "console", "venv", "bin", "python"), "forms.py",
		leader.AdminURL()+"/ui/", program, leader.Addr(), strconv.Itoa(follower.Pid()))
	ensemble.EndWithParent(cmd)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

package migrate

import (
	"path/filepath"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// TestBack gives what an ensemble has taken over back to the ZooKeepers, under clients that write, hold sessions and watch.
func TestBack(t *testing.T) {
	need(t)
	for _, version := range []string{"3.4.14", "3.9.5"} {
		t.Run(version, func(t *testing.T) { testBack(t, version) })
	}
}

func testBack(t *testing.T, version string) {
	theirs := ensemble.Start(t, options(version, 3))
	ours := followers(t, theirs, 3)
	followed(t, ours)
	j := newJanitor(t, theirs)
	run(t, "migrate", "switch", "--by-stopping", "--admin", admins(ours), "--stop-command", j.command("stop"), "--start-command", j.command("start"))

	g := group{servers: bothEnsembles(theirs, ours)}
	g.tell(t, "at Gopherwood")
	g.clients = survivors(t, g.servers, watched)
	writers := startWriters(t, g.servers)
	g.stay(t, "still at Gopherwood")

	run(t, "migrate", "back", "--admin", admins(ours), "--by-files", filepath.Join(t.TempDir(), "tried"), "--for", version)
	if s := moveStatus(t, ours); s.State != "returned" {
		t.Errorf("it is %q after migrate back", s.State)
	}
	run(t, "migrate", "back", "--admin", admins(ours), "--undo")
	g.stay(t, "here again")

	out := filepath.Join(t.TempDir(), "back")
	run(t, "migrate", "back", "--admin", admins(ours), "--by-files", out, "--for", version)
	for _, s := range theirs.Servers {
		run(t, "migrate", "install", out, s.ConfigPath())
	}
	if err := theirs.StartAll(); err != nil {
		t.Fatal(err)
	}
	g.servers = theirs.Connect()
	g.stay(t, "back at ZooKeeper")
	ended(t, connect(t, g.servers), writers, version)
}

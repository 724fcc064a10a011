package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/cli/cliutil"
)

// needLong skips a test that `make ci` has no time for.
func needLong(t *testing.T) {
	t.Helper()
	needGopherwood(t)
	if rounds(t) < 2 {
		t.Skip("runs with `make upgrade`")
	}
}

// TestUpgradeWithHistory upgrades from 0.2.0, which has no history, and downgrades again.
func TestUpgradeWithHistory(t *testing.T) {
	needLong(t)
	e := ensemble.Start(t, ensemble.Options{Target: ensemble.SecondRelease, Servers: 3})
	s1, s2, s3 := e.Servers[0], e.Servers[1], e.Servers[2]
	run := func(code int, args ...string) string { t.Helper(); return shellOn(t, e.Connect(), code, args...) }
	replace := func(with ensemble.Target, servers ...*ensemble.Server) {
		t.Helper()
		for _, s := range servers {
			noError(t, s.Use(with))
			restartServers(t, s)
			equal(t, e)
		}
	}
	run(0, "create", "-p", "/app/config", "v0")
	mustSay(t, run(cliutil.ExitOther, "history", "/app"), "older version of Gopherwood")

	// One new server is enough for history, even through an old one's address, and for a plain undo.
	replace(ensemble.Gopherwood, s1)
	run(0, "deleteall", "/app")
	undo := undoFor(t, s3.Addr(), "/app/config")
	mustSay(t, run(cliutil.ExitRefused, undo...), "no server can be downgraded", "nothing was changed", "--plain")
	run(cliutil.ExitNoNode, "stat", "/app")
	run(0, append(undo, "--plain")...)
	mustSay(t, run(0, "get", "/app/config"), "v0")

	// After a complete upgrade and a plain undo, a downgrade still works. A feed lives through all of it.
	feed := startChangeFeed(t, e.Connect(), "/app")
	replace(ensemble.Gopherwood, s2, s3)
	run(0, "delete", "/app/config")
	run(0, append(undoFor(t, e.Connect(), "/app/config"), "--plain")...)
	run(0, "set", "/app/config", "v1")
	replace(ensemble.SecondRelease, s1)
	run(0, "set", "/app/config", "v2")
	equal(t, e)
	_, err := clusterCommand(t, []*ensemble.Server{s1}, "snapshot") // so that it cannot replay what it has missed
	noError(t, err)
	replace(ensemble.Gopherwood, s1)
	run(0, "set", "/app/config", "v3")
	mustSay(t, run(cliutil.ExitNoHistory, "history", "/app/config", "--after", undo[slices.Index(undo, "--to")+1], "--admin", s1.AdminURL()), "gap", "--admin")
	mustSay(t, run(0, "history", "/app/config"), `was "v0"`, `"v1"`, `"v2"`, `"v3"`)
	t.Log(run(0, "history", "status"))
	run(0, "create", "/app/end")
	var values []string
	for _, tx := range feed.finish(t, "/app/end") {
		if c := tx.Changes[0]; c.Before != nil && c.After != nil {
			values = append(values, string(c.After.Data))
		}
	}
	if got := strings.Join(values, " "); got != "v1 v2 v3" {
		t.Errorf("the feed has the values %s", got)
	}
	replace(ensemble.SecondRelease, s1, s2, s3)
	run(0, "set", "/app/config", "v4")
	replace(ensemble.Gopherwood, s1, s2, s3)

	// The first real undo says that it ends that, and does.
	run(0, "deleteall", "/app")
	mustSay(t, run(0, undoFor(t, e.Connect(), "/app")...), "no server can be downgraded", "Applied 3 steps")
	equal(t, e)
	noError(t, s3.Terminate())
	noError(t, s3.Use(ensemble.SecondRelease))
	noError(t, s3.Start())
	select {
	case <-s3.Ended():
		t.Logf("the older server stops with:\n%s", s3.LogTail())
	case <-time.After(stepLimit):
		t.Fatal("an older server runs after an undo")
	}
	noError(t, s3.Use(ensemble.Gopherwood))
	noError(t, e.StartAll())
	equal(t, e)
	mustSay(t, shellOn(t, s3.Addr(), 0, "get", "/app/config"), "v4")
}

// TestUpgradeFromZooKeeperWithHistory uses history while ZooKeeper is still the source of truth.
func TestUpgradeFromZooKeeperWithHistory(t *testing.T) {
	needLong(t)
	theirs := ensemble.Start(t, ensemble.Options{Target: ensemble.ZooKeeper, Servers: 3, TickMs: 2000})
	shellOn(t, theirs.Connect(), 0, "create", "-p", "/app/config", "v1")
	mustSay(t, shellOn(t, theirs.Connect(), cliutil.ExitOther, "history", "/app"), "it is Apache ZooKeeper")
	ours := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, Config: []string{"follow=" + theirs.Connect()}})
	shellOn(t, theirs.Connect(), 0, "set", "/app/config", "v2")
	shellOn(t, theirs.Connect(), 0, "deleteall", "/app")
	t.Log(shellOn(t, ours.Connect(), 0, "history", "/app", "-R"))
	undo := undoFor(t, ours.Connect(), "/app/config")
	mustSay(t, shellOn(t, ours.Connect(), cliutil.ExitRefused, slices.DeleteFunc(slices.Clone(undo), func(a string) bool { return a == "--plain" })...), "add --plain")
	mustSay(t, shellOn(t, ours.Connect(), 0, undo...), "Applied 2 steps")
	mustSay(t, shellOn(t, theirs.Connect(), 0, "get", "--sync", "/app/config"), "v2")
}

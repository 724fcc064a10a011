package e2e

import (
	"slices"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/cliutil"
)

// needLong skips a test that `make ci` has no time for.
func needLong(t *testing.T) {
	t.Helper()
	needGopherwood(t)
	if rounds(t) < 2 {
		t.Skip("runs with `make upgrade`")
	}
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

package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/vfs"
)

// TestMigrate goes from a server's data to a ZooKeeper's directory and back, and types wrong things.
func TestMigrate(t *testing.T) {
	ctx, dir := context.Background(), t.TempDir()
	try := func(code int, want string, args ...string) string {
		t.Helper()
		got := run(ctx, "", append([]string{"migrate"}, args...)...)
		if text := got.out + got.err; got.code != code || !strings.Contains(text, want) {
			t.Fatalf("migrate %q: %+v; want code %d and %q", args, got, code, want)
		}
		return got.out
	}
	theirs, ours := filepath.Join(dir, "their's"), filepath.Join(dir, "ours")
	version, err := migrate.ParseVersion("3.9")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := migrate.Write(vfs.OS(), tree.New(state.TreeOptions), version, theirs, false); err != nil {
		t.Fatal(err)
	}

	try(cliutil.ExitUsage, "unknown command \"x\"", "x")
	try(cliutil.ExitUsage, "usage: ", "import")
	try(cliutil.ExitUsage, "--data-dir is required", "import", theirs)
	try(cliutil.ExitUsage, "specify the dataDir from zoo.cfg", "import", theirs+"x", "--dry-run")
	try(cliutil.ExitUsage, "is empty: specify", "import", t.TempDir(), "--dry-run")
	try(cliutil.ExitOther, "add --no-log", "import", theirs, "--dry-run")
	var sum struct {
		Zxid  string
		Nodes int
	}
	if err := json.Unmarshal([]byte(try(0, "", "import", theirs, "--no-log", "--dry-run", "--json")), &sum); err != nil || sum.Nodes != 4 || !strings.HasPrefix(sum.Zxid, "0x") {
		t.Errorf("%+v, %v", sum, err)
	}
	if _, err := os.Stat(ours); err == nil {
		t.Error("a look has written something")
	}
	try(0, "start server 7", "import", theirs, "--no-log", "--data-dir", ours, "--id", "7")
	try(cliutil.ExitOther, "empty directory", "import", theirs, "--no-log", "--data-dir", ours)

	back := filepath.Join(dir, "back")
	try(cliutil.ExitUsage, "give either --data-dir", "export", back, "--for", "3.9")
	try(cliutil.ExitUsage, "--for is required", "export", back, "--data-dir", ours)
	try(cliutil.ExitUsage, "--for: \"4\" is not a supported ZooKeeper version", "export", back, "--data-dir", ours, "--for", "4")
	try(cliutil.ExitUsage, "no such file", "export", back, "--backup", back, "--for", "3.9")
	try(cliutil.ExitOther, "holds no data", "export", back, "--data-dir", dir, "--for", "3.9")
	try(0, "4 znodes", "export", back, "--data-dir", ours, "--for", "3.9")
	try(cliutil.ExitOther, "is not empty", "export", back, "--data-dir", ours, "--for", "3.9")

	got := run(ctx, "", "serve", "--data-dir", theirs)
	if want := "gopherwood migrate import '" + strings.ReplaceAll(theirs, "'", `'\''`) + "' --data-dir NEW"; got.code != cliutil.ExitUsage || !strings.Contains(got.err, want) {
		t.Errorf("serve on a ZooKeeper's directory: %+v, want %q", got, want)
	}
}

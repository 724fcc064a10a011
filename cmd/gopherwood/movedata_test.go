package main

import (
	"fmt"
	"io/fs"
	"maps"
	"net"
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

// dataFiles is a directory on which commands are tried.
type dataFiles struct {
	*testing.T
	dir string
}

func (d dataFiles) check(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d dataFiles) path(name string) string { return filepath.Join(d.dir, name) }

// write creates files that contain a text.
func (d dataFiles) write(text string, names ...string) {
	for _, name := range names {
		d.check(os.MkdirAll(filepath.Dir(d.path(name)), 0o755))
		d.check(os.WriteFile(d.path(name), []byte(text), 0o644))
	}
}

func (d dataFiles) contents() map[string]string {
	all := make(map[string]string)
	d.check(fs.WalkDir(os.DirFS(d.dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(d.path(name))
		all[name] = string(data)
		return err
	}))
	return all
}

func (d dataFiles) expect(want map[string]string) {
	d.Helper()
	if got := d.contents(); !maps.Equal(got, want) {
		d.Fatalf("the files are %q, want %q", got, want)
	}
}

func (d dataFiles) run(code int, text string, args ...string) {
	d.Helper()
	if got := run(d.Context(), "", args...); got.code != code || !strings.Contains(got.out+got.err, text) {
		d.Fatalf("%q: %+v; want code %d and %q", args, got, code, text)
	}
}

func TestSetAside(t *testing.T) {
	d := dataFiles{t, t.TempDir()}
	try := func(code int, text string, flags ...string) {
		t.Helper()
		d.run(code, text, append([]string{"cluster", "set-aside", d.dir}, flags...)...)
	}
	d.write("home", "notes.txt")
	try(cliutil.ExitOther, "is not a server's data directory")
	d.check(os.Remove(d.path("notes.txt")))
	try(0, "nothing was changed")
	try(cliutil.ExitRefused, "no data was set aside", "--undo")

	d.write("a", "myid", "identity", "log/1.snap", "lost+found/x")
	before := d.contents()
	try(0, `move "log" to`, "--dry-run")
	d.expect(before)
	try(0, "")
	aside := map[string]string{"myid": "a", "lost+found/x": "a", "old/identity": "a", "old/log/1.snap": "a"}
	d.expect(aside)
	try(0, "nothing was changed")
	try(0, "nothing was changed", "--undo", "--dry-run")
	d.expect(aside)

	d.write("b", "identity", "log/2.snap")
	try(0, "", "--undo")
	before["old-abandoned-1/identity"], before["old-abandoned-1/log/2.snap"] = "b", "b"
	d.expect(before)

	try(0, "")
	d.write("c", "identity")
	try(0, `move "old" to "old-1"`)
	if got := d.contents(); got["old/identity"] != "c" || got["old-1/identity"] != "a" {
		t.Errorf("after a second incident the files are %q", got)
	}
}

func TestSetAsideResumesInEitherDirection(t *testing.T) {
	for prefix, flag := range map[string]string{"old/": "--undo=false", "": "--undo"} {
		d := dataFiles{t, t.TempDir()}
		d.write("a", "old-partial/identity", "log/1.snap")
		d.run(0, "", "cluster", "set-aside", d.dir, flag)
		d.expect(map[string]string{prefix + "identity": "a", prefix + "log/1.snap": "a"})
	}
}

func TestSetAsideRefusesARunningServer(t *testing.T) {
	d := dataFiles{t, t.TempDir()}
	d.write("a", "identity")
	lock, err := vfs.OS().Lock(d.path("LOCK"), "a server")
	d.check(err)
	defer lock.Close()
	d.run(cliutil.ExitRefused, "stop that server first", "cluster", "set-aside", d.dir)
}

func TestMigrateInstall(t *testing.T) {
	d, export := dataFiles{t, t.TempDir()}, dataFiles{t, t.TempDir()}
	version, err := migrate.ParseVersion("3.9")
	d.check(err)
	_, err = migrate.Write(vfs.OS(), tree.New(state.TreeOptions), version, export.dir, false)
	d.check(err)
	zooKeeper, err := net.Listen("tcp", "127.0.0.1:0")
	d.check(err)
	defer zooKeeper.Close()
	d.write(fmt.Sprintf("dataDir=%s\ndataLogDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\n",
		d.path("data"), d.path("logs"), zooKeeper.Addr().(*net.TCPAddr).Port), "zoo.cfg")
	d.write("old", "data/version-2/snapshot.0", "logs/version-2/log.7")
	want, install := d.contents(), []string{"migrate", "install", export.dir, d.path("zoo.cfg")}

	d.run(cliutil.ExitUsage, "is not an export", "migrate", "install", d.path("logs"), d.path("zoo.cfg"))
	d.run(cliutil.ExitRefused, "stop it first", install...)
	d.run(cliutil.ExitRefused, "stop it first", "migrate", "import", d.path("zoo.cfg"), "--data-dir", d.path("new"))
	d.check(zooKeeper.Close())
	d.run(cliutil.ExitRefused, "newer than the export", install...)
	d.run(0, "nothing was changed", append(install, "--allow-data-loss", "--dry-run")...)
	d.expect(want)

	d.run(0, "", append(install, "--allow-data-loss")...)
	want = map[string]string{
		"zoo.cfg": want["zoo.cfg"], "data/version-2.old-1/snapshot.0": "old", "logs/version-2.old-1/log.7": "old",
	}
	for name, data := range export.contents() {
		want["data/"+name] = data
	}
	d.expect(want)
}

package zoocfg

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// files makes a zoo.cfg, a myid file and a file of servers, and loads them.
func files(t *testing.T, static, dynamic string) (dir string, f *Follower) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range map[string]string{"zoo.cfg": static, "dynamic": dynamic, "myid": "1"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(dir, "zoo.cfg")
	if err := os.Chmod(path, 0o640); err != nil { // whatever the umask
		t.Fatal(err)
	}
	c, err := Load(path)
	if err != nil {
		t.Fatal(err)
	}
	return dir, c.Follower(path, c.MyID)
}

func fileText(t *testing.T, dir, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(b), dir, "DIR")
}

func TestFollow(t *testing.T) {
	const two = "server.1=a:2888:3888:participant;a:2181\nserver.2=b:2888:3888:participant;b:2181\n"
	dir, f := files(t, "# kept\ndataDir=DIR\npeerType = \\\n  observer\ndynamicConfigFile=DIR/dynamic\nclientPort=2181\ntickTime=1000", "server.1=0.0.0.0:2888:3888\nserver.2=b:2888:3888;2181\nserver.3=c:2888:3888\n")
	if err := f.Follow(strings.Replace(two, "a:2888:3888:participant", "a:2888:3888:observer", 1) + "server.3=c:2888:3888:participant;c:2181\nversion=1"); err != nil {
		t.Fatal(err)
	}
	if names, _ := filepath.Glob(filepath.Join(dir, "*.dynamic.*")); names != nil {
		t.Errorf("nothing has changed, and there is %v", names)
	}
	if err := f.Follow(strings.ReplaceAll(two, "a:2181", "a:2182") + "version=1f"); err != nil {
		t.Fatal(err)
	}
	if got, want := fileText(t, dir, "zoo.cfg"), "# kept\ndataDir=DIR\nclientPort=2182\ntickTime=1000\ndynamicConfigFile=DIR/zoo.cfg.dynamic.1f\n"; got != want {
		t.Errorf("zoo.cfg is\n%s\nwant\n%s", got, want)
	}
	if got, want := fileText(t, dir, "zoo.cfg.dynamic.1f"), "server.1=0.0.0.0:2888:3888:participant;a:2182\nserver.2=b:2888:3888:participant;b:2181\n"; got != want {
		t.Errorf("the new file is\n%s\nwant\n%s", got, want)
	}
	c, err := Load(filepath.Join(dir, "zoo.cfg"))
	if err != nil || len(c.Servers) != 2 || c.Observer {
		t.Errorf("loaded again: %+v, %v", c, err)
	}
	if info, err := os.Stat(filepath.Join(dir, "zoo.cfg")); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("its permissions are now %v (%v)", info.Mode(), err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*.tmp*")); left != nil {
		t.Errorf("left behind: %v", left)
	}
}

// A zoo.cfg that can't be replaced, as in a container: then the file that it names changes.
func TestFollowInPlace(t *testing.T) {
	dir, f := files(t, "dataDir=DIR\ndynamicConfigFile=DIR/dynamic\n", "server.1=a:2888:3888\n")
	f.path = filepath.Join(dir, "away", "zoo.cfg")
	const config = "server.1=a:2888:3888:participant;a:2181\nserver.2=b:2888:3888:observer;b:2181\n"
	if err := f.Follow(config + "version=2"); err != nil {
		t.Fatal(err)
	}
	if got := fileText(t, dir, "dynamic"); got != strings.Replace(config, "a:2181", "0.0.0.0:2181", 1) { // it goes on listening everywhere
		t.Errorf("the file is\n%s", got)
	}
	f.dynamic = filepath.Join(dir, "away", "dynamic")
	if err := f.Follow("server.1=a:2888:3888:participant;a:2181\nversion=3"); err == nil {
		t.Error("no error where nothing can be written")
	}
}

// Who has the servers in zoo.cfg gets a second file only where ZooKeeper makes one.
func TestFollowStatic(t *testing.T) {
	if _, f := files(t, "dataDir=DIR\nserver.1=a:2888:3888\n", ""); f != nil {
		t.Error("without reconfigEnabled the file would be changed")
	}
	dir, f := files(t, "dataDir=DIR\nserver.1=a:2888:3888\nreconfigEnabled=true\n", "")
	if err := f.Follow("server.1=a:2888:3888:participant;a:2181\nserver.2=b:2888:3888:observer;b:2181\nversion=2"); err != nil {
		t.Fatal(err)
	}
	if got, want := fileText(t, dir, "zoo.cfg"), "dataDir=DIR\nreconfigEnabled=true\ndynamicConfigFile=DIR/zoo.cfg.dynamic.2\n"; got != want {
		t.Errorf("zoo.cfg is\n%s", got)
	}
}

package zkdata_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/internal/coord/migration/zkdata"
)

// lay creates files: each is a path, a space, and the contents.
func lay(t *testing.T, files ...string) string {
	t.Helper()
	top := t.TempDir()
	for _, f := range files {
		path, text, _ := strings.Cut(f, " ")
		path = filepath.Join(top, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return top
}

func TestFind(t *testing.T) {
	top := lay(t, "data/myid 12\n", "data/zoo.cfg.dynamic.next", "data/initialize",
		"data/version-2/currentEpoch 3", "data/version-2/acceptedEpoch 4\n", "data/version-2/.currentEpoch.tmp",
		"data/version-2/snapshot.0", "data/version-2/snapshot.30000000a.gz", "data/version-2/snapshot.a.snappy",
		"data/version-2/snapshot.tmp", "data/version-2/log.1", "data/version-2/log.300000001", "data/version-2/log.f",
		"logs/version-2/log.20", "copy/snapshot.1", "copy/currentEpoch 5", "copy/myid 1")
	file := func(path string, zxid int64) zkdata.File {
		return zkdata.File{Path: filepath.Join(top, path), Zxid: zxid}
	}
	want := &zkdata.Files{
		Snapshots: []zkdata.File{
			file("data/version-2/snapshot.30000000a.gz", 0x30000000a), file("data/version-2/snapshot.a.snappy", 10),
			file("data/version-2/snapshot.0", 0),
		},
		Logs: []zkdata.File{
			file("data/version-2/log.1", 1), file("data/version-2/log.f", 15),
			file("data/version-2/log.300000001", 0x300000001),
		},
		MyID: 12, NextConfig: filepath.Join(top, "data/zoo.cfg.dynamic.next"),
	}
	for _, dir := range []string{"data", "data/", "data/version-2"} {
		got, err := zkdata.Find(top+"/"+dir, "")
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", dir, err, diff)
		}
	}
	want.Logs = []zkdata.File{file("logs/version-2/log.20", 32)}
	for _, dir := range []string{"logs", "logs/version-2"} {
		got, err := zkdata.Find(top+"/data", top+"/"+dir)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", dir, err, diff)
		}
	}
	got, err := zkdata.Find(top+"/copy", "")
	want = &zkdata.Files{
		Snapshots: []zkdata.File{file("copy/snapshot.1", 1)}, MyID: 1,
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v\n%s", err, diff)
	}
}

// A wrong directory is answered with the right one, or with how to find it.
func TestFindNothing(t *testing.T) {
	const dataDir = "specify the dataDir from zoo.cfg"
	top := lay(t, "zk[1]/data/version-2/log.1", "zk[1]/data/myid three",
		"ours/identity", "ours/log/x")
	if err := os.Mkdir(top+"/empty", 0o700); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		"none":                         "there is no directory " + top + "/none: " + dataDir,
		"empty":                        top + "/empty is empty: " + dataDir,
		"ours":                         "is a Gopherwood data directory, not a ZooKeeper one: " + dataDir,
		"zk[1]":                        top + "/zk[1]/data?",
		"ours/log":                     "has no ZooKeeper snapshots or logs: " + dataDir,
		"ours/identity":                "is a file: specify the dataDir from zoo.cfg",
		"zk[1]/data":                   `myid is corrupt at byte 0: it should contain one number but contains`,
		"zk[1]/data/version-2/log.1/x": "is a file",
	} {
		if _, err := zkdata.Find(top+"/"+dir, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\nwant: %s", dir, err, want)
		}
	}
	if _, err := zkdata.Find(top+"/zk[1]/data", top+"/none"); err == nil || !strings.Contains(err.Error(), "none") {
		t.Errorf("no dataLogDir: %v", err)
	}
}

package replica

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// disks are a server's two directories.
type disks struct {
	t         *testing.T
	data, log string
}

func newDisks(t *testing.T) disks {
	dir := t.TempDir()
	return disks{t, filepath.Join(dir, "data"), filepath.Join(dir, "datalog")}
}

func (d disks) config() Config {
	return Config{Dir: d.data, LogDir: d.log, ServerID: 1, Tick: 5 * time.Millisecond}
}

func (d disks) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// add starts the server, adds 1 before a snapshot and 1 after it, checks the total and stops the server.
func (d disks) add(want uint64) {
	d.t.Helper()
	r, err := Start(d.config(), &sum{})
	d.must(err)
	defer r.Close()
	_, err = r.Do(within(d.t), number(1))
	d.must(errors.Join(err, r.Snapshot(within(d.t))))
	if total, err := r.Do(within(d.t), number(1)); err != nil || total != want {
		d.t.Fatalf("the total is %v, want %d: %v", total, want, err)
	}
}

func (d disks) refuses(want string) {
	d.t.Helper()
	r, err := Start(d.config(), &sum{})
	if err == nil {
		r.Close()
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		d.t.Fatalf("start: %v, want %q", err, want)
	}
}

func (d disks) has(pattern string) bool {
	names, _ := filepath.Glob(pattern)
	return len(names) > 0
}

// check says where the segments are. The snapshots are always in the data directory.
func (d disks) check(split bool) {
	d.t.Helper()
	id, err := readIdentity(d.data)
	d.must(err)
	if d.has(d.data+"/log/*.log") == split || d.has(d.log+"/*/*.log") != split || (id.Format == 2) != split {
		d.t.Fatalf("the log is not where it belongs; split: %t, format %d", split, id.Format)
	}
	if !d.has(d.data+"/log/*.snap") || d.has(d.log+"/*/*.snap") {
		d.t.Fatal("the snapshots are not in the data directory")
	}
}

func TestLogMovesOnlyByCommand(t *testing.T) {
	d := newDisks(t)
	plain := disks{t, d.data, ""}
	plain.add(2)
	d.add(4)
	d.check(false)
	if d.has(d.log) {
		t.Error("a log directory that is not in use was created")
	}
	d.must(errors.Join(moveLog(d.config()), moveLog(d.config())))
	d.check(true)
	d.add(6)
	plain.refuses("not the configured log directory")
	d.must(moveLog(Config{Dir: d.data, LogDir: d.data}))
	d.check(false)
	plain.add(8)
}

func TestMoveLogRefuses(t *testing.T) {
	d := newDisks(t)
	if err := moveLog(d.config()); err == nil || d.has(d.data) || d.has(d.log) {
		t.Errorf("without a data directory: %v", err)
	}
	r, err := Start(d.config(), &sum{})
	d.must(err)
	defer r.Close()
	_, err = r.Do(within(t), number(1))
	d.must(err)
	if err := moveLog(Config{Dir: d.data}); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("beside a running server: %v", err)
	}
	disks{t, newDisks(t).data, d.log}.refuses("each server needs one of its own")
}

func TestMoveToAFullDisk(t *testing.T) {
	d := newDisks(t)
	disks{t, d.data, ""}.add(2)
	c := d.config()
	c.FS = vfstest.WithErrors(vfs.OS(), &vfstest.Rule{Ops: vfstest.OpWrite, Path: d.log, Nth: 2, Last: -1, Err: syscall.ENOSPC})
	if err := moveLog(c); err == nil || d.has(d.log+"/raft-*") {
		t.Errorf("error %v, or a partial copy is left", err)
	}
	d.check(false)
	d.add(4)
}

func TestMissingOrForeignLogIsNotEmpty(t *testing.T) {
	d, other := newDisks(t), newDisks(t)
	d.add(2)
	d.check(true)
	other.add(2)
	d.must(os.Rename(d.log, d.log+"-unmounted"))
	d.refuses("is missing from")
	d.must(os.Mkdir(d.log, 0o700))
	d.refuses("is missing from")
	disks{t, d.data, other.log}.refuses("is missing from")
	disks{t, newDisks(t).data, other.log}.refuses("Mount the data directory that belongs to it")

	d.log += "-unmounted" // a new mount point needs no command
	d.add(4)
	files, _ := filepath.Glob(d.log + "/raft-*/*")
	for _, name := range files {
		d.must(os.Remove(name))
	}
	d.refuses("is missing from")
	d.must(os.RemoveAll(d.log))
	other.add(4)
}

func TestCopyOfADataDirectoryLeavesTheLogAlone(t *testing.T) {
	d := newDisks(t)
	d.add(2)
	clone := disks{t, d.data + "-copy", d.log}
	d.must(os.CopyFS(clone.data, os.DirFS(d.data)))
	clone.refuses("is a copy of")
	if err := moveLog(Config{Dir: clone.data}); err == nil {
		t.Error("the copy has taken the original's log")
	}
	clone.log += "-copy"
	d.must(os.CopyFS(clone.log, os.DirFS(d.log)))
	clone.add(4)
	clone.add(6)
	d.add(4)
}

func TestRecoverWithALogDirectory(t *testing.T) {
	for name, logIn := range map[string]string{"beside": "datalog", "inside": "data/txlog"} {
		t.Run(name, func(t *testing.T) {
			d := newDisks(t)
			d.log = filepath.Join(d.data, "..", logIn)
			d.add(2)
			old := filepath.Join(d.data, "old")
			entries, _ := os.ReadDir(d.data)
			d.must(os.Mkdir(old, 0o700))
			for _, e := range entries {
				d.must(os.Rename(filepath.Join(d.data, e.Name()), filepath.Join(old, e.Name())))
			}
			d.refuses("data was set aside")
			d.must(offline.Recover(old, offline.RestoreConfig{Dir: d.data, ServerID: 1}, &sum{}))
			d.add(4) // its first start moves the log
			d.check(true)
		})
	}
	d := newDisks(t)
	d.add(2)
	d.must(os.Rename(d.log, d.log+"-elsewhere"))
	if _, err := offline.Survey(d.data, offline.RestoreConfig{}); err == nil || strings.Contains(fmt.Sprint(err), "holds no data") {
		t.Errorf("a survivor without its log: %v", err)
	}
	if s, err := offline.Survey(d.data, offline.RestoreConfig{LogDirs: []string{d.log + "-elsewhere"}}); err != nil || s.Index < 4 {
		t.Errorf("a survivor whose log is elsewhere: %+v, %v", s, err)
	}
}

func TestLogDirectoryThatIsWhereTheLogIs(t *testing.T) {
	for _, sub := range []string{".", "log"} {
		d := newDisks(t)
		d.log = filepath.Join(d.data, sub)
		d.must(os.MkdirAll(d.log+"/lost+found", 0o700))
		d.add(2)
		disks{t, d.data, ""}.add(4)
		if !d.has(d.log + "/lost+found") {
			t.Error("lost+found was removed")
		}
	}
}

func TestPurgeWithALogDirectory(t *testing.T) {
	d := newDisks(t)
	d.add(2)
	d.add(4)
	r, err := Start(d.config(), &sum{})
	d.must(err)
	defer r.Close()
	d.must(r.PurgeLog(within(t)))
	if snapshots, _ := filepath.Glob(d.data + "/log/*.snap"); len(snapshots) != 1 || d.has(d.log+"/*/0000000000000001.*") {
		t.Errorf("the first segment is left, or the snapshots %v", snapshots)
	}
	d.must(os.Mkdir(d.log+"/raft-0123456789abcdef", 0o700))
	if err := r.PurgeLog(within(t)); !errors.Is(err, ErrCopiesLeft) {
		t.Errorf("beside another log: %v", err)
	}
}

func TestOldCopyOfTheLogDiskIsRefused(t *testing.T) {
	d := newDisks(t)
	d.add(2)
	d.must(os.CopyFS(d.log+".old", os.DirFS(d.log)))
	r, err := Start(d.config(), &sum{})
	d.must(err)
	_, err = r.Do(within(t), number(1))
	d.must(errors.Join(err, r.Close()))
	d.must(errors.Join(os.Rename(d.log, d.log+".current"), os.Rename(d.log+".old", d.log)))
	d.refuses("the log disk is an old copy")
	d.must(errors.Join(os.RemoveAll(d.log), os.Rename(d.log+".current", d.log)))
	d.add(5)
}

func moveLog(c Config) error { return datadir.MoveLog(cmp.Or(c.FS, vfs.OS()), c.Dir, c.LogDir) }

// identity is the file of docs/format/identity.md.
type identity struct {
	Format    int         `json:"format"`
	RaftID    member.ID   `json:"raft_id"`
	ClusterID uint64      `json:"cluster_id"`
	Bootstrap []member.ID `json:"bootstrap"`
	Origin    member.ID   `json:"origin"`
}

func readIdentity(dir string) (id identity, err error) {
	b, err := os.ReadFile(filepath.Join(dir, "identity"))
	return id, errors.Join(err, json.Unmarshal(b, &id))
}

func (id identity) encode() []byte {
	b, _ := json.Marshal(id) // it has only numbers
	return b
}

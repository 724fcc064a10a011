package server

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
)

func TestFindOldData(t *testing.T) {
	for file, old := range map[string]bool{
		"notes.txt":                              false,
		"disk/lost+found/1":                      false,
		"disk/backups/5/a.backup":                true,
		chunkstore.ReplicaIdentity("master"):     false, // its own, with which it does not bootstrap anyway
		chunkstore.ReplicaIdentity("master.old"): true,
		chunkstore.ReplicaIdentity("old/master"): true,
		chunkstore.ReplicaIdentity("."):          true, // restored one level too high
	} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if found := findOldData(&Config{Dir: dir, Disks: []string{DefaultDisk(dir)}}); (found != nil) != old {
			t.Errorf("with %s: %+v", file, found)
		}
	}
}

// hungDisk answers no listing until done is closed.
type hungDisk struct {
	vfs.FS
	done <-chan struct{}
}

func (d hungDisk) List(string) ([]string, error) {
	<-d.done
	return nil, fs.ErrNotExist
}

// A server starts with its other disks if one of them hangs.
func TestCheckRoomIgnoresHungDisk(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		cfg := &Config{Disks: []string{t.TempDir()}}
		cfg.Env.FS = func(string) vfs.FS { return hungDisk{vfs.OS(), t.Context().Done()} }
		if err := checkRoom(cfg); err != nil {
			t.Error(err)
		}
	})
}

package server

import (
	"os"
	"path/filepath"
	"testing"

	"gopherwood/internal/ark/storage/chunkstore"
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

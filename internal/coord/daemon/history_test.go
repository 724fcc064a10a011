package daemon

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"gopherwood/internal/platform/vfs"
)

// TestJournalDirectory: a second server does not open the journal of one that runs, and only disabling history deletes it.
func TestJournalDirectory(t *testing.T) {
	dir := t.TempDir()
	c := &Config{DataDir: dir, Log: slog.New(slog.DiscardHandler)}
	c.setDefaults()
	if err := os.Mkdir(c.journalDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	lock, err := vfs.OS().Lock(filepath.Join(dir, lockFile), "the first")
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	_, err = c.openJournal()
	if locked, ok := errors.AsType[*vfs.LockedError](err); !ok || locked.Owner != "the first" {
		t.Errorf("opening a locked directory: %v", err)
	}
	for _, enabled := range []bool{true, false} {
		c.History.Disabled = !enabled
		c.removeDisabledJournal()
		if _, err := os.Stat(c.journalDir()); (err == nil) != enabled {
			t.Errorf("enabled: %v, and the directory: %v", enabled, err)
		}
	}
}

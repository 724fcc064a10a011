package serve

import (
	"fmt"
	"os"
	"path/filepath"

	"gopherwood/internal/platform/fstab"
)

// checkMounted refuses to begin with directories that have no data because a disk is missing. A service manager then retries.
func checkMounted(dir, logDir string) error {
	if _, err := os.Stat(filepath.Join(dir, "identity")); err == nil {
		return nil
	}
	if err := fstab.CheckMounted(dir); err != nil {
		return fmt.Errorf("the data directory %s has no data, and %w", dir, err)
	}
	if err := fstab.CheckMounted(logDir); logDir != "" && err != nil {
		return fmt.Errorf("the log directory %s has no log, and %w", logDir, err)
	}
	return nil
}

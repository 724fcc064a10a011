package serve

import (
	"fmt"
	"os"
	"path/filepath"

	"gopherwood/internal/fstab"
)

// checkMounted refuses a data directory that has no data because its disk is missing. A service manager then retries.
func checkMounted(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "identity")); err == nil {
		return nil
	}
	if err := fstab.CheckMounted(dir); err != nil {
		return fmt.Errorf("the data directory %s has no data, and %w", dir, err)
	}
	return nil
}

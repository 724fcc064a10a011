package arkcmd

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestMountPointIsApartFromTheData(t *testing.T) {
	root := t.TempDir()
	for dir, refused := range map[string]bool{".": true, "data": true, "data/server-1/mnt": true, "data2": false, "mnt": false} {
		_, err := checkMountPoint(filepath.Join(root, dir), filepath.Join(root, "data"))
		if got := err != nil && strings.Contains(err.Error(), "overlaps the data directory"); got != refused {
			t.Errorf("%s: %v", dir, err)
		}
	}
}

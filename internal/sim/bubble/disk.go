package bubble

import (
	"bytes"
	"path"
	"strings"

	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// keepAll is the crash in which nothing is lost.
type keepAll struct{}

// IntN implements vfstest.Chooser.
func (keepAll) IntN(n int) int { return n - 1 }

// Clone is an atomic copy of a disk, like a snapshot of a volume.
func Clone(disk *vfstest.Mem) *vfstest.Mem { return disk.Crash(keepAll{}) }

// FilesIn lists the files below dir whose names end in suffix, sorted.
func FilesIn(disk vfs.FS, dir, suffix string) (files []string) {
	names, _ := disk.List(dir) // a missing directory has none
	for _, name := range names {
		name = path.Join(dir, name)
		if _, err := disk.Stat(name); err != nil {
			files = append(files, FilesIn(disk, name, suffix)...)
		} else if strings.HasSuffix(name, suffix) {
			files = append(files, name)
		}
	}
	return files
}

// IsZero reports whether all bytes are zero.
func IsZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

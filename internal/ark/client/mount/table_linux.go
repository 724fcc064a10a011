package mount

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"gopherwood/internal/platform/fstab"
)

// entry is a line of the kernel's mount table.
type entry struct {
	device string // major:minor
	dir    string
	fsType string
	source string
}

// mountedAt returns the topmost mount on a resolved path, or nil.
func mountedAt(dir string) (*entry, error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("cannot read the mount table (%v); mount /proc", err)
	}
	return findEntry(string(table), dir), nil
}

// findEntry searches a table in the format of proc_pid_mountinfo(5).
func findEntry(table, dir string) (top *entry) {
	for line := range strings.SplitSeq(table, "\n") {
		f := strings.Split(line, " ")
		if end := slices.Index(f, "-"); end >= 6 && end+2 < len(f) && fstab.Unescape(f[4]) == dir {
			top = &entry{device: f[2], dir: dir, fsType: f[end+1], source: fstab.Unescape(f[end+2])}
		}
	}
	return top
}

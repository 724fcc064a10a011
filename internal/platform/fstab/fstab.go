// Package fstab reads the tables of mounts. A server must not initialize a directory whose file system is still to be
// mounted: it would start empty, on the file system beneath the mount point.
package fstab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// CheckMounted returns an error if dir is on a file system that /etc/fstab lists, but that is not mounted.
func CheckMounted(dir string) error {
	return mountTables{expected: "/etc/fstab", mounted: "/proc/self/mounts"}.check(dir)
}

// mountTables names two files in the format of fstab(5).
type mountTables struct{ expected, mounted string }

// check returns nil without the tables, as on systems other than Linux.
func (t mountTables) check(dir string) error {
	mounted := mountPoints(t.mounted)
	dir, err := filepath.Abs(dir)
	if err != nil || len(mounted) == 0 {
		return nil
	}
	for _, point := range mountPoints(t.expected) {
		if !strings.HasPrefix(dir+"/", point+"/") || slices.Contains(mounted, point) {
			continue
		}
		if target, err := filepath.EvalSymlinks(point); err != nil || !slices.Contains(mounted, target) {
			return fmt.Errorf("%s is listed in %s, but is not mounted: mount it, or remove its line", point, t.expected)
		}
	}
	return nil
}

// mountPoints is the second column of a table.
func mountPoints(table string) (points []string) {
	text, _ := os.ReadFile(table) // a missing table is an empty one
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 1 && f[0][0] != '#' && f[1][0] == '/' {
			points = append(points, filepath.Clean(unescape(f[1])))
		}
	}
	return points
}

// Mount is a line of proc_pid_mountinfo(5). Device is major:minor, and Options are those of the file system.
type Mount struct{ Device, Root, Dir, Type, Source, Options string }

// ParseMounts reads that table. A mount follows those that it covers.
func ParseMounts(table []byte) (all []Mount) {
	for line := range strings.SplitSeq(string(table), "\n") {
		f := strings.Split(line, " ")
		if end := slices.Index(f, "-"); end >= 6 && end+3 < len(f) {
			all = append(all, Mount{f[2], unescape(f[3]), unescape(f[4]), f[end+1], unescape(f[end+2]), f[end+3]})
		}
	}
	return all
}

// unescape undoes the octal escapes in a field of fstab(5), or of the kernel's tables of mounts.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`, `\043`, "#").Replace

// Package memlimit keeps a server within the memory limit of its cgroup, as containers and systemd set it.
package memlimit

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/platform/fstab"
)

// limitFiles are the files of cgroup v2 and v1 that limit memory. memory.high throttles a process to a standstill.
// In v1, only memory.stat shows the limit of an ancestor that is hidden from a container.
var limitFiles = []string{"memory.max", "memory.high", "memory.limit_in_bytes", "memory.stat"}

// cgroupDirs are the directories of the process's memory cgroups and of their visible ancestors, below root.
func cgroupDirs(root fs.FS) (dirs []string) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // other systems have none
	mounts, _ := fs.ReadFile(root, "proc/self/mountinfo")
	for group := range strings.Lines(string(groups)) {
		f := strings.SplitN(strings.TrimSpace(group), ":", 3)
		if len(f) < 3 || f[1] != "" && !slices.Contains(strings.Split(f[1], ","), "memory") {
			continue
		}
		for _, m := range fstab.ParseMounts(mounts) {
			hasMemory := m.Type == "cgroup" && slices.Contains(strings.Split(m.Options, ","), "memory")
			if f[1] == "" && m.Type == "cgroup2" || f[1] != "" && hasMemory {
				dirs = append(dirs, ancestors(m.Dir, m.Root, f[2])...)
			}
		}
	}
	return dirs
}

// ancestors are the directories from a group up to the point at which the group mounted is mounted.
func ancestors(point, mounted, group string) (dirs []string) {
	below, ok := strings.CutPrefix(group+"/", strings.TrimSuffix(mounted, "/")+"/")
	if !ok || strings.HasPrefix(below, "../") {
		return nil
	}
	for dir := path.Clean(below); ; dir = path.Dir(dir) {
		if dirs = append(dirs, strings.TrimPrefix(path.Join(point, dir), "/")); dir == "." || dir == "/" {
			return dirs
		}
	}
}

// lowestLimit is 0 if there is none.
func lowestLimit(root fs.FS, dirs []string) (lowest int64) {
	for _, dir := range dirs {
		for _, file := range limitFiles {
			data, _ := fs.ReadFile(root, path.Join(dir, file)) // each version has only its own
			text := string(data)
			if file == "memory.stat" {
				_, text, _ = strings.Cut(text, "hierarchical_memory_limit ")
			}
			text, _, _ = strings.Cut(text, "\n")
			if n, err := strconv.ParseInt(text, 10, 64); err == nil && n > 0 && n < unlimited && (lowest == 0 || n < lowest) {
				lowest = n
			}
		}
	}
	return lowest
}

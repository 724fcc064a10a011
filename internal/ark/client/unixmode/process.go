package unixmode

import (
	"bytes"
	"os"
	"strconv"
)

// Process returns the effective credentials of this process. Where there are none, they are root's.
func Process() User {
	user := User{UID: uint32(max(0, os.Geteuid())), GID: uint32(max(0, os.Getegid()))}
	groups, _ := os.Getgroups() // without them, less is permitted
	for _, gid := range groups {
		user.Groups = append(user.Groups, uint32(gid))
	}
	return user
}

// Umask returns the file mode creation mask of this process. The system call can't read it without changing it for
// other threads, so where /proc does not have it, this is the mask with which the program has started.
func Umask() uint32 {
	status, _ := os.ReadFile("/proc/self/status") // without it, the number does not parse
	_, rest, _ := bytes.Cut(status, []byte("\nUmask:"))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	if mask, err := strconv.ParseUint(string(bytes.TrimSpace(line)), 8, 32); err == nil {
		return uint32(mask)
	}
	return initialUmask
}
